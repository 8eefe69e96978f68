package consumer

import (
	_ "embed"
	"strings"
	"testing"
)

// networkdScript starts systemd-networkd in a network of its own.
//
//go:embed networkd.sh
var networkdScript string

// Networkd lets systemd-networkd of Debian 12 (252) set up a card with files of /etc/systemd/network, by their names. It
// returns the card's addresses and its routes through other machines, one a line.
func Networkd(tb testing.TB, card string, files map[string][]byte) string {
	tb.Helper()
	box := sandbox{Files: map[string][]byte{"networkd.sh": []byte(networkdScript)}}
	for name, contents := range files {
		box.Files["network/"+name] = contents
	}
	res, _ := box.run(tb, "bash", shared+"/networkd.sh", card)
	if res.err != nil {
		res.fail(tb, "systemd-networkd")
	}
	return strings.ReplaceAll(res.stdout, " \n", "\n")
}
