package spec

import (
	"slices"
	"strings"

	"muster/internal/kube"
)

// The field hardening only changes defaults, so explicit settings in the spec take precedence. The numbers in the
// comments refer to checks of the CIS Kubernetes Benchmark 1.12.

// strongCiphers are the TLS 1.2 cipher suites that CIS checks 1.2.29 and 4.2.12 both allow.
var strongCiphers = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
}

// IsHardened reports whether the spec enables the settings of the CIS benchmark.
func (c *Cluster) IsHardened() bool { return c.Spec.Kubernetes.Hardening.V == "cis" }

// expandHardening applies the CIS settings to the control plane components. It must run before expandAPIServerFields,
// which reads fields that it sets.
func (c *Cluster) expandHardening() {
	k := &c.Spec.Kubernetes
	version, err := kube.Parse(k.Version.V)
	if !c.IsHardened() || err != nil { // a rule reports invalid versions
		return
	}
	at := k.Hardening.At
	if !k.EncryptSecrets.Known() && !k.hasAPIServerFlag("encryption-provider-config") { // CIS 1.2.27, 1.2.28
		k.EncryptSecrets = Value[bool]{At: at, V: true, Set: true}
	}
	if k.hasAPIServerFlag("audit-policy-file") { // CIS 1.2.16 to 1.2.19, 3.2.1
		k.addAuditLogFlags(at)
	} else if !k.Audit.Known() {
		k.Audit.At = at
	}

	k.addAPIServerFlag(at, "profiling", "false")                                  // CIS 1.2.15
	k.addAPIServerFlag(at, "tls-cipher-suites", strings.Join(strongCiphers, ",")) // CIS 1.2.29
	if version.HasFlag("kube-apiserver", "service-account-extend-token-expiration") {
		k.addAPIServerFlag(at, "service-account-extend-token-expiration", "false") // CIS 1.2.30
	}
	if c.hasSignedKubeletServingCerts() {
		k.addAPIServerFlag(at, "kubelet-certificate-authority", k.certificatePath("ca.crt")) // CIS 1.2.5
	}
	if slices.Contains(version.AdmissionPlugins(), "DenyServiceExternalIPs") {
		k.enableAdmissionPlugin(at, "DenyServiceExternalIPs") // CIS 1.2.3
	}
	if !k.hasAPIServerFlag("admission-control-config-file") { // the user's admission config may lack rate limits
		k.enableAdmissionPlugin(at, "EventRateLimit") // CIS 1.2.9
	}

	addArgIfUnset(&k.ControllerManager.ExtraArgs, at, "terminated-pod-gc-threshold", "1000") // CIS 1.3.1
	addArgIfUnset(&k.ControllerManager.ExtraArgs, at, "profiling", "false")                  // CIS 1.3.2
	addArgIfUnset(&k.Scheduler.ExtraArgs, at, "profiling", "false")                          // CIS 1.4.1
}

// hasSignedKubeletServingCerts reports whether every kubelet has a serving certificate signed by the cluster's CA.
func (c *Cluster) hasSignedKubeletServingCerts() bool {
	return !slices.ContainsFunc(c.Targets(), func(t Target) bool {
		return !c.AsksServingCertificate(t) || c.KubeletSetting(t, "tlsCertFile").Text() != ""
	})
}

// enableAdmissionPlugin adds a plugin to --enable-admission-plugins, unless the spec already enables or disables it.
func (k *Kubernetes) enableAdmissionPlugin(at At, name string) {
	const flag = "enable-admission-plugins"
	if k.apiServerFlagContains(flag, name) || k.apiServerFlagContains("disable-admission-plugins", name) {
		return
	}
	k.addAPIServerFlag(at, flag, "")
	entries := k.APIServer.ExtraArgs.Entries
	for i := range entries {
		if entries[i].Key == flag {
			entries[i].Value.V = strings.TrimPrefix(entries[i].Value.V+","+name, ",")
		}
	}
}

// HardenedKubeletConfig returns the KubeletConfiguration fields that hardening sets on all machines.
func (c *Cluster) HardenedKubeletConfig() map[string]any {
	if !c.IsHardened() {
		return nil
	}
	var ciphers []any
	for _, name := range strongCiphers {
		ciphers = append(ciphers, name)
	}
	fields := map[string]any{
		"serverTLSBootstrap": true,         // CIS 1.2.5
		"tlsCipherSuites":    ciphers,      // CIS 4.2.12
		"podPidsLimit":       int64(16384), // CIS 4.2.13; half of the kernel's default pid_max
	}
	version, _ := kube.Parse(c.Spec.Kubernetes.Version.V) // a rule reports invalid versions
	if version.HasSeccompDefault() {
		fields["seccompDefault"] = true // CIS 4.2.14
	}
	return fields
}
