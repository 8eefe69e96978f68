package consumer

import (
	_ "embed"
	"testing"
)

//go:embed link.sh
var linkScript string

// LinkState lets Debian 13's systemd-networkd or NetworkManager configure the NIC eth0, with files by their paths. A
// router on that link advertises fd00:1::/64. Once the NIC has an IPv4 address, the script runs. The result has the NIC's
// global addresses and its routes, as ip prints them.
func LinkState(tb testing.TB, daemon string, files map[string]string, script string) string {
	tb.Helper()
	box := sandbox{Release: Debian13, Files: map[string][]byte{"link.sh": []byte(linkScript), "script": []byte(script)}}
	for path, contents := range files {
		box.Files["root/"+path] = []byte(contents)
	}
	res, _ := box.run(tb, "bash", shared+"/link.sh", daemon)
	if res.err != nil {
		res.fail(tb, daemon)
	}
	return res.stdout
}
