//go:build e2e

package e2e

import "testing"

// Without system.firewall, install.sh refuses a machine with an active firewall. With an inactive ufw, the machine becomes a cluster
// whose ports are closed to public addresses, and the owner's rule for one port stays.
func TestInstalled_Defaults(t *testing.T) {
	s := newInstalled(t, takesPods)
	s.add("cp1", ownerShape{layer: inUse.layer, sshPort: 22, files: withIfupdown.files})
	s.gen()
	for _, c := range []struct{ name, enable, disable string }{
		{"ufw", "ufw logging off; ufw allow 22/tcp; ufw --force enable", "ufw disable"},
		{"nftables", "systemctl enable nftables", "systemctl disable nftables"},
		{"iptables", "ip6tables -A INPUT -j REJECT", "ip6tables -D INPUT -j REJECT"},
	} {
		s.root("cp1", c.enable)
		s.says(s.install(1, "cp1", confirmed), "nothing was changed: this machine has its own firewall, "+c.name)
		s.root("cp1", c.disable)
	}

	const ownersRule = "INPUT -p tcp --dport 5432 -j DROP"
	s.root("cp1", "iptables -A "+ownersRule)
	s.lacks(s.install(0, "cp1", confirmed), "ufw|iptables|nftables")
	s.isCluster("cp1")
	s.root("cp1", "iptables -C "+ownersRule+"; systemctl is-enabled ufw")
	o := s.newOutside()
	for port, public := range map[string]bool{"22": true, "6443": true, "2379": false, "10250": false} {
		for client, want := range map[string]bool{privateClient: true, publicClient: public} {
			connection, err := o.dial(client, "tcp", nodeAddress("cp1")+":"+port)
			if (err == nil) != want {
				t.Errorf("%s should reach port %s: %t, and got %v", client, port, want, err)
			}
			if err == nil {
				connection.Close()
			}
		}
	}
	s.agrees()
}
