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

// The fields encryptSecrets, audit and podSecurity are short forms of flags and files of the API server. Default writes
// these out, so the rules, the mounts and gen explain need not know the fields.

// EncryptionFile is the name of the file in certificatesDir with the key of encryptSecrets. The control plane that runs
// kubeadm init makes it.
const EncryptionFile = "muster-encryption.yaml"

// The other files of these fields, on control planes.
const (
	auditPolicyFile = "/etc/kubernetes/audit/policy.yaml"
	auditLogFile    = "/var/log/kubernetes/audit/audit.log"
	admissionFile   = "/etc/kubernetes/admission/config.yaml"
)

// auditPolicy leaves out the requests that every node makes every few seconds. Bodies with credentials never get into
// the log, whatever the level.
const auditPolicy = `apiVersion: audit.k8s.io/v1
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

const admission = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration:
      apiVersion: %s
      kind: PodSecurityConfiguration
      defaults: {enforce: %s, warn: %s, audit: %s}
      exemptions: {namespaces: [%s]}
`

// expandAPIServerFields needs the defaults of kubernetes.
func (c *Cluster) expandAPIServerFields() {
	k := &c.Spec.Kubernetes
	if k.EncryptSecrets.V {
		k.addFlag(k.EncryptSecrets.At, "encryption-provider-config", k.encryptionPath())
	}
	if a := &k.Audit; a.Known() {
		policy := File{Source: a.Policy}
		if !a.Policy.Known() {
			set(&a.Level, "spec.kubernetes.audit.level", "Metadata")
			policy.Contents = textAt(a.At, fmt.Sprintf(auditPolicy, cmp.Or(a.Level.V, "Metadata")))
		}
		c.addAPIServerFile(a.At, "audit-policy-file", auditPolicyFile, policy)
		k.addFlag(a.At, "audit-log-path", auditLogFile)
		k.addFlag(a.At, "audit-log-maxage", "30")
		k.addFlag(a.At, "audit-log-maxbackup", "10")
		k.addFlag(a.At, "audit-log-maxsize", "100")
	}
	version, _ := kube.Parse(k.Version.V) // a rule refuses other texts
	if p := &k.PodSecurity; p.Enforce.Set && version.PodSecurityAPI() != "" {
		set(&p.Warn, "spec.kubernetes.podSecurity.warn", p.Enforce.V)
		set(&p.Audit, "spec.kubernetes.podSecurity.audit", p.Enforce.V)
		exempt := []string{`"kube-system"`} // kubeadm's own pods are privileged
		for _, name := range decode.Strings(p.ExemptNamespaces) {
			if quoted := fmt.Sprintf("%q", name); !slices.Contains(exempt, quoted) {
				exempt = append(exempt, quoted)
			}
		}
		text := fmt.Sprintf(admission, version.PodSecurityAPI(), p.Enforce.V, cmp.Or(p.Warn.V, p.Enforce.V), cmp.Or(p.Audit.V, p.Enforce.V),
			strings.Join(exempt, ", "))
		c.addAPIServerFile(p.At, "admission-control-config-file", admissionFile, File{Contents: textAt(p.At, text)})
	}
}

func (k *Kubernetes) encryptionPath() string { return path.Join(k.CertificatesDir.V, EncryptionFile) }

func textAt(at At, text string) Value[string] { return Value[string]{At: at, V: text, Set: true} }

// addFlag gives the API server a flag, unless the spec has it. It reports whether it did.
func (k *Kubernetes) addFlag(at At, name, value string) bool {
	args := &k.APIServer.ExtraArgs
	if _, written := args.Get(name); written {
		return false
	}
	args.Entries = append(slices.Clone(args.Entries), decode.Entry[Value[string]]{At: at, Key: name, Value: textAt(at, value)})
	args.Set = true
	return true
}

// addAPIServerFile gives control planes a file, and the API server the flag that names it.
func (c *Cluster) addAPIServerFile(at At, flag, place string, file File) {
	if !c.Spec.Kubernetes.addFlag(at, flag, place) {
		return // ruleAPIServerFields reports that
	}
	file.At = at
	file.Path = textAt(at, place)
	file.Mode = textAt(at, "0600")
	files := &c.Spec.ControlPlane.Files
	files.Items, files.Set = append(slices.Clone(files.Items), file), true
}

// Rule: encryptSecrets, audit and podSecurity take effect: extraArgs does not name another file for the same purpose,
// and Kubernetes has Pod Security.
func ruleAPIServerFields(v *validator) {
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
		v.errorf(k.PodSecurity.At, "leave it out, or take v1.23 or later", "Kubernetes %s has no Pod Security", v.version.MinorNumber())
	}
}
