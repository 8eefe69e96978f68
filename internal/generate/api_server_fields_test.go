package generate_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// TestAPIServerFields: encryptSecrets, audit, podSecurity and hardening give the API server its flags, files and mounts. The rules for
// such files have no complaint about them, with the oldest and the newest Kubernetes.
func TestAPIServerFields(t *testing.T) {
	const (
		init      = "cp1/files/etc/muster/kubeadm-init.yaml: "
		policy    = "cp1/files/etc/kubernetes/audit/policy.yaml: "
		admission = "cp1/files/etc/kubernetes/admission/config.yaml: "
		ownPolicy = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Request}]\n"
	)
	for _, c := range []struct {
		version, fields string
		// want are texts in files, or the one problem. A text after "no " must not be there.
		want []string
	}{
		{"v1.37.3", "encryptSecrets: true, audit: {}, podSecurity: baseline", []string{
			init + "/etc/kubernetes/pki/muster-encryption.yaml", "cp1/files/etc/muster/rendezvous/config.json: encryptSecrets",
			init + "hostPath: /etc/kubernetes/audit\n", init + "hostPath: /var/log/kubernetes/audit\n", policy + "- {level: Metadata}",
			init + "hostPath: /etc/kubernetes/admission\n", admission + "config.k8s.io/v1\n      kind: PodSecurityConfiguration",
			admission + "{enforce: baseline, warn: baseline, audit: baseline}", admission + `["kube-system"]`,
			"no muster-encryption.yaml: ", "no w1/files/etc/kubernetes/audit/policy.yaml: ",
		}},
		{"v1.17.4", "encryptSecrets: true, certificatesDir: /srv/pki, audit: RequestResponse", []string{
			init + "encryption-provider-config: /srv/pki/muster-encryption.yaml", policy + "- {level: RequestResponse}",
		}},
		{"v1.35.11", "encryptSecrets: false", []string{"no " + init + "encryption", "no config.json: encryptSecrets"}},
		{"v1.35.11", "audit: {policy: ./policy.yaml}, apiServer: {extraArgs: {audit-log-maxage: '7'}}", []string{
			policy + ownPolicy, init + "audit-log-maxage\n      value: \"7\"", "no " + init + `value: "30"`,
		}},
		{"v1.24.17", "podSecurity: {enforce: baseline, warn: restricted, exemptNamespaces: [metallb, kube-system, 'true']}", []string{
			admission + "config.k8s.io/v1beta1\n", admission + "{enforce: baseline, warn: restricted, audit: baseline}",
			admission + `["kube-system", "metallb", "true"]`,
		}},
		{"v1.35.11", "podSecurity: restricted", []string{"cp1/files/etc/muster/node.conf: NGINX_NAMESPACE=kube-system"}},
		{"v1.35.11", "dnsImageRepository: n.example.com/coredns", []string{init + "dns:\n  imageRepository: n.example.com/coredns"}},
		{"v1.35.11", "podSecurity: baseline, apiServer: {extraArgs: {enable-admission-plugins: EventRateLimit}}", []string{
			admission + "name: PodSecurity", admission + "limits: [{",
		}},

		{"v1.37.3", "hardening: cis", []string{
			init + "DenyServiceExternalIPs,EventRateLimit,NodeRestriction", init + "kubelet-certificate-authority", policy + "Metadata",
			init + "seccompDefault: true", admission + "limits: [{", "config.json: encryptSecrets", "addresses.json: 10.0.0.2",
			"w1/files/etc/muster/node.conf: HARDENING_SCRIPT", "no " + admission + "PodSecurity",
		}},
		{"v1.17.4", "hardening: cis", []string{init + "podPidsLimit", "no " + init + "seccomp", "no " + init + "DenyService"}},
		{"v1.35.11", "hardening: none", []string{"no " + init + "profiling", "no harden.sh: ", "no " + init + "podPidsLimit"}},
		// Settings of one's own win.
		{"v1.35.11", "hardening: cis, encryptSecrets: false, audit: Request, scheduler: {extraArgs: {profiling: 'true'}}", []string{
			"no " + init + "encryption", policy + "- {level: Request}", init + "profiling\n      value: \"true\"",
		}},
		{"v1.35.11", "hardening: cis, patches: {KubeletConfiguration: {podPidsLimit: 99}}, kubelet: {config: {serverTLSBootstrap: false}}",
			[]string{init + "podPidsLimit: 99", "no " + init + "kubelet-certificate-authority"}},
		{"v1.35.11", "hardening: cis, kubelet: {extraArgs: {pod-max-pids: '99'}}", []string{init + "pod-max-pids"}},
		{"v1.35.11", "hardening: cis, apiServer: {extraArgs: {enable-admission-plugins: AlwaysPullImages, " +
			"disable-admission-plugins: EventRateLimit}}",
			[]string{init + "AlwaysPullImages,DenyServiceExternalIPs,NodeRestriction", "no " + admission}},
		{"v1.35.11", "hardening: cis, apiServer: {extraArgs: {encryption-provider-config: /etc/ssl/certs/e.yaml, " +
			"audit-policy-file: /etc/ssl/certs/p.yaml, admission-control-config-file: /etc/ssl/certs/a.yaml}}",
			[]string{init + "audit-log-path", "no " + policy, "no " + init + "EventRateLimit", "no config.json: encryptSecrets"}},

		{"v1.35.11", "hardening: true", []string{"problem: cis"}},
		{"v1.22.17", "podSecurity: baseline", []string{"problem: Kubernetes 1.22 has no Pod Security"}},
		{"v1.35.11", "podSecurity: strict", []string{`problem: "strict" is not known here`}},
		{"v1.35.11", "podSecurity: {warn: baseline}", []string{"problem: podSecurity.enforce: is missing"}},
		{"v1.35.11", "audit: true", []string{"problem: Metadata"}},
		{"v1.35.11", "audit: {policy: ./wrong.yaml}", []string{"problem: Everything"}},
		{"v1.35.11", "audit: {policy: ./policy.yaml, level: Request}", []string{"problem: level"}},
		{"v1.35.11", "encryptSecrets: true, apiServer: {extraArgs: {encryption-provider-config: /etc/ssl/e.yaml}}",
			[]string{"problem: another file for this, with the flag encryption-provider-config"}},
	} {
		profile := "debian12-containerd"
		if c.version < "v1.30" {
			profile = "./old.yaml"
		}
		files := map[string]string{"policy.yaml": ownPolicy, "wrong.yaml": strings.Replace(ownPolicy, "Request", "Everything", 1),
			"old.yaml": "extends: debian12-containerd\nkubernetes: {min: '1.17'}\n"}
		text := fmt.Sprintf(`apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: %s
  kubernetes: {version: %s, %s}
  check: {nginx: {image: "nginx:1.28"}}
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}, {name: w1, role: worker, address: 10.0.0.2}]
`, profile, c.version, c.fields)
		var problems problem.List
		result, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(text),
			ReadFile: func(path string, _ int64) ([]byte, error) { return []byte(files[strings.TrimPrefix(path, "./")]), nil }},
			generate.ForTests(), &problems)
		if err != nil {
			t.Fatal(err)
		}
		found := slices.DeleteFunc(problems.Sorted(), func(p problem.Problem) bool {
			return p.Severity != problem.Error && (p.Path == "spec.kubernetes.version" || strings.HasPrefix(p.Path, "spec.cni"))
		})
		if message, is := strings.CutPrefix(c.want[0], "problem: "); is || len(found) > 0 {
			if !is || len(found) != 1 || !strings.Contains(found[0].String(), message) {
				t.Errorf("%s: the problems are %v", c.fields, found)
			}
			continue
		}
		for _, want := range c.want {
			want, absent := strings.CutPrefix(want, "no ")
			name, part, _ := strings.Cut(want, ": ")
			there := false
			for _, f := range result.Tree {
				there = there || (strings.HasSuffix(f.Path, name) && strings.Contains(string(f.Bytes()), part))
			}
			if there == absent {
				t.Errorf("%s: %q is there: %v", c.fields, want, there)
			}
		}
	}
}
