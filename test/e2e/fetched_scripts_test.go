//go:build e2e

package e2e

import (
	"crypto/rand"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// The boot configs of a control plane with Ignition and a worker with cloud-init are too large for EC2. Their scripts are first missing on
// the server, then wrong, then right. The machines lose power meanwhile, and later start without the server.
func TestFlatcar_FetchedScripts(t *testing.T) {
	example := readSpec(t, flatcar)
	var noise strings.Builder
	for noise.Len() < 8000 {
		noise.WriteString(rand.Text())
	}
	const network = "network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}"
	c := clusterOf(t, strings.NewReplacer(
		"  "+network+"\n", "",
		"aliases: [master]", network,
		"  cni:", "  platform: ec2\n  rendezvous: {delivery: url, url: \"http://"+webAddress+"/uploaded/rendezvous-amd64\"}\n  cni:",
		"aliases: [node1]", "profile: debian12-containerd, packages: {preinstalled: true}, files: [{path: /opt/noise, contents: x"+
			noise.String()+"}]",
		"    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}\n", "").Replace(example))
	names := []string{"k8s-master", "k8s-node1"}
	scripts := map[string]string{"k8s-master": "/opt/muster/muster.sh", "k8s-node1": "/usr/local/lib/muster/muster.sh"}
	says := func(why string) {
		t.Helper()
		for name, script := range scripts {
			url := "http://" + webAddress + "/uploaded/" + digest(t, filepath.Join(c.dir, "out/nodes", name, "files", script))
			m := c.machine(name)
			c.wait(soon, name+" names the file", func() string { return m.hasSaid(script + " from " + url + ": " + why) })
			if m.has(script) {
				t.Fatalf("%s has a script although the server does not", name)
			}
		}
	}

	serveDHCP(t, "10.77.0.128") // as on EC2, where user-data cannot set up the network
	c.boot(names...)
	says("curl: (22)")
	c.web.lose("/uploaded/", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>Please log in</html>") })
	says("wrong digest")
	for _, name := range names {
		c.machine(name).cut(t)
	}
	c.web.lose("/uploaded/", http.StripPrefix("/uploaded/", http.FileServer(http.Dir(filepath.Join(c.dir, "out/rendezvous")))).ServeHTTP)
	c.boot(names...)
	c.ready(names...)

	var asked atomic.Int32
	c.web.lose("/uploaded/", func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		http.NotFound(w, r)
	})
	c.restart((*machine).cut, names...)
	c.ready(names...)
	if n := asked.Load(); n > 0 {
		t.Errorf("machines that are set up asked the server %d times", n)
	}
}
