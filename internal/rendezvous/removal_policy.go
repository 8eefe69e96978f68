package rendezvous

// Kubernetes cannot revoke a kubelet's certificate. So gen remove -off leaves an admission policy that refuses the
// machine's Node. The next join token for that name ends it, because a virtual machine may get the same machine-id again.

// The collections with the two objects of such a policy.
const (
	AdmissionPoliciesPath       = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
	AdmissionPolicyBindingsPath = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
)

// RemovalPolicyName returns the name of the policy, and of its binding, that keeps a removed machine out.
func RemovalPolicyName(node string) string { return "muster-removed-" + node }
