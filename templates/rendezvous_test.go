//go:build consumers

package templates

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/rendezvous/binaries"
	"muster/internal/secrets"
	"muster/internal/secrets/credential"
)

// goldenRendezvous is the folder with the configuration and the credential of a control plane, from a golden case with
// only one.
const goldenRendezvous = "../test/golden/tutorial-debian12-containerd/out/nodes/k8s-master/files/etc/muster/rendezvous"

// realRendezvous puts the program that gen embeds on the machine, and the files of goldenRendezvous.
func (m *machine) realRendezvous(path string) {
	m.t.Helper()
	compressed, err := binaries.Get(runtime.GOARCH)
	must(m.t, err)
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	must(m.t, err)
	program, err := io.ReadAll(reader)
	must(m.t, err)
	m.write(path, string(program), 0o755)
	files, err := filepath.Glob(goldenRendezvous + "/*")
	must(m.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(m.t, err)
		m.write("etc/muster/rendezvous/"+filepath.Base(file), string(text), 0o600)
	}
}

// agentScript is run with the path of a rendezvous. It makes the same calls as the first-boot step, and prints which
// commands the program runs. The last call comes from another machine id, for which the init of another machine is
// committed.
const agentScript = `
ip link set lo up && ip address add 192.168.31.130/24 dev lo
mkdir -p /run/muster
cat >` + runner + ` <<'END'
echo "muster.sh $*" >>/run/ran
END
cat >/run/kubeadm <<'END'
#!/bin/bash
echo "kubeadm $*" >>/run/ran
if [[ -e /run/failed ]]; then exit; fi
touch /run/failed
printf '%s\n' "a line" "no image" "To see the stack trace of this error execute with --v=5 or higher" >&2 && exit 1
END
chmod +x /run/kubeadm
if [[ $1 == /real/* ]]; then "$1" serve &>/run/served & fi
ask() {
  : >/run/ran
  "$1" "${@:2}" >/run/out 2>&1
  echo "== ${*:2} ends with $?, runs"
  cat /run/ran
  echo "and says of kubeadm"
  grep 'kubeadm init failed' /run/out
}
ask "$1" init -- /run/kubeadm init --config file
ask "$1" init -- /run/kubeadm init --config file
ask "$1" progress "a step" "an error"
ask "$1" init
rm -r /var/lib/muster/rendezvous.agent
echo fedcba9876543210fedcba9876543210 >/etc/machine-id
touch /standin/other-init
ask "$1" init -- /run/kubeadm init --config file
`

// askScript is run with the address of a rendezvous. It makes a worker's calls, and prints their results. For the
// first address, curl and rendezvous are the real ones.
const askScript = `
ip link set lo up && ip address add 192.168.31.130/24 dev lo
. /lib.sh
mkdir -p /run/muster
RENDEZVOUS=($1) GRANT=/etc/muster/rendezvous/grant CURL_ARGS=()
body='{"name":"k8s-node1","machine":"0123456789abcdef0123456789abcdef","step":"a step"}'
ask_all() {
  local name message
  for name in progress enrol; do
    message=
    ask "$name" "$body" /run/answer
    echo "$1: $name ends with $?, $code${message:+, and says why}"
  done
}
if [[ $1 == 192.* ]]; then
  ask_all "nobody there"
  /real/rendezvous serve &>/run/served &
  for ((try = 0; try < 300; try++)); do ask progress "$body" /run/answer && break; sleep .1; done # its store is there
else
  touch "/standin/unreachable/${1%:*}"
  ask_all "nobody there"
  rm "/standin/unreachable/${1%:*}"
fi
mkdir -p /standin/waiting && touch "/standin/waiting/${1%:*}"
ask_all "no cluster yet"
mv /etc/muster/rendezvous/grant /run
ask_all "no credential"
`

// labelsHeader returns a second header for curl, with labels that are signed for a grant. The rendezvous refuses a request with others.
func labelsHeader(t *testing.T, grant string) string {
	t.Helper()
	_, token, _ := strings.Cut(strings.TrimSuffix(grant, "\"\n"), "Bearer ")
	authority, err := secrets.Test().Authority("k8s")
	must(t, err)
	signed, err := authority.SignLabels(credential.NewSecret([]byte(token)), map[string]string{"topology.kubernetes.io/rack": "r1"})
	must(t, err)
	return "header = \"" + credential.LabelsHeader + ": " + signed + "\"\n"
}

func TestCurlStandIn(t *testing.T) {
	t.Parallel()
	const worker = "../test/golden/tutorial-debian12-containerd/out/nodes/k8s-node1/files/etc/muster/rendezvous/grant"
	grant, err := os.ReadFile(worker)
	must(t, err)
	grant = append(grant, labelsHeader(t, string(grant))...)
	library, err := FS.ReadFile("scripts/lib.sh")
	must(t, err)
	var said []string
	for _, server := range []string{"192.168.31.130:7443", "10.0.0.1:7443"} {
		m := newMachine(t, nil, "")
		m.realRendezvous("real/rendezvous")
		m.write("etc/muster/rendezvous/grant", string(grant), 0o600)
		m.write("etc/machine-id", "0123456789abcdef0123456789abcdef\n", 0o644)
		m.write("lib.sh", string(library), 0o644)
		m.outside("unreachable/none", "")
		out, err := m.run(nil, "/bin/bash", "-c", askScript, "ask", server)
		if err != nil && !strings.Contains(out, "no credential") {
			t.Fatalf("%s: %v\n%s", server, err, out)
		}
		said = append(said, out)
	}
	if diff := cmp.Diff(said[0], said[1]); diff != "" {
		t.Errorf("the real curl and rendezvous (-) and the stand-in (+):\n%s", diff)
	}
	if !strings.Contains(said[0], "no cluster yet: enrol ends with 1, 503, and says why\n") {
		t.Errorf("a worker that asks too early gets no reason:\n%s", said[0])
	}
}

func TestRendezvousStandIn(t *testing.T) {
	t.Parallel()
	var said []string
	for _, program := range []string{"/real/rendezvous", "/standin/bin/rendezvous"} {
		m := newMachine(t, nil, "")
		m.realRendezvous("real/rendezvous")
		m.write("etc/machine-id", "0123456789abcdef0123456789abcdef\n", 0o644)
		out, err := m.run(nil, "/bin/bash", "-c", agentScript, "agent", program)
		if err != nil && !strings.Contains(out, "== ") {
			t.Fatalf("%s: %v\n%s", program, err, out)
		}
		said = append(said, out)
	}
	if diff := cmp.Diff(said[0], said[1]); diff != "" {
		t.Errorf("the real rendezvous (-) and the stand-in (+):\n%s", diff)
	}
	const want = "== init -- /run/kubeadm init --config file ends with 0, runs\nkubeadm init --config file\nmuster.sh reset\n" +
		"kubeadm init --config file\n"
	if !strings.HasPrefix(said[0], want) {
		t.Errorf("a failed kubeadm was not undone and run again:\n%s", said[0])
	}
}
