package shell

import (
	"fmt"
	"testing"
)

// TestCalls: each text may run systemctl with these arguments.
func TestCalls(t *testing.T) {
	for text, want := range map[string]string{
		`sudo -u root /bin/systemctl --now disable a`:          "[[disable a]]",
		`A=x timeout -k 5 30s systemctl stop "a" 'b' c$d`:      "[[stop a b c]]",
		`sh -c "sleep 5; systemctl reboot" &`:                  "[[reboot]]",
		`su - admin -c 'exec systemctl --force reboot'`:        "[[reboot]]",
		`if a; then systemctl reboot; else systemctl halt; fi`: "[[reboot] [halt]]",
		`f() { systemctl halt; }; a $(systemctl show b)`:       "[[halt] [show b]]",
		`command -v systemctl && echo systemctl halt`:          "[]",
		`echo "systemctl halt"; # systemctl halt`:              "[]",
		"cat >/etc/a <<'EOF'\nsystemctl halt\nEOF":             "[]",
		`systemctl halt; echo it's done`:                       "[]",
		`sudo "a b" && "c d"`:                                  "[]",
		`sh -c "a\ b" && sh -c '"a b"'`:                        "[]",
		`a\ b`:                                                 "[]",
	} {
		if got := fmt.Sprint(FindCalls(text, "systemctl")); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}
