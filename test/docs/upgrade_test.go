//go:build consumers

package docs

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestUpgradeWithApt runs the commands of docs/reference/by-hand.md for Debian with the real apt and dpkg, in a root
// of their own. The packages are empty, and have the names and versions of Kubernetes and CRI-O.
// sudo runs its arguments; other programs only note that they were called.
// Muster's files are those of a golden case with a proxy, ignored checks and settings of the kubelet.
func TestUpgradeWithApt(t *testing.T) {
	debian := commandsOf(t, "reference/by-hand.md", "Debian and Ubuntu")
	if len(debian) != 3 {
		t.Fatalf("the section has %d blocks of commands, not 3", len(debian))
	}
	folder := t.TempDir()
	machine, err := filepath.Abs(filepath.Join(root, "test/golden/escape-hatches/out/nodes/deb-worker/files"))
	if err != nil {
		t.Fatal(err)
	}
	commands := strings.NewReplacer("/etc/apt/", folder+"/etc/apt/", "/etc/muster/", machine+"/etc/muster/").
		Replace(commandsOf(t, "reference/by-hand.md", "Upgrade the machine")[0] + strings.Join(debian, ""))
	out, err := exec.Command("bash", "-c", aptRoot+commands+aptResult, "bash", folder).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	_, got, _ := strings.Cut(string(out), "\nthe result:\n")
	const want = `hold cri-o 1.37.3-1.1
hold kubeadm 1.37.3-1.1
hold kubectl 1.37.3-1.1
hold kubelet 1.37.3-1.1
kubeadm upgrade apply --yes v1.37.3 --ignore-preflight-errors=NumCPU --ignore-preflight-errors=Mem ` +
		`--ignore-preflight-errors=Swap --patches=/etc/muster/patches
with the proxy http://proxy.example.com:3128
systemctl restart crio
systemctl daemon-reload
systemctl restart kubelet
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s\nall output:\n%s", got, want, out)
	}
}

// aptRoot makes package sources for two minor versions, and installs the older one.
const aptRoot = `set -e
cd "$1"
for minor in 1.36 1.37; do
  mkdir -p "www/v$minor/deb"
  for name in kubeadm kubelet kubectl cri-o; do
    for version in "$minor.1-1.1" "$minor.3-1.1"; do
      mkdir -p package/DEBIAN
      printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' "$name" "$version" >package/DEBIAN/control
      dpkg-deb --build package "www/v$minor/deb/${name}_$version.deb" >/dev/null
    done
  done
  (cd "www/v$minor/deb" && for deb in *.deb; do
    dpkg-deb --field "$deb"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$deb" "$(stat -c %s "$deb")" "$(sha256sum "$deb" | cut -d' ' -f1)"
  done >Packages)
done
mkdir -p etc/apt/{sources.list.d,apt.conf.d,preferences.d,trusted.gpg.d} var/lib/dpkg/{info,updates,triggers} var/lib/apt/lists/partial \
  var/cache/apt/archives/partial var/log/apt
touch var/lib/dpkg/status calls
for source in kubernetes cri-o; do
  echo "deb [trusted=yes] file:$1/www/v1.36/deb/ /" >etc/apt/sources.list.d/$source.list
done
cat >apt.conf <<CONF
Dir "$1";
Dir::State::status "$1/var/lib/dpkg/status";
Dir::Bin::dpkg "/usr/bin/dpkg";
Dir::Bin::methods "/usr/lib/apt/methods";
APT::Sandbox::User "";
Dpkg::Options { "--root=$1"; "--force-not-root"; };
CONF
export APT_CONFIG=$1/apt.conf
sudo() { "$@"; }
export calls=$1/calls
kubeadm() { echo "kubeadm $*" && echo "with the proxy $(printenv HTTPS_PROXY)"; } >>"$calls"
export -f kubeadm
systemctl() { echo "systemctl $*" >>"$calls"; }
apt-get update
apt-get install -y 'kubeadm=1.36.1-*' 'kubelet=1.36.1-*' 'kubectl=1.36.1-*' 'cri-o=1.36.1-*'
apt-mark hold kubeadm kubelet kubectl cri-o
`

const aptResult = `
echo
echo the result:
dpkg-query --admindir="$1/var/lib/dpkg" --show --showformat '${db:Status-Want} ${Package} ${Version}\n'
cat "$calls"
`
