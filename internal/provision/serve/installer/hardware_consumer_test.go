//go:build consumers

package installer

import (
	"runtime"
	"strings"
	"testing"

	"muster/test/support/tinyimage"
)

func TestNICWithoutItsFirmware(t *testing.T) {
	const loopback = "00:00:00:00:00:00"
	for _, c := range []struct{ mac, log, want string }{
		{loopback, "bnx2 0000:01:00.0: firmware: failed to load bnx2/mips.fw (-2)", "*cannot be started (no file); *bnx2/mips.fw: boot *"},
		{loopback, "", "*cannot be started (no file): boot *"},
		{"absent", "qede 0000:01:00.0: Direct firmware load for qed/init.bin failed with error -2", "*no working driver*qed/init.bin: *"},
	} {
		got := inScript(t, "mac="+c.mac+`
dmesg() { printf '[ 4.2] %s\n' '`+c.log+`' 'platform regulatory.0: firmware: failed to load regulatory.db (-2)'; }
ip() { echo 'no file' >&2; return 2; }
udhcpc() { echo 'asks DHCP'; exit 0; }
sleep() { exit 0; }
connect`)
		if !matches(got, c.want) {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

// glibc's loader is what refuses a processor, and it says which levels this one has.
func TestLevelsAreThoseOfGlibc(t *testing.T) {
	r := must(ParseReport([]byte(inScript(t, "BLOCK=$WORK; report 2>/dev/null") + "\n")))
	if (len(r.cpuFlags) > 0) != (runtime.GOARCH == "amd64") {
		t.Fatalf("the flags of %s are %q", runtime.GOARCH, r.cpuFlags)
	}
	help := tinyimage.Run(t, "ld.so", "--help")
	for level := range cpuFlagsByLevel {
		if refusal := r.CheckProcessor(level); (refusal != nil) != strings.Contains(help, level+"\n") {
			t.Errorf("%s: got %v, and glibc says:\n%s", level, refusal, help)
		}
	}
}
