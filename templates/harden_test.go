//go:build consumers

package templates

import (
	"strings"
	"testing"
)

func TestHardening(t *testing.T) {
	t.Parallel()
	const config, unit = "/var/lib/kubelet/config.yaml", "/usr/lib/systemd/system/kubelet.service"
	for _, c := range []struct{ name, role, before, files, want string }{
		{"control plane", "control-plane", ":", config + " " + unit + " /var/lib/etcd", "600 root:root\n600 root:root\n700 etcd:etcd\n"},
		{"worker", "worker", "mkdir -m 755 /var/lib/etcd", config + " /var/lib/etcd", "600 root:root\n755 root:root\n"},
		{"before kubeadm", "control-plane", "rm " + config + "; mkdir -m 755 /var/lib/etcd", "/var/lib/etcd", "755 root:root\n"},
		{"rootless etcd", "control-plane", "install -d -o daemon /var/lib/etcd", "/var/lib/etcd", "700 daemon:root\n"},
		{"only the group exists", "control-plane", "groupadd etcd", "/var/lib/etcd", "700 etcd:etcd\n"},
		{"masked unit", "worker", "mkfifo -m 666 /srv/null; ln -sf /srv/null " + unit, "/srv/null", "666 root:root\n"},
	} {
		m := newMachine(t, []string{"bootstrap/hardening"}, "HARDENING_SCRIPT=/srv/harden.sh ROLE="+c.role+"\n")
		m.write("srv/harden.sh", string(Harden()), 0o755)
		m.write(config, "kind: KubeletConfiguration\n", 0o644)
		m.write(unit, "[Service]\n", 0o644)
		out, err := m.run(nil, "/bin/bash", "-ec", c.before+"; /bin/bash "+runner+" bootstrap; stat -c '%a %U:%G' "+c.files)
		if err != nil || !strings.HasSuffix(out, c.want) {
			t.Errorf("%s: %v; the output does not end with %q:\n%s", c.name, err, c.want, out)
		}
	}
}
