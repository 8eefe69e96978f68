//go:build e2e

package e2e

import "testing"

// Without system.firewall, install.sh refuses ufw, nftables.service and iptables if their rules block the node, also with firewall: keep.
// Next to an open nftables.service and a ufw that allows the cluster, the machine becomes a cluster whose ports are closed to public
// addresses. The owner's rules stay.
func TestInstalled_Defaults(t *testing.T) {
	s := newInstalled(t, takesPods)
	s.add("cp1", ownerShape{layer: inUse.layer, sshPort: 22, files: withIfupdown.files})
	s.gen()
	const dropsForwarding = "table inet owner { chain forward { type filter hook forward priority 0; policy drop; }; }"
	for _, c := range []struct{ blocked, enable, disable string }{
		{"6443/tcp from a pod", "ufw logging off; ufw allow 22/tcp; ufw --force enable", "ufw disable"},
		{"53/udp from a pod",
			"cd /etc; cp nftables.conf open.conf; echo '" + dropsForwarding + "' >nftables.conf; systemctl enable nftables",
			"mv /etc/open.conf /etc/nftables.conf"},
		{"10250/tcp", "iptables -I INPUT -p tcp --dport 10250 -j REJECT", "iptables -D INPUT 1"},
	} {
		s.root("cp1", c.enable)
		s.says(s.install(1, "cp1", confirmed), "(?s)- "+c.blocked+".*nothing was changed: the firewall would block the cluster")
		s.root("cp1", c.disable)
	}
	s.root("cp1", "systemctl start nftables; ufw --force enable")
	s.part("Keep", func() {
		defer s.saveSpec()()
		s.change("system: {firewall: keep}")
		s.gen()
		s.says(s.install(1, "cp1", confirmed), "- 6443/tcp from a pod")
	})

	s.gen()
	const ownersRule = "INPUT -p tcp --dport 5432 -j DROP"
	s.root("cp1", "ufw allow 2379,6443,7443,10250/tcp; iptables -A "+ownersRule)
	s.lacks(s.install(0, "cp1", confirmed), "ufw|iptables|nftables")
	s.isCluster("cp1")
	s.root("cp1", "iptables -C "+ownersRule+"; ufw status | grep 'Status: active'; systemctl is-active nftables")
	s.says(s.root("cp1", "ip netns list | grep muster || echo none"), "^none$")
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
