package spec

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
)

// The fields encryptSecrets, audit and podSecurity are shorthands for API server flags and files. Cluster.Default
// expands them, so the rules, the mounts and gen explain need no special cases for these fields.

// EncryptionConfigFile is the file in certificatesDir that holds the key for encryptSecrets. It is created by the
// control plane that runs kubeadm init. A key derived from cluster.secrets would have to be in user-data, and one
// derived from sa.key would differ on control planes that join after sa.key was rotated.
const EncryptionConfigFile = "muster-encryption.yaml"

// Paths of the audit and admission files on control planes.
const (
	auditPolicyFile     = "/etc/kubernetes/audit/policy.yaml"
	auditLogFile        = "/var/log/kubernetes/audit/audit.log"
	admissionConfigFile = "/etc/kubernetes/admission/config.yaml"
)

// auditPolicyTemplate is the default audit policy. It skips the requests that every node makes every few seconds.
// Request bodies with credentials are never logged, whatever the level.
const auditPolicyTemplate = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - {level: None, nonResourceURLs: ["/healthz*", "/livez*", "/readyz*"]}
  - {level: None, userGroups: ["system:nodes"], namespaces: [kube-node-lease]}
  - level: Metadata
    resources:
      - {group: "", resources: [secrets, configmaps, serviceaccounts/token]}
      - {group: authentication.k8s.io, resources: [tokenreviews]}
  - {level: %s}
`

const admissionConfigTemplate = `apiVersion: %s
kind: AdmissionConfiguration
plugins:
`

// eventRateLimitPluginConfig allows each namespace and each user twice the maximum event rate of a kubelet.
const eventRateLimitPluginConfig = `  - name: EventRateLimit
    configuration:
      apiVersion: eventratelimit.admission.k8s.io/v1alpha1
      kind: Configuration
      limits: [{type: Namespace, qps: 100, burst: 1000}, {type: User, qps: 100, burst: 1000}]
`

const podSecurityPluginTemplate = `  - name: PodSecurity
    configuration:
      apiVersion: %s
      kind: PodSecurityConfiguration
      defaults: {enforce: %s, warn: %s, audit: %s}
      exemptions: {namespaces: [%s]}
