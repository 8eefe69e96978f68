package consumer

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// ignitionScript runs the stages of Ignition's engine in a sandbox.
//
//go:embed ignition.sh
var ignitionScript string

// IgnitionValidate parses a config with Ignition's own validator. Warnings count as failures.
func IgnitionValidate(tb testing.TB, config []byte) {
	tb.Helper()
	res := command(config, built(tb, "tools", "ignition-validate"), "-")
	if res.err != nil || res.stdout+res.stderr != "" {
		res.fail(tb, "ignition-validate")
	}
}

// IgnitionApply runs the stages fetch and files of Ignition's own engine on an overlay of Debian 12. root is its
// upper folder and must exist. It gets exactly what the engine changed, with modes and owners: users in etc/passwd,
// unit presets in etc/systemd/system-preset and the report in etc/.ignition-result.json. A second call with the same
// root is a second try after a cut. There is no network, so a config that fetches something fails. So does every
// warning.
//
// Not run: the stages disks, mount and kargs.
func IgnitionApply(tb testing.TB, config []byte, root string) {
	tb.Helper()
	box := sandbox{
		Root:     root,
		Files:    map[string][]byte{"ignition.sh": []byte(ignitionScript), "config.ign": config},
		Programs: []string{built(tb, "tools", "ignition")},
	}
	res, _ := box.run(tb, "bash", shared+"/ignition.sh")
	if res.err != nil || hasWarning(res.stdout) {
		res.fail(tb, "ignition applies the config")
	}
}

// diskScript runs the engine $2 on the disk $1 itself, because an overlay would sync the disk at its end.
const diskScript = `mount -t tmpfs tmpfs /run && for stage in fetch files; do "$2" -platform file -stage $stage -root "$1" ` +
	`-log-to-stdout || exit; done`

// IgnitionOnDisk runs Ignition's engine on a disk that is empty, or that a power cut left. The config cannot have users,
// because a machine's own programs make them. The error has the engine's log.
func IgnitionOnDisk(tb testing.TB, config []byte, disk Disk) error {
	tb.Helper()
	file := filepath.Join(tempDir(tb, ""), "config.ign")
	writeFile(tb, file, config, 0o600)
	args := append(append([]string{}, unshareFlags...), "sh", "-c", diskScript, "disk", disk.Folder, built(tb, "tools", "ignition"))
	c := exec.Command(installed(tb, "unshare"), args...)
	c.Env = append(os.Environ(), "IGNITION_CONFIG_FILE="+file)
	if out, err := c.CombinedOutput(); err != nil || hasWarning(string(out)) {
		return fmt.Errorf("ignition writes the config: %v\n%s", err, out)
	}
	return nil
}

// hasWarning reports whether Ignition's log has a message above a notice. Each line is one message after its level.
func hasWarning(log string) bool {
	for line := range strings.Lines(log) {
		level, _, _ := strings.Cut(line, ":")
		switch strings.TrimSpace(level) {
		case "WARNING", "ERROR", "CRITICAL", "ALERT", "EMERGENCY":
			return true
		}
	}
	return false
}

// ButaneStrict compiles a Butane config with `butane --strict`, in which warnings are errors, and returns the Ignition config.
func ButaneStrict(tb testing.TB, butane []byte) []byte {
	tb.Helper()
	res := command(butane, built(tb, "tools", "butane"), "--strict")
	if res.err != nil || res.stderr != "" {
		res.fail(tb, "butane --strict")
	}
	return []byte(res.stdout)
}
