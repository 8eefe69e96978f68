//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// ownersMachine is a control plane with a public NIC, and a private one towards a worker. The variable units lists the
// active services, and enabled those that start at the next boot.
const ownersMachine = `set -eo pipefail
ip link set lo up
for nic in eth0 eth1; do ip link add $nic up type veth peer name $nic-switch; ip link set $nic-switch up; done
ip address add 203.0.113.11/24 dev eth0; ip route add default via 203.0.113.1
ip address add 10.0.0.11/24 dev eth1; ip address add fd00::11/64 dev eth1 nodad
ADDRESSES=(10.0.0.11) POD_ADDRESSES=(10.244.0.2) POD_NIC=cni0 CNI_FORWARD_OPTION=--append
KNOWN_FIREWALLS=(ufw.service nftables.service firewalld.service)
NEEDED_TRAFFIC=("10.0.0.11 10.0.0.11 10250/tcp" "10.244.0.2 10.244.0.3 53/udp" "10.244.0.2 10.0.0.11 6443/tcp"
  "10.0.0.21 10.0.0.11 7443/tcp" "10.0.0.21 10.0.0.11 8472/udp" "10.0.0.11 10.0.0.21 10250/tcp")
refuse() { echo "refused: $*" && exit 1; }
systemctl() {
  case $1 in
  is-active) [[ $units == *"$3"* ]] ;;
  is-enabled) [[ $enabled == *"$2"* ]] && echo enabled ;;
  show) echo 'ExecStart={ path=/usr/sbin/nft ; argv[]=/usr/sbin/nft -f /etc/nftables.conf ; ignore_errors=no }' ;;
  esac
}
ufw() { if [[ $units == *ufw* ]]; then echo Status: active; fi; }
replacing() { FIREWALL_MANAGER=nftables FIREWALL_SERVICES=("${KNOWN_FIREWALLS[@]}") REMOVES_RULES=true; }
dual_stack() { ADDRESSES+=(fd00::11) NEEDED_TRAFFIC+=("fd00::21 fd00::11 8472/udp"); }
# table HOOK POLICY RULES [NAME]
table() { nft "table ${4:-inet owner} { chain $1 { type filter hook $1 priority 0; policy $2; $3; }; }"; }
usual='iif lo accept; ct state established,related accept'
firewalld_runs() {
  echo IPv6_rpfilter=no >/etc/firewalld/firewalld.conf
  mkdir -p /run/dbus; dbus-daemon --config-file /etc/bus.conf --fork
  firewalld --nofork --log-target console &
  for try in {1..40}; do sleep 2; firewall-cmd -q --add-port=99/tcp && break; done
  firewall-cmd -q --query-port=99/tcp
  units=firewalld.service
}
state() { nft -s list ruleset 2>/dev/null; iptables-legacy -S; ip netns list; ip -o link show | cut -d: -f2; }
`

