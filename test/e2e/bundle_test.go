//go:build e2e

package e2e

import (
	"crypto/rand"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// Both boot configs are too large for their platform, and the URL is signed. The control plane takes its scripts from the
// rendezvous binary, and the worker from the rendezvous. The units that the scripts write run, also after a power cut.
func TestPrebuilt_ScriptsFromRendezvous(t *testing.T) {
	image := serveSites(t, prebuilt+"/mirror", prebuilt+"/layer", plainRoot)
	besideSpec(t, "corefile.yaml", read(t, "machines/prebuilt/corefile.yaml"))
	noise := func(size int) string {
		var text strings.Builder
		for text.Len() < size {
			text.WriteString(rand.Text() + `\n`)
		}
		return `files: [{path: /opt/noise, contents: "` + text.String() + `"}]`
	}
	c := clusterOf(t, strings.NewReplacer(
		strings.Repeat("0", 40), strings.TrimSpace(read(t, prebuilt+"/mirror/kubernetes/FINGERPRINT")),
		"  cni:", "  platform: vsphere\n  rendezvous: {delivery: url, url: \"http://"+webAddress+
			"/signed/rendezvous?a=b&signature=test\"}\n  cni:",
		"address: 10.77.0.130", "address: 10.77.0.130, "+noise(32000),
		"address: 10.77.0.128", "address: 10.77.0.128, "+noise(40000),
	).Replace(readSpec(t, "prebuilt.yaml")))
	c.system.layers = []string{image, prebuilt + "/mirror/image", plainRoot}
	c.system.kubectl = prebuilt + "/bin/kubectl"
	c.web = serve(t, t.TempDir())
	t.Cleanup(c.showConsoles)
	says := func(name, text string) {
		t.Helper()
		c.wait(soon, name+" says "+text, func() string { return c.machine(name).hasSaid(text) })
	}

	c.boot(two...)
	says("k8s-node1", "waiting for the rendezvous at 10.77.0.130:7443")
	says("k8s-master", "/signed/rendezvous: curl: (22)")
	c.web.lose("/signed/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("signature") != "test" {
			http.Error(w, "not signed", http.StatusForbidden)
			return
		}
		http.ServeFile(w, r, filepath.Join(c.dir, "out/rendezvous/rendezvous-amd64"))
	})
	c.ready(two...)

	unitsRun := func() {
		t.Helper()
		for name, units := range map[string]string{
			"k8s-master": "muster-firewall muster-rendezvous muster-backup.timer muster-renew-certificates.timer",
			"k8s-node1":  "muster-firewall",
		} {
			check := "test -s /var/lib/muster/units.written; nft list table inet muster; for u in " + units +
				"; do systemctl is-active $u; done"
			c.machine(name).inside(t, "bash", "-ec", check)
		}
	}
	unitsRun()
	c.restart((*machine).cut, two...)
	unitsRun()
}
