//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// runbookBlocks returns the shell blocks of a page, which has to have that many.
func runbookBlocks(t testing.TB, page string, count int) (blocks []string) {
	t.Helper()
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(read(t, "../../docs/"+page), -1) {
		blocks = append(blocks, "set -o pipefail; export KUBECONFIG=/etc/kubernetes/admin.conf\n"+match[1])
	}
	if len(blocks) != count {
		t.Fatalf("%s has %d shell blocks, want %d", page, len(blocks), count)
	}
	return blocks
}

func (a *managed) rotatesEncryptionKey() {
	blocks := runbookBlocks(a.t, "operate/rotate-encryption-key.md", 6)
	create, add, restart, promote, rewrite, drop := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5]
	onPlanes := func(edit string) {
		for _, name := range a.planes() {
			a.root(name, edit+restart)
		}
	}
	a.query("create", "secret", "generic", "rekeyed", "--from-literal=word=only-for-tests")
	a.root("cp1", create)
	for _, name := range a.planes()[1:] {
		run(a.t, "cp", "-p", a.machine("cp1").path("root/new-key"), a.machine(name).path("root/new-key"))
	}
	onPlanes(add)
	onPlanes(promote)
	a.root("cp1", rewrite)
	onPlanes(drop)
	a.says(a.root("cp1", "grep -o 'name: [^,]*' /etc/kubernetes/pki/muster-encryption.yaml"), `^name: key-\d+$`)
	a.query("get", "secrets", "-A")
	a.says(a.query("get", "secret", "rekeyed", "-o", "go-template={{.data.word | base64decode}}"), "only-for-tests")
	a.healthy()
	a.command(0, "backup", "backups/")
	a.installsNoAddon()
}

// changesDNSAndGateway tells the DNS servers apart by their answers: each one answers with its own IP address.
func (a *managed) changesDNSAndGateway() {
	const server, router = "10.77.0.53", "10.77.0.254"
	blocks := runbookBlocks(a.t, "configure/host-network.md", 3)
	ours := strings.NewReplacer("192.168.31.2'", gateway+"'", "192.168.31.53", server, "192.168.31.254", router)
	for _, address := range []string{server, router} {
		run(a.t, "ip", "address", "replace", address+"/24", "dev", bridge)
	}
	serveNames(a.t, server)
	works := func() {
		a.healthy()
		a.everywhere("ip route show default", "^default via "+router+" .*$")
		a.await(soon, server, "exec", "deployment/web", "--", "busybox", "nslookup", "-type=a", "example.com.")
	}
	a.editNodes(func(node map[string]any) { merge(node["network"], parse(a.t, "gateway: "+router)) })
	a.editNodes(func(node map[string]any) { node["network"].(map[string]any)["nameservers"] = []any{server} })
	for _, name := range a.on() {
		a.root(name, ours.Replace(blocks[0]))
		a.restart((*machine).stop, name)
		a.healthy()
		a.says(a.root(name, blocks[1]), server)
	}
	a.root("cp1", blocks[2])
	works()
	a.apply(0, "-yes", "-keep", "network")
	a.nightly(true)
}
