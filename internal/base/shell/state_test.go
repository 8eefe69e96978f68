package shell

import (
	"strings"
	"testing"
)

func TestStateChanges(t *testing.T) {
	// want lists the changes that the script does not use itself, that the later script names, or that may affect it.
	for _, c := range []struct{ script, later, want string }{
		{"cd /tmp/build", "systemctl restart a", "cd unused"},
		{"mkdir -p /tmp/build && cd /tmp/build", "rm -rf ./*", "cd unused"},
		{"cd /tmp/build || exit 1", "make", "cd unused"},
		{"if [ -d /a ]; then pushd /a; fi", "make", "pushd unused"},
		{"go() { cd /a; }; go", "make", "cd unused"},
		{"cd /tmp/build && make", "make install", "cd affects"},
		{"cd /tmp/build && make", "rm -rf build", "cd affects"},
		{"cd /tmp/build && make", "echo a >log", "cd affects"},
		{"cd /tmp/build && make", "echo $(cat version) >/etc/version", "cd affects"},
		{"cd /tmp/build && make", "cd sub && make", "cd affects"},
		{"cd /tmp/build && make", "apt-get install ./a.deb", "cd affects"},
		{"cd /tmp/build && make", "(cd /a && make); make", "cd affects"},
		{"cd /tmp/build && make", "cd /a && make", ""},
		{"cd /tmp/build && make", "(cd /a && make)", ""},
		{"cd /tmp/build && make", "sudo systemctl restart a && chmod 600 /etc/a && echo a >>/etc/b 2>&1", ""},
		{"(cd /tmp/build && make)", "make", ""},
		{"cd /tmp/build; make; cd -", "make", ""},
		{"cd /a; cd -; cd /b; make; cd -", "make", ""},
		{"cd /a; cd /b; make; cd -", "make", "cd unused"},
		{`cd "$A/"`, "make", "cd unused"},
		{"pushd /tmp/build; make; popd", "make", ""},
		{"cd /a | cat; cd /b &", "make", ""},
		{"echo cd /a; sh -c 'cd /a'", "make", ""},

		{"export TOOL=1", "true", "export TOOL unused"},
		{"curl -o /a b; declare -x TOOL=1", "true", "export TOOL unused"},
		{"export $(cat /etc/a)", "true", "export ... unused"},
		{"PATH=$PATH:/opt/bin", "tool", "the variable PATH unused"},
		{"unset http_proxy", "curl a", "unset http_proxy unused"},
		{"export KUBECONFIG=/a; kubectl get nodes", "helm list", "export KUBECONFIG affects"},
		{"export KUBECONFIG=/a; kubectl get nodes", "export KUBECONFIG=/b; helm list", ""},
		{"export KUBECONFIG=/a; kubectl get nodes", "touch /a", ""},
		{"export A=1; tool; unset A", "tool", ""},
		{"A=1 tool", "echo $A", ""},
		{"V=1", `rm -rf "/opt/$V"`, "the variable V named"},
		{"V=$(cat /a); echo $V", "V=${V}x", "the variable V named"},
		{"read -r V </a", "cat <<EOF\n$V\nEOF", "the variable V named"},
		{"V=1", "if [[ $V ]]; then true; fi", "the variable V named"},
		{"V=1", "echo '$V'; tool", ""},
		{"for i in 1 2; do echo $i; done", "for i in 3; do echo $i; done", ""},
		{"tool || rc=$?", "rc=0; echo $rc", ""},

		{"source /etc/profile", "true", "source unused"},
		{"set -a; . /etc/a; set +a", "tool", "source unused"},
		{". /opt/venv/bin/activate && pip install a", "ansible-playbook a", "source affects"},
		{". /etc/os-release; echo $ID", "echo $VERSION_ID", "source affects"},
		{". /etc/os-release; echo $ID", "tool $HOSTNAME", ""},
		{". /etc/os-release; echo $ID", "for i in a; do v=$i; echo $v; done", ""},

		{"set -euo pipefail", "true", "set unused"},
		{"tool; shopt -s nullglob", "true", "shopt unused"},
		{"set -euo pipefail\ntool", "tool", ""},
		{"set -x; tool; set +x", "tool", ""},
		{"umask 077", "true", "umask unused"},
		{"umask 077; echo a >/a", "echo b >/b", "umask affects"},
		{"umask 077; echo a >/a", "systemctl restart a >/dev/null", ""},
		{"umask 077; echo a >/a; umask 022", "echo b >/b", ""},
		{"retry() { retry; }; retry", "retry", "the function retry named"},
		{"cd (", "make", ""},
		{installBlock, "/usr/local/bin/tool register", ""},
		{installBlock, "kubectl apply -f https://example.com/a.yaml; curl -o /opt/a example.com; apt-get install -y a", ""},
		{installBlock, "make -C /opt/other", ""},
		{installBlock, "make install", "cd affects"},
		{installBlock, "bin/tool register", "cd affects"},
		{installBlock, "rm -rf build", "cd affects"},
		{installBlock, "tar xf tool.tgz", "cd affects"},
		{installBlock, "/usr/local/bin/tool register >log", "cd affects"},
		{installBlock, "$PREFIX/bin/tool register", "export PREFIX named"},
		{installBlock, "/opt/tool/install.sh --again", "cd affects, export PREFIX affects"},
		{"set -e\nexport KUBECONFIG=/a\nkubectl get nodes", "helm list", "export KUBECONFIG affects"},
		{"cd /opt/tool && ./install.sh", "/usr/local/bin/tool register", "cd affects"},
	} {
		var got []string
		for _, change := range FindStateChanges(c.script) {
			switch {
			case change.Unused:
				got = append(got, change.Name+" unused")
			case change.IsNamedIn(c.later):
				got = append(got, change.Name+" named")
			case change.MayAffect(c.later):
				got = append(got, change.Name+" affects")
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%q, then %q: got %q, want %q", c.script, c.later, got, c.want)
		}
	}
}

func TestOutline(t *testing.T) {
	for script, want := range map[string]string{
		"/bin/rm -rf a": "rm", "export A=secret": "export", "A=secret curl b >c": "curl", "A=secret": "", "(a)": "", "$A": "", "(": "",
		"mkdir a && cd a && make": "mkdir cd", "set -e\ncd a\n. ./env": "set cd source", "A=secret; cd a": " cd", "make; (cd a)": "make",
	} {
		if got := strings.Join(Outline(script), " "); got != want {
			t.Errorf("%q: got %q, want %q", script, got, want)
		}
	}
}

// installBlock is the manual's example of commands that share a directory and a variable.
const installBlock = "set -e\ncd /opt/tool\nexport PREFIX=/usr/local\n./install.sh\n"
