//go:build consumers

package templates

import "testing"

// The undo removes a table that the machine did not have, although the unit's file is gone by then.
func TestJobAddsTheFirewallTable(t *testing.T) {
	systemJob{
		steps: "apply_firewall-table", file: "/etc/muster/firewall.nft", text: "table inet muster {}\n",
		conf: `systemctl() {
  if [[ $* == "reload-or-restart muster-firewall.service" ]]; then nft -f /etc/muster/firewall.nft; fi
  command systemctl "$@"
}`,
		setUp: func(m *machine) {
			m.serve(service{unit: "unused.service", client: "nft", config: "etc/muster/node.conf", command: "true", programs: moreServices})
			m.unit("muster-firewall.service", "")
		},
		look: "nft list tables; systemctl is-enabled muster-firewall.service; systemctl is-active muster-firewall.service; echo $?",
		want: "^table inet muster\nenabled\n0\n$",
	}.check(t)
}

// The undo also removes a table that the machine had lost, although its file stays.
func TestJobRestoresALostFirewallTable(t *testing.T) {
	systemJob{
		steps: "apply_firewall-table",
		conf: `table_was_lost=true
systemctl() {
  if [[ $* == "reload-or-restart muster-firewall.service" ]]; then nft -f /etc/muster/firewall.nft; fi
  command systemctl "$@"
}`,
		setUp: func(m *machine) {
			m.serve(service{unit: "unused.service", client: "nft", config: "etc/muster/node.conf", command: "true", programs: moreServices})
			m.unit("muster-firewall.service", "")
			m.write("etc/muster/firewall.nft", "table inet muster {}\n", 0o644)
		},
		look: "nft list tables", want: "^table inet muster\n$",
	}.check(t)
}