`

// expandAPIServerFields expands encryptSecrets, audit and podSecurity into flags and files. The defaults of
// spec.kubernetes must already be applied.
func (c *Cluster) expandAPIServerFields() {
	k := &c.Spec.Kubernetes
	if k.EncryptSecrets.V {
		k.addAPIServerFlag(k.EncryptSecrets.At, "encryption-provider-config", k.encryptionConfigPath())
	}
	if a := &k.Audit; a.Known() {
		policy := File{Source: a.Policy}
		if !a.Policy.Known() {
			set(&a.Level, "spec.kubernetes.audit.level", "Metadata")
			policy.Contents = newStringValue(a.At, fmt.Sprintf(auditPolicyTemplate, cmp.Or(a.Level.V, "Metadata")))
		}
		c.addAPIServerFile(a.At, "audit-policy-file", auditPolicyFile, policy)
		k.addAuditLogFlags(a.At)
	}
	c.addAdmissionConfig()
}

func (k *Kubernetes) addAuditLogFlags(at At) {
	k.addAPIServerFlag(at, "audit-log-path", auditLogFile)
	k.addAPIServerFlag(at, "audit-log-maxage", "30")
	k.addAPIServerFlag(at, "audit-log-maxbackup", "10")
	k.addAPIServerFlag(at, "audit-log-maxsize", "100")
}

// addAdmissionConfig adds the config file that all admission plugins share, if podSecurity or hardening needs it.
func (c *Cluster) addAdmissionConfig() {
	k := &c.Spec.Kubernetes
	version, _ := kube.Parse(k.Version.V) // a rule reports invalid versions
	plugins := k.buildPodSecurityPluginConfig(version)
	if (plugins != "" || c.IsHardened()) && k.apiServerFlagContains("enable-admission-plugins", "EventRateLimit") {
		plugins += eventRateLimitPluginConfig
	}
	if plugins == "" {
		return
	}
	text := fmt.Sprintf(admissionConfigTemplate, version.AdmissionAPI()) + plugins
	at := k.PodSecurity.At.Or(k.Hardening.At)
	c.addAPIServerFile(at, "admission-control-config-file", admissionConfigFile, File{Contents: newStringValue(at, text)})
}

// buildPodSecurityPluginConfig applies the defaults of podSecurity, and returns the PodSecurity entry for the
// admission config. It returns "" if no entry is needed.
func (k *Kubernetes) buildPodSecurityPluginConfig(version kube.Version) string {
	p := &k.PodSecurity
	if !p.Enforce.Set || version.PodSecurityAPI() == "" {
		return ""
	}
	set(&p.Warn, "spec.kubernetes.podSecurity.warn", p.Enforce.V)
	set(&p.Audit, "spec.kubernetes.podSecurity.audit", p.Enforce.V)
	exempt := []string{`"kube-system"`} // kubeadm's pods are privileged
	for _, name := range decode.Strings(p.ExemptNamespaces) {
		if quoted := fmt.Sprintf("%q", name); !slices.Contains(exempt, quoted) {
			exempt = append(exempt, quoted)
		}
	}
	return fmt.Sprintf(podSecurityPluginTemplate, version.PodSecurityAPI(), p.Enforce.V, cmp.Or(p.Warn.V, p.Enforce.V),
		cmp.Or(p.Audit.V, p.Enforce.V),
		strings.Join(exempt, ", "))
}

func (k *Kubernetes) encryptionConfigPath() string { return k.certificatePath(EncryptionConfigFile) }

func (k *Kubernetes) certificatePath(name string) string { return path.Join(k.CertificatesDir.V, name) }

// hasAPIServerFlag reports whether a flag is set in the API server's extraArgs.
func (k *Kubernetes) hasAPIServerFlag(name string) bool {
	_, written := k.APIServer.ExtraArgs.Get(name)
	return written
}

// apiServerFlagContains reports whether a comma-separated API server flag contains a value.
func (k *Kubernetes) apiServerFlagContains(name, word string) bool {
	list, _ := k.APIServer.ExtraArgs.Get(name)
	return slices.Contains(textsOf(list.V), word)
}

func newStringValue(at At, text string) Value[string] {
	return Value[string]{At: at, V: text, Set: true}
}

// addAPIServerFlag adds a flag to the API server unless the spec already sets it, and reports whether the flag was
// added.
func (k *Kubernetes) addAPIServerFlag(at At, name, value string) bool {
	return addArgIfUnset(&k.APIServer.ExtraArgs, at, name, value)
}

// addArgIfUnset adds a flag to args unless it is already set, and reports whether the flag was added.
func addArgIfUnset(args *Map[Value[string]], at At, name, value string) bool {
	if _, written := args.Get(name); written {
		return false
	}
	args.Entries = append(slices.Clone(args.Entries), decode.Entry[Value[string]]{At: at, Key: name, Value: newStringValue(at, value)})
	args.Set = true
	return true
}

// addAPIServerFile adds a file to all control planes, and sets an API server flag to the file's path.
func (c *Cluster) addAPIServerFile(at At, flag, place string, file File) {
	if !c.Spec.Kubernetes.addAPIServerFlag(at, flag, place) {
		return // ruleAPIServerFieldsTakeEffect reports the conflict
	}
	file.At = at
	file.Path = newStringValue(at, place)
	file.Mode = newStringValue(at, "0600")
	files := &c.Spec.ControlPlane.Files
	files.Items, files.Set = append(slices.Clone(files.Items), file), true
}

// Rule: If encryptSecrets, audit or podSecurity is set, the API server's extraArgs must not name a different file for
// the same purpose. podSecurity needs Kubernetes 1.23 or later.
func ruleAPIServerFieldsTakeEffect(v *validator) {
	k := &v.Spec.Kubernetes
	for _, f := range []struct {
		At
		on   bool
		flag string
	}{
		{k.EncryptSecrets.At, k.EncryptSecrets.V, "encryption-provider-config"},
		{k.Audit.At, k.Audit.Known(), "audit-policy-file"},
		{k.PodSecurity.At, k.PodSecurity.Enforce.Set, "admission-control-config-file"},
	} {
		if own, written := k.APIServer.ExtraArgs.Get(f.flag); f.on && written && own.At != f.At {
			v.errorf(f.At, "keep one of the two", "line %d gives the API server another file for this, with the flag %s", own.Line, f.flag)
		}
	}
	if k.PodSecurity.Enforce.Set && v.versionKnown && v.version.PodSecurityAPI() == "" {
		v.errorf(k.PodSecurity.At, "remove it, or use v1.23 or later", "Kubernetes %s has no Pod Security", v.version.MinorNumber())
	}
}
