//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// These cases are about machines whose network NetworkManager sets up.

const (
	networkManagerProfile = "./debian12-network-manager.yaml"
	coreOSProfile         = "./fcos-containerd.yaml"
)

var withNetworkManager = debianWith(build + "/network-manager/root")

var likeCoreOS = inFlatcarsShape(build+"/network-manager/ignition", whole{})

// cloud-init writes NetworkManager's files, as on Enterprise Linux 10, and firewalld trusts only the machines. The IPv6 addresses are
// static in one cluster, and come from a router in another. Pods and a service answer by both families, before and after a restart.
func TestNetworkManager_CloudInit(t *testing.T) {
	files := builtinProfile(t, "el9-containerd")["files"] // they keep NetworkManager away from the pod network
	staticAndAnnounced(t, debian, networkManagerProfile, map[string]any{
		"extends": "debian12-containerd", "name": "debian12-network-manager", "networkRenderer": "network-manager",
		"firewall": map[string]any{"manager": "firewalld"}, "files": files,
	})
}

// Ignition sets up machines with NetworkManager and Muster's own firewall from the documents of Fedora CoreOS. The IPv6 addresses are
// static in one cluster, and come from a router in another. Pods and a service answer by both families, before and after a restart.
func TestNetworkManager_Ignition(t *testing.T) {
	own := builtinProfile(t, "fcos-containerd")
	own["extends"] = flatcarProfile // which has the programs that were built, and their version
	remove(t, own, "kubernetes")
	staticAndAnnounced(t, flatcar, coreOSProfile, own)
}

func builtinProfile(t testing.TB, name string) map[string]any {
	t.Helper()
	text, err := os.ReadFile("../../profiles/" + name + ".yaml")
	must(t, err)
	return parse(t, string(text))
}

// staticAndAnnounced boots an example with another profile, once for each way in which machines get their IPv6 addresses.
func staticAndAnnounced(t *testing.T, example, file string, profile map[string]any) {
	t.Helper()
	with := func(t *testing.T, nodes string) *cluster {
		besideSpec(t, file, encode(t, profile))
		return dualStackCluster(t, example, "profile: "+file, nodes, ownFirewall)
	}
	t.Run("static", func(t *testing.T) {
		c := with(t, staticIPv6)
		c.staticDualStack()
		c.keepsStrangersOut()
		c.hasNetworkManager()
	})
	t.Run("announced", func(t *testing.T) {
		c := with(t, announcedIPv6)
		announce(t, network6)
		c.servesBothFamilies()
		c.keepsStrangersOut()
		c.hasNetworkManager()
	})
}

// hasNetworkManager checks that NetworkManager has set up each machine's card, and no interface of the pod network.
func (c *cluster) hasNetworkManager() {
	c.t.Helper()
	for _, m := range c.machines {
		m.writeJournal(c.t)
		journal, err := os.ReadFile(filepath.Join(m.kept, "journal.txt"))
		must(c.t, err)
		activated := 0
		for line := range strings.Lines(string(journal)) {
			switch {
			case !strings.Contains(line, "Activation: successful") || strings.Contains(line, "device (lo)"):
			case strings.Contains(line, "device (host0)"):
				activated++
			default:
				c.t.Errorf("%s: %s", m.name, line)
			}
		}
		if activated == 0 || strings.Contains(string(journal), " systemd-networkd[") {
			c.t.Errorf("NetworkManager has not set up the card of %s alone; see %s", m.name, m.kept)
		}
	}
}
