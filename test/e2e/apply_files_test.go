//go:build e2e

package e2e

import "testing"

// A machine keeps its files when the kubelet would not start without one of them. When files leave the spec, it gets
// back those of its image. gen apply names edits by hand, and takes them back on request.
func TestApply_Files(t *testing.T) {
	const (
		pam      = "/etc/pam.d/common-password"
		provider = "/opt/providers/team"
		files    = `files:
- {path: ` + pam + `, contents: "password required pam_unix.so # of the spec\n"}
- {path: /etc/providers.yaml, contents: "--- {apiVersion: kubelet.config.k8s.io/v1, kind: CredentialProviderConfig,
    providers: [{name: team, matchImages: [a.example], defaultCacheDuration: 1h,
    apiVersion: credentialprovider.kubelet.k8s.io/v1}]}"}
`
		flags = "kubernetes: {kubelet: {extraArgs: {image-credential-provider-config: /etc/providers.yaml, " +
			"image-credential-provider-bin-dir: /opt/providers}}}"
	)
	a := newManaged(t, "controlPlane: {taints: [], labels: {zone: a}}\n"+files+
		"- {path: "+provider+`, mode: "0755", contents: "#!/bin/sh\n"}`+"\n"+flags)
	a.gen()
	a.up("cp1")
	a.part("Edits", func() {
		a.lacks(a.apply(0, "-dry-run"), "drift is kept")
		a.root("cp1", "chmod 777 "+provider)
		a.query("label", "node", "cp1", "zone-")
		a.says(a.apply(0, "-dry-run"), "(?s)the mode 777.*the label zone")
		a.lacks(a.apply(0, "-yes", "-overwrite", provider, "-overwrite", "Node"), "drift is kept")
		a.everywhere("stat -c %a "+provider, "^755$")
		a.says(a.query("get", "node", "cp1", "-o", "jsonpath={.metadata.labels.zone}"), "^a$")
	})
	a.part("NeededByKubelet", func() {
		defer a.saveSpec()()
		a.change(files, "files")
		a.says(a.apply(3, "-yes", "-timeout", "45s"), "kubelet failed.*has rolled back the change")
		a.everywhere("ls "+provider, provider)
		a.healthy()
	})
	a.part("Originals", func() {
		a.change("{}", "files", "kubernetes.kubelet")
		a.says(a.apply(0, "-yes"), "restore the original "+pam)
		a.everywhere("cat "+pam, "pam-auth-update")
		a.everywhere("find /etc /opt -name providers.yaml -o -path "+provider, "^$")
		a.agrees()
	})
}
