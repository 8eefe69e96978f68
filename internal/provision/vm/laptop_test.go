//go:build linux

package vm

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"muster/internal/decode"
	"muster/test/support/qemutest"
)

func setFreeSpace(t *testing.T, bytes int64) {
	freeSpace = func(string) (int64, bool) { return bytes, true }
	t.Cleanup(func() { freeSpace = availableBytes })
}

func TestLittleSpace(t *testing.T) {
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	setFreeSpace(t, 28<<20)
	says(t, d.up(w), "error: the disk with .* has 28 MiB free.*gen prune")
	says(t, d.fetched, "^0$")
	d.leavesNothing()
	setFreeSpace(t, 1<<30)
	says(t, d.mustUp(w), "warning: the disk with .* has 1 GiB free, and the machines may need 4 GiB")
}

func TestPausedMachine(t *testing.T) {
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	pause := func() { must(t, os.WriteFile(d.machinePath("cp", qemutest.Paused), nil, 0o600)) }
	staysOn := func(patience time.Duration) {
		_, _, err := d.Down(t.Context(), DownOptions{Timeout: patience})
		says(t, err, "cp is paused.*gen down -timeout 0 cp cuts the power")
		says(t, d.Paused("cp"), "is full")
	}
	d.mustUp(w)
	pause()
	setFreeSpace(t, 0)
	says(t, d.up(w), "error: cp is paused.*free up space")
	says(t, fmt.Sprint(d.sshArguments("root@cp", nil)), "cp is paused")
	staysOn(time.Hour)

	setFreeSpace(t, 1<<30)
	says(t, d.mustUp(w), "cp was paused by a full disk, and has resumed")
	must(t, d.Paused("cp"))
	pause()
	says(t, d.down(DownOptions{Timeout: time.Minute}), "has resumed\n$")
	says(t, d.read("cp", consoleLog), "Power down")

	qemutest.QEMU{Deaf: true}.Install(t) // as if the disk ran full again
	d.mustUp(w)
	pause()
	staysOn(time.Millisecond)
	d.down(DownOptions{})
	says(t, d.Started("cp").IsZero(), "true")
}

func setProxy(t *testing.T, variables string) {
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"} {
		t.Setenv(name, "")
		t.Setenv(strings.ToLower(name), "")
	}
	for variable := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestProxyOfHost(t *testing.T) {
	const leased = "{name: w1, role: worker}"
	for _, c := range []struct{ variables, lines, node, want string }{
		{"NO_PROXY=.test", static, w1, `^\|\|\[\]\|no proxy`},
		{"https_proxy=p.test:3128 no_proxy=.test,,<local>", static, w1, `^\|http://p.test:3128\|\[.test\].*"<local>" of NO_PROXY`},
		{"HTTP_PROXY=http://p.test HTTPS_PROXY=http://p.test", "", leased, `\[192.0.2.0/24\]\|the proxy p.test:80\|map\[\]`},
		{"HTTPS_PROXY=socks5://u:test-password@[::1]", static, w1, `password@192.0.0.254:1080\|\[\]\|the proxy \[::1\]:1080\|map\[192`},
		{"HTTPS_PROXY=http://u:test#password@p.test", static, w1, `^\|\|[^#]*HTTPS_PROXY: use a URL such as[^#]*$`},
		{"HTTPS_PROXY=https://localhost:3128", static, w1, `^\|\|.*for a proxy on this computer`},
		{"HTTPS_PROXY=[2001:db8::1]:3128", static, w1, `^\|http://192.0.0.254:3128`},
		{"HTTPS_PROXY=p.test NO_PROXY=*", static, w1, `^\|\|\[\]\|no proxy`},
		{"HTTPS_PROXY=p.test", `worker: {system: {proxy: {https: "http://own.test"}}}`, w1, `^\|\|\[\]\|no proxy`},
	} {
		setProxy(t, c.variables)
		cluster := wish(t, c.lines, cp, c.node).cluster
		p := HostProxy(cluster)
		AddProxyToSpec(cluster, nil, p)
		got := cluster.Targets()[0].System.Proxy
		says(t, fmt.Sprintf("%s|%s|%s|%s|%v|%s", got.HTTP.V, got.HTTPS.V, decode.Strings(got.No), p, p.Relays, p.warnings), c.want)
	}
}

func TestProxyLeadsToNoRealMachine(t *testing.T) {
	setProxy(t, "HTTP_PROXY=p.test")
	cluster := wish(t, static, cp).cluster
	says(t, HostProxy(cluster, netip.MustParseAddr("192.0.2.99")).No, "192.0.2.99")
}

func TestMachineKeepsItsProxy(t *testing.T) {
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	port, _ := listen(t, 0)
	setProxy(t, fmt.Sprint("HTTPS_PROXY=127.0.0.1:", port))
	says(t, d.mustUp(w, func(s *UpOptions) { s.Proxy = HostProxy(w.cluster) }), "new machines use the proxy 127.0.0.1")
	says(t, d.mustUp(w), "cp got the proxy 127.0.0.1.* would now get no proxy")
	m, err := d.readMachine("cp")
	must(t, err)
	config, err := d.buildNetworkConfig(w, []*Machine{&m})
	must(t, err)
	says(t, config.Relays, fmt.Sprintf(`^map\[192.0.0.254:%d:127.0.0.1:%[1]d\]$`, port))

	for lines, want := range map[string]string{
		"": fmt.Sprintf("^.http://192.0.0.254:%d http://new.test.$", port),
		`system: {proxy: {https: "http://own.test"}}`: "^.http://own.test http://own.test.$",
	} {
		cluster := wish(t, lines, cp, w1).cluster
		AddProxyToSpec(cluster, []Machine{m}, Proxy{HTTPS: "http://new.test"})
		nodes := cluster.Targets()
		says(t, []string{nodes[0].System.Proxy.HTTPS.V, nodes[1].System.Proxy.HTTPS.V}, want)
	}
}

func TestKubectlBySSH(t *testing.T) {
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"
	const user = "users: [{name: ops, sshAuthorizedKeys: [" + key + "]"
	for lines, want := range map[string]string{
		user + "}]":                   "^ \n",
		user + ", kubeconfig: true}]": "^cp kubectl\n",
		user + ", kubeconfig: true}]\nprofile: flatcar-containerd": "^cp /opt/bin/kubectl\n",
	} {
		says(t, fmt.Sprintln(wish(t, lines, w1, cp).FindKubectlNode()), want)
	}
}

func TestSpecOfOtherArchitecture(t *testing.T) {
	must(t, os.Remove(guests.Install(t)+"/qemu-system-x86_64"))
	said := newDesk(t).up(wish(t, static, cp), func(s *UpOptions) { s.Host.Architecture = "arm64" })
	says(t, said, "error: the spec is for amd64, and this computer is arm64: set architecture: arm64")
}
