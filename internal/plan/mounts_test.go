package plan

import (
	"fmt"
	"strings"
	"testing"
)

// TestMountedFiles: what the flags of control plane programs name is mounted into their containers once, and nothing else is.
func TestMountedFiles(t *testing.T) {
	const files = "  controlPlane: {files: [{path: /etc/audit/policy.yaml, contents: x}, {path: /etc/kubernetes/enc.yaml, contents: x}, " +
		"{path: /etc/kubernetes/pki/oidc.crt, contents: x}, {path: /opt/tls/a.crt, contents: x}, {path: /opt/tls/a.key, contents: x}, " +
		"{path: /etc/adm/config.yaml, contents: \"plugins: [{name: ImagePolicyWebhook, path: /srv/policy/hook.yaml}]\"}, " +
		"{path: /srv/policy/hook.yaml, contents: \"kubeConfigFile: /srv/hook/hook.conf\"}, {path: /srv/hook/hook.conf, contents: x}, " +
		"{path: /etc/kms/enc.yaml, contents: \"endpoint: unix:///run/vault/kms.sock\"}]}\n"
	volume := func(name, path, rest string) string {
		return fmt.Sprintf("{hostPath:%s mountPath:%s name:%s pathType:%s}", path, path, name, rest)
	}
	for name, c := range map[string]struct{ block, kubernetes, want string }{
		"a separate directory": {"apiServer", "apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml}}",
			volume("muster-audit-policy-file", "/etc/audit", "Directory readOnly:true")},
		"a file next to kubeconfigs": {"apiServer", "apiServer: {extraArgs: {encryption-provider-config: /etc/kubernetes/enc.yaml}}",
			volume("muster-encryption-provider-config", "/etc/kubernetes/enc.yaml", "File readOnly:true")},
		"a folder that kubeadm mounts": {"apiServer", "apiServer: {extraArgs: {oidc-ca-file: /etc/kubernetes/pki/oidc.crt}}", ""},
		"which the scheduler lacks": {"scheduler", "scheduler: {extraArgs: {tls-cert-file: /etc/kubernetes/pki/oidc.crt}}",
			volume("muster-tls-cert-file", "/etc/kubernetes/pki/oidc.crt", "File readOnly:true")},
		"a log": {"apiServer", "apiServer: {extraArgs: {audit-log-path: /var/log/kubernetes/audit.log}}",
			volume("muster-audit-log-path", "/var/log/kubernetes", "DirectoryOrCreate")},
		"a log next to its policy": {"apiServer",
			"apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml, audit-log-path: /etc/audit/a.log}}",
			volume("muster-audit-policy-file", "/etc/audit", "DirectoryOrCreate")},
		"a log on standard output": {"apiServer", "apiServer: {extraArgs: {audit-log-path: \"-\"}}", ""},
		"a certificate and its key": {"apiServer",
			"apiServer: {extraArgs: {tls-sni-cert-key: \"/opt/tls/a.crt,/opt/tls/a.key:a.example\"}}",
			volume("muster-tls-sni-cert-key", "/opt/tls", "Directory readOnly:true")},
		"files that files name": {"apiServer", "apiServer: {extraArgs: {admission-control-config-file: /etc/adm/config.yaml}}",
			volume("muster-admission-control-config-file", "/etc/adm", "Directory readOnly:true") + " " +
				volume("muster-admission-control-config-file-2", "/srv/policy", "Directory readOnly:true") + " " +
				volume("muster-admission-control-config-file-3", "/srv/hook", "Directory readOnly:true")},
		"a socket": {"apiServer", "apiServer: {extraArgs: {encryption-provider-config: /etc/kms/enc.yaml}}",
			volume("muster-encryption-provider-config", "/etc/kms", "Directory readOnly:true") + " " +
				volume("muster-encryption-provider-config-2", "/run/vault", "DirectoryOrCreate readOnly:true")},
		"a file that no machine has": {"apiServer", "apiServer: {extraArgs: {audit-policy-file: /etc/none.yaml}}", ""},
		"a volume of the spec": {"apiServer", "apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml}}, patches: " +
			"{ClusterConfiguration: {apiServer: {extraVolumes: [{name: own, hostPath: /srv, mountPath: /etc/audit}]}}}",
			"{hostPath:/srv mountPath:/etc/audit name:own}"},
		"another volume of the spec": {"apiServer", "apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml}}, patches: " +
			"{ClusterConfiguration: {apiServer: {extraVolumes: [{name: muster-audit-policy-file, hostPath: /srv, mountPath: /srv}]}}}",
			"{hostPath:/srv mountPath:/srv name:muster-audit-policy-file} " +
				volume("muster-audit-policy-file-2", "/etc/audit", "Directory readOnly:true")},
		"a volume inside the folder": {"apiServer", "apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml}}, patches: " +
			"{ClusterConfiguration: {apiServer: {extraVolumes: [{name: own, hostPath: /srv, mountPath: /etc/audit/more}]}}}",
			"{hostPath:/srv mountPath:/etc/audit/more name:own} " +
				volume("muster-audit-policy-file", "/etc/audit/policy.yaml", "File readOnly:true")},
	} {
		t.Run(name, func(t *testing.T) {
			for _, version := range []string{"v1.17.4", "v1.22.17", "v1.35.12"} {
				machines, problems := planned(t, small+files+"  kubernetes: {version: "+version+", "+c.kubernetes+"}\n")
				if len(problems) > 0 {
					t.Fatalf("problems are %v", problems)
				}
				block, _ := objectsOf(t, machines[0], InitFile)["ClusterConfiguration"][c.block].(object)
				got := ""
				if volumes, _ := block["extraVolumes"].([]any); len(volumes) > 0 {
					got = strings.ReplaceAll(strings.Trim(fmt.Sprint(volumes), "[]"), "map[", "{")
					got = strings.ReplaceAll(got, "] ", "} ") + "}"
				}
				if got != c.want {
					t.Errorf("%s mounts\n%s, want\n%s", version, got, c.want)
				}
			}
		})
	}
}

// TestLogFolder: the folder of a log is there before kubeadm runs, and only root can read it.
func TestLogFolder(t *testing.T) {
	machines, _ := planned(t, small+"  kubernetes: {apiServer: {extraArgs: {audit-log-path: \"/var/log/kube api/a.log\"}}}\n"+
		"  commands: {before: [own]}\n")
	want := `COMMANDS_BEFORE=('test -d '\''/var/log/kube api'\'' || install -d -m 0700 '\''/var/log/kube api'\''' own)`
	if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, want) {
		t.Errorf("the settings lack %s:\n%s", want, conf)
	}
}
