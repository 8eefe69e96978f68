package spec

import (
	"slices"
	"strings"

	"muster/internal/kube"
)

// The field hardening is a set of other defaults: whatever the spec says itself wins. The numbers in comments are checks
// of the CIS Kubernetes Benchmark 1.12.

// strongCiphers are the cipher suites of TLS 1.2 that checks 1.2.29 and 4.2.12 both allow.
var strongCiphers = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
}

// IsHardened reports whether the cluster has the settings of the CIS benchmark.
func (c *Cluster) IsHardened() bool { return c.Spec.Kubernetes.Hardening.V == "cis" }

// expandHardening writes out the settings of the control plane. It sets fields that expandAPIServerFields reads.
func (c *Cluster) expandHardening() {
	k := &c.Spec.Kubernetes
	version, err := kube.Parse(k.Version.V)
	if !c.IsHardened() || err != nil { // a rule refuses such a version
		return
	}
	at := k.Hardening.At
	if !k.EncryptSecrets.Known() && !k.hasAPIServerFlag("encryption-provider-config") { // 1.2.27, 1.2.28
		k.EncryptSecrets = Value[bool]{At: at, V: true, Set: true}
	}
	if k.hasAPIServerFlag("audit-policy-file") { // 1.2.16 to 1.2.19, 3.2.1
		k.addAuditLogFlags(at)
	} else if !k.Audit.Known() {
		k.Audit.At = at
	}

	k.addAPIServerFlag(at, "profiling", "false")                                  // 1.2.15
	k.addAPIServerFlag(at, "tls-cipher-suites", strings.Join(strongCiphers, ",")) // 1.2.29
	if version.HasFlag("kube-apiserver", "service-account-extend-token-expiration") {
		k.addAPIServerFlag(at, "service-account-extend-token-expiration", "false") // 1.2.30
	}
	if c.hasSignedKubeletServingCerts() {
		k.addAPIServerFlag(at, "kubelet-certificate-authority", k.certificatePath("ca.crt")) // 1.2.5
	}
	if slices.Contains(version.AdmissionPlugins(), "DenyServiceExternalIPs") {
		k.enableAdmissionPlugin(at, "DenyServiceExternalIPs") // 1.2.3
	}
	if !k.hasAPIServerFlag("admission-control-config-file") { // another file may have no limits
		k.enableAdmissionPlugin(at, "EventRateLimit") // 1.2.9
	}

	addArgIfUnset(&k.ControllerManager.ExtraArgs, at, "terminated-pod-gc-threshold", "1000") // 1.3.1
	addArgIfUnset(&k.ControllerManager.ExtraArgs, at, "profiling", "false")                  // 1.3.2
	addArgIfUnset(&k.Scheduler.ExtraArgs, at, "profiling", "false")                          // 1.4.1
}

// hasSignedKubeletServingCerts reports whether every kubelet serves with a certificate of the cluster's CA.
func (c *Cluster) hasSignedKubeletServingCerts() bool {
	return !slices.ContainsFunc(c.Targets(), func(t Target) bool {
		return !c.AsksServingCertificate(t) || c.KubeletSetting(t, "tlsCertFile").Text() != ""
	})
}

// enableAdmissionPlugin adds an admission plugin to those of the spec, unless the spec disables it.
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

// HardenedKubeletConfig returns the fields of KubeletConfiguration that hardening sets for all machines.
func (c *Cluster) HardenedKubeletConfig() map[string]any {
	if !c.IsHardened() {
		return nil
	}
	var ciphers []any
	for _, name := range strongCiphers {
		ciphers = append(ciphers, name)
	}
	fields := map[string]any{
		"serverTLSBootstrap": true,         // 1.2.5
		"tlsCipherSuites":    ciphers,      // 4.2.12
		"podPidsLimit":       int64(16384), // 4.2.13; half of the kernel's default pid_max
	}
	version, _ := kube.Parse(c.Spec.Kubernetes.Version.V) // a rule refuses other texts
	if version.HasSeccompDefault() {
		fields["seccompDefault"] = true // 4.2.14
	}
	return fields
}
