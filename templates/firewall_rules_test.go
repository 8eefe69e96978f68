//go:build consumers

package templates

import (
	"path/filepath"
	"strings"
	"testing"
)

// keptRules name a port, an interface or a state, or are about outgoing packets.
const keptRules = `-A INPUT -p tcp -m state --state NEW -m tcp --dport 22 -j ACCEPT
-A INPUT -p tcp -m tcp --dport 111 -j REFUSE
-A INPUT -m conntrack --ctstate INVALID -j DROP
-A FORWARD -i guests0 -j DROP
-A OUTPUT -p tcp -m tcp --dport 3260 -j DROP
-A REFUSE -j DROP
`

// rulesPrelude loads the saved rules, as an image does at each boot. A closed port refuses at once if packets reach it.
const rulesPrelude = `set -e
ip link set lo up
if [[ $1 == ip6* ]]; then address=::1; else address=127.0.0.1; fi
reaches() { timeout "$1" bash -c ": </dev/tcp/$address/6443" 2>&1 | grep -q 'Connection refused'; }
"$1-restore" </etc/site/saved
`

func rulesMachine(t *testing.T, policy, last string) *machine {
	m := newMachine(t, []string{"prepare/firewall-rules"}, "")
	var err error
	m.programs, err = filepath.Abs(moreServices)
	must(t, err)
	m.write("etc/site/saved", "*filter\n:INPUT "+policy+" [0:0]\n:FORWARD "+policy+" [1:2]\n:OUTPUT ACCEPT [0:0]\n:REFUSE - [0:0]\n"+
		keptRules+last+"COMMIT\n", 0o640)
	return m
}

func (m *machine) bootWithRules(program, script string) string {
	m.t.Helper()
	out, err := m.run(nil, "/bin/bash", "-c", rulesPrelude+script, "boot", program, runner)
	if err != nil || strings.Contains(out, "FAILED") || strings.Contains(out, "this failed") {
		m.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func TestRulesOfTheImage(t *testing.T) {
	t.Parallel()
	const reject = " -j REJECT --reject-with icmp-host-prohibited\n"
	for name, c := range map[string]struct{ program, policy, last string }{
		"Oracle Cloud": {"iptables-nft", "ACCEPT", "-A INPUT" + reject + "-A FORWARD" + reject},
		"policies":     {"iptables-legacy", "DROP", "-A FORWARD -j REJECT\n"},
		"a chain":      {"ip6tables-nft", "DROP", `[3:4] -A INPUT -p tcp -m comment --comment "the \"rest\"" -j REFUSE` + "\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := rulesMachine(t, c.policy, c.last)
			const want = "-P INPUT ACCEPT\n-P FORWARD ACCEPT\n-P OUTPUT ACCEPT\n-N REFUSE\n" + keptRules
			out := m.bootWithRules(c.program, `if reaches 0.2; then exit 1; fi; bash "$2" prepare; reaches 60; "$1" -S`)
			wantTexts(t, out, "removed from "+c.program+" and /etc/site/saved: ")
			rebooted := m.bootWithRules(c.program, `reaches 60; "$1" -S`)
			if !strings.HasSuffix(out, want) || rebooted != want {
				t.Errorf("the rules are\n%s\nand after a reboot\n%s", out, rebooted)
			}
			// A command of the spec saves a rule of its own, and the phase runs again.
			m.bootWithRules(c.program, `"$1" -A INPUT -j DROP; "$1-save" >/etc/site/saved; bash "$2" prepare; "$1" -C INPUT -j DROP`)
		})
	}
}

func TestRulesThatAreNotSaved(t *testing.T) {
	t.Parallel()
	out := rulesMachine(t, "ACCEPT", "").bootWithRules("iptables-nft", `"$1" -A INPUT -j DROP; bash "$2" prepare; "$1" -C INPUT -j DROP`)
	wantTexts(t, out, "warning: ", "no saved file has them: -A INPUT -j DROP")
	out = rulesMachine(t, "ACCEPT", "").bootWithRules("iptables-nft", `"$1" -P FORWARD DROP; bash "$2" prepare`)
	if strings.Contains(out, "warning") {
		t.Errorf("Docker's policy is named:\n%s", out)
	}
}
