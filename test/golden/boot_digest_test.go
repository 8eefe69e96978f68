//go:build linux

package golden_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// digestInBash writes a machine's files below a folder, and runs the steps that record them and annotate the Node.
const digestInBash = `set -eo pipefail
STATE=$1/state RUN=$1 NODE_NAME=n WAIT=0
step() { :; }; commit() { :; }; wait_for() { "$@"; }; timeout() { echo "${!#}"; }
atomic_write() { sed "s| $RUN/root/| /|" >"$1"; }
base64() { echo other-each-time; }
. ../../templates/scripts/record.sh
. "$1/root/etc/muster/node.conf"
RECORD_FILES=("${RECORD_FILES[@]/#/$1/root}" "${@:2}")
. ../../templates/scripts/prepare/record.sh && run_step
. ../../templates/scripts/bootstrap/boot-digest.sh && run_step`

// changedAtBoot are files whose contents on the machine need not be those of the plan.
var changedAtBoot = []string{"/etc/hosts", "/etc/fstab", "/etc/hostname", "/etc/resolv.conf", "/etc/ssh/sshd_config", "/run/a", "/tmp/a",
	"/root/.ssh/authorized_keys", "/etc/apt/sources.list", "/etc/apt/sources.list.d/debian.sources",
	"/etc/apt/sources.list.d/ubuntu.sources", "/etc/systemd/network/a", "/etc/NetworkManager/a", "/etc/netplan/a", "/etc/network/a",
	"/etc/sysconfig/network-scripts/a"}

func TestBootDigestIsThatOfTheFirstBoot(t *testing.T) {
	for _, name := range []string{"pool", "virtual-ip", "escape-hatches", "hardened", "registries", "tutorial-flatcar-containerd"} {
		result, _ := generated(t, name)
		for _, m := range result.Machines {
			if _, had := m.WithoutRecord(); !had {
				continue
			}
			dir := t.TempDir()
			args := []string{"-c", digestInBash, "bash", dir}
			for _, path := range changedAtBoot {
				m.Config.Files = append(slices.Clip(m.Config.Files), node.File{Path: path, Contents: []byte("planned")})
				args = append(args, dir+"/root"+path)
			}
			tree := map[string]string{"state/record": ""}
			files := slices.Clone(m.Config.Files)
			for _, u := range m.Config.Units {
				files = append(files, u.Files()...)
			}
			for _, f := range files {
				tree["root"+f.Path] = string(f.Contents)
			}
			for _, path := range changedAtBoot {
				tree["root"+path] = "changed"
			}
			for path, text := range tree {
				path = filepath.Join(dir, path)
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, err := exec.Command("bash", args...).CombinedOutput()
			if want := "muster-boot-config=" + m.BootDigest(result.Cluster); err != nil || strings.TrimSpace(string(out)) != want {
				t.Errorf("%s of %s: bash says %s (%v), want %s", m.Target.Name.V, name, out, err, want)
			}
		}
	}
}

// A further node is no reason to call the others outdated.
func TestBootDigestIgnoresFurtherNodes(t *testing.T) {
	for _, name := range cases(t) {
		result, _ := generated(t, name)
		grown := *result.Cluster
		for i, n := range result.Cluster.Spec.Nodes.Items {
			n.Name.V = fmt.Sprint("further", i)
			if n.Address.Set {
				n.Address.V = decode.Parse[netip.Addr](fmt.Sprint("198.51.100.", i+1))
			}
			grown.Spec.Nodes.Items = append(slices.Clip(grown.Spec.Nodes.Items), n)
		}
		for _, m := range result.Machines {
			i := slices.IndexFunc(grown.Targets(), func(other spec.Target) bool { return other.Name.V == m.Target.Name.V })
			again := result.Replan(&grown, result.Input.Profiles, i)
			if again.BootDigest(&grown) != m.BootDigest(result.Cluster) {
				t.Errorf("%s of %s gets another digest; these files differ: %v", m.Target.Name.V, name, differing(m, again))
			}
		}
	}
}

func differing(a, b plan.Machine) (paths []string) {
	for _, f := range a.Config.Files {
		if !slices.ContainsFunc(b.Config.Files,
			func(g node.File) bool { return g.Path == f.Path && plan.FileDigest(g) == plan.FileDigest(f) }) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}