func TestInstallJudgesTheLoadedRules(t *testing.T) {
	t.Parallel()
	const (
		everything = "10250/tcp 6443/tcp 7443/tcp 8472/udp 10250/tcp"
		incoming   = "6443/tcp 7443/tcp 8472/udp"
		ufwRules   = `units=ufw.service; iptables-nft -N ufw-reject-input; iptables-nft -A ufw-reject-input -j REJECT
iptables-nft -A INPUT -j ufw-reject-input; iptables-nft -P INPUT DROP; `
	)
	code, err := InstallScriptCode()
	must(t, err)
	_, functions, _ := strings.Cut(string(code), "} # The file is intact.\n")
	for name, c := range map[string]struct{ rules, blocked string }{
		"no rules":                 {":", ""},
		"an open nftables.service": {`units=nftables.service; table input accept counter; table forward accept counter`, ""},
		"a policy of nftables":     {`table input drop "$usual"`, incoming},
		"a reset of nftables":      {`table input accept "tcp dport 7443 reject with tcp reset"`, "7443/tcp"},
		"the cluster's ports": {
			`table input drop "$usual; tcp dport 6443 accept; ip saddr 10.0.0.21 th dport { 7443, 8472 } accept"`, ""},
		"a trusted NIC":            {`table input drop "$usual; iif eth1 accept; iifname cni0 accept; iif eth0-switch drop"`, ""},
		"the wrong NIC":            {`table input drop "$usual; iif eth0 accept; iifname cni0 accept"`, "7443/tcp 8472/udp"},
		"no forwarding":            {`table forward drop "$usual"`, "53/udp"},
		"no outgoing connections":  {`table output drop "oif lo accept; ct state established,related accept"`, "10250/tcp"},
		"a native table ip filter": {`table input drop "$usual" "ip filter"`, incoming},
		"Muster's earlier table":   {`table input drop counter "inet muster"`, ""},
		"rules of the next boot": {`enabled=nftables.service
echo 'flush ruleset; table inet f { chain i { type filter hook input priority 0; udp dport 8472 drop; }; }' >/etc/nftables.conf`,
			"8472/udp"},

		"a policy of iptables-legacy": {"iptables-legacy -P INPUT DROP", everything},
		"a rule of iptables-nft":      {"iptables-nft -A INPUT -p udp -m multiport --dports 8000:9000 -j REJECT", "8472/udp"},
		"Docker and fail2ban": {`for program in iptables-nft iptables-legacy; do
  $program -P FORWARD DROP; $program -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
  $program -N f2b; $program -A INPUT -j f2b; $program -A f2b -s 198.51.100.9 -j REJECT
  $program -A INPUT -p tcp --dport 22 -m recent --update --seconds 30 --hitcount 6 -j DROP
done`, ""},
		"a last rule in FORWARD":    {"iptables-nft -A FORWARD -j REJECT", "53/udp"},
		"a CNI plugin that inserts": {"iptables-nft -A FORWARD -j REJECT; CNI_FORWARD_OPTION=--insert", ""},
		"IPv6 without dual-stack":   {"ip6tables-nft -P INPUT DROP", ""},
		"IPv6 with dual-stack":      {"dual_stack; ip6tables-nft -P INPUT DROP", "8472/udp"},
		"open IPv6":                 {"dual_stack; ip6tables-nft -P INPUT DROP; ip6tables-nft -A INPUT -s fd00::/64 -j ACCEPT", ""},

		"firewalld": {"firewalld_runs", "53/udp " + incoming},
		"firewalld that trusts the cluster": {
			"firewalld_runs; firewall-cmd -q --zone=trusted --add-source=10.0.0.0/24 --add-source=10.244.0.0/16", ""},
		"firewalld that Muster configures": {"firewalld_runs; FIREWALL_MANAGER=firewalld", ""},

		"ufw":                           {ufwRules + ":", everything},
		"a replaced ufw":                {ufwRules + "replacing", ""},
		"a rule next to a replaced ufw": {ufwRules + "replacing; iptables-nft -A INPUT -i eth1 -p udp -j DROP", "8472/udp"},
		"a replaced nftables.service":   {`replacing; units=nftables.service; table input drop counter`, ""},
		"a table without that service":  {`replacing; table input drop "$usual"`, incoming},
		"a saved rule": {
			"replacing; iptables-nft -P INPUT DROP; iptables-nft -A INPUT -j REJECT; iptables-nft-save >/etc/rules.v4", ""},
		"a rule that is not saved": {"replacing; iptables-nft -A INPUT -j REJECT", everything},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, []string{"prepare/firewall-rules"}, "")
			programs, err := filepath.Abs(moreServices)
			must(t, err)
			m.programs = programs
			must(t, os.Remove(m.path("usr/local/sbin/firewall-cmd"))) // the stand-in
			m.write("etc/bus.conf", `<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`, 0o644)
			m.write("check.sh", functions+ownersMachine+c.rules+`
before=$(state)
trap '[[ $(state) == "$before" ]] && echo unchanged' EXIT
check_firewall
echo accepted`, 0o644)
			out, err := m.run(nil, "/bin/bash", "/check.sh")
			var blocked []string
			for _, match := range regexp.MustCompile(`(?m)^  - (\S+) from`).FindAllStringSubmatch(out, -1) {
				blocked = append(blocked, match[1])
			}
			if strings.Join(blocked, " ") != c.blocked || (err == nil) != (c.blocked == "") || !strings.HasSuffix(out, "unchanged\n") {
				t.Errorf("want the blocked ports %q, and got %v:\n%s", c.blocked, err, out)
			}
		})
	}
}
