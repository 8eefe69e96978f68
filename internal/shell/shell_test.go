package shell

import (
	"fmt"
	"strings"
	"testing"
)

// TestCalls: each text may run these programs.
func TestCalls(t *testing.T) {
	for text, want := range map[string]string{
		`sudo -u root /sbin/reboot -f`:                           "reboot[-f]",
		`DEBIAN_FRONTEND=x timeout -k 5 30s apt-get install a`:   "apt-get[install a]",
		`sh -c "sleep 5; reboot" &`:                              "sleep[5] reboot[]",
		`bash -ec 'exec systemctl --force reboot'`:               "systemctl[--force reboot]",
		`update-grub && reboot`:                                  "update-grub[] reboot[]",
		`[ -e /x ] && reboot`:                                    "[[-e /x ]] reboot[]",
		`[[ -e /x ]] && reboot`:                                  "reboot[]",
		`command -v dnf && dnf -y upgrade`:                       "command[-v dnf] dnf[-y upgrade]",
		`systemctl is-active -q a && reboot`:                     "systemctl[is-active -q a] reboot[]",
		`apt-get update || true`:                                 "apt-get[update] true[]",
		`if grep -q a /b; then reboot; else halt; fi`:            "grep[-q a /b] reboot[] halt[]",
		`for i in 1 2; do a $i; done`:                            "a[]",
		`while ! a; do sleep 1; done; b`:                         "a[] sleep[1] b[]",
		`f() { reboot; }; f`:                                     "reboot[] f[]",
		`echo "reboot now"; # reboot`:                            "echo[reboot now]",
		`\reboot`:                                                "reboot[]",
		`a $(b "c d")`:                                           "a[] b[c d]",
		`eval "a; b"`:                                            "a[] b[]",
		"cat >/etc/a <<'EOF'\nreboot\nEOF":                       "cat[]",
		`systemd-run --on-active=60 --unit later systemctl halt`: "systemctl[halt]",
		`su - admin -c 'kubectl get pods'`:                       "kubectl[get pods]",
		`reboot; echo it's done`:                                 "",
		`if [ -e /x ]; then`:                                     "",
	} {
		var got []string
		for _, call := range Calls(text) {
			got = append(got, fmt.Sprintf("%s[%s]", call.Name, strings.TrimSpace(strings.Join(call.Args, " "))))
		}
		if all := strings.Join(got, " "); all != want {
			t.Errorf("%s\n got %s\nwant %s", text, all, want)
		}
	}
}
