package rendezvous

// Kubernetes cannot revoke a kubelet's certificate. So gen remove -off creates a removal policy: an admission policy
// that rejects the machine's Node. The next join token for that node name deletes the policy, because a new VM may get
// the same machine-id.

// These are the API paths of the two objects that make up a removal policy.
const (
	AdmissionPoliciesPath       = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
	AdmissionPolicyBindingsPath = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
)

// RemovalPolicyName returns the name of the admission policy, and of its binding, that stops a removed machine from
// registering its Node again.
func RemovalPolicyName(node string) string { return "muster-removed-" + node }
