//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

const nextSystemTitle = "Upgrade the OS"

// The steps of docs/operate/nodes.md take a worker and two control planes from Debian 12 to 13 and containerd 2, one after the other.
// A service fails no request meanwhile, and the mixed cluster works after each machine.
func TestApply_NextSystem(t *testing.T) {
	a := newManaged(t, takesPods+"kubernetes: {virtualIP: "+virtualIP+"}", "cp2", "w1")
	a.site.lose("/debian13/", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, applyBuild+"/debian13/mirror/debian"+strings.TrimPrefix(r.URL.Path, "/debian13"))
	})
	docker := a.newDockerRepository(applyBuild + "/debian13/mirror")
	a.site.lose(dockerPath, docker.ServeHTTP)
	a.setVersion(newerVersion)
	a.gen()
	a.bootWithService("cp1", "cp2", "w1")
	a.healthy()
	p := nodesPage{a, read(t, "../../docs/operate/nodes.md")}
	setting := regexp.MustCompile("(?s)# " + nextSystemTitle + ".*?`(profile: [^`]+)`").FindStringSubmatch(p.text)
	if setting == nil {
		t.Fatal("docs/operate/nodes.md names no profile in " + nextSystemTitle)
	}
	settings := setting[1] + "\n" + docker.asDockerRepository()
	p.step(nextSystemTitle, 1, "")
	a.part("Worker", func() { p.movesToNextSystem("w1", "cp1", settings) })
	a.part("FirstControlPlane", func() { p.movesToNextSystem("cp1", "w1", settings) })
	a.part("LastControlPlane", func() { p.movesToNextSystem("cp2", "w1", settings) })
	a.part("WholeSpec", func() {
		a.editNodes(func(node map[string]any) {
			delete(node, "profile")
			delete(node, "packages")
		})
		a.change(settings)
		p.step(nextSystemTitle, 6, "")
		a.nightly(true)
		a.everywhere("cat /etc/debian_version", `^13\.`)
		a.says(a.ofAllNodes(runtimeVersionField), `^containerd://2\.\S+$`)
		a.runs(newerVersion)
	})
}

// movesToNextSystem asks for the service at the NodePort of a machine that stays.
func (p nodesPage) movesToNextSystem(name, staying, settings string) {
	p.web = "http://" + nodeAddress(staying) + ":30080/"
	p.watchService()
	spec := parse(p.t, trimmed(p.t, p.spec()))["spec"].(map[string]any)
	p.editNodes(func(node map[string]any) {
		if node["name"] == name {
			node["packages"] = spec["packages"] // a node's repositories replace the cluster's
			merge(node, parse(p.t, settings))
		}
	})
	p.step(nextSystemTitle, 2, name)
	p.step(nextSystemTitle, 3, name)
	p.lose(name)
	p.machine(name).system.layers = []string{p.site.trust, applyBuild + "/debian13/mirror/image", plain13Root}
	p.boot(name)
	p.step(nextSystemTitle, 4, name)
	p.ready(p.on()...)
	p.healthy()
	p.says(p.verdict(p.commands(nextSystemTitle, 5, name)[0][2:]...), "^note: cluster: not tested: IPv6.*\n$")
	p.judge()
}

func (a *managed) editNodes(edit func(node map[string]any)) {
	a.t.Helper()
	spec := parse(a.t, trimmed(a.t, a.spec()))
	for _, node := range spec["spec"].(map[string]any)["nodes"].([]any) {
		edit(node.(map[string]any))
	}
	a.writeSpec(encode(a.t, spec))
}
