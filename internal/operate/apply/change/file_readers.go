package change

import (
	"slices"
	"strings"

	"muster/internal/spec"
)

// FileReader is an active unit that has read a file which changes. readers_of in templates/scripts/readers.sh finds it.
type FileReader struct{ Action, Unit, File string }

// isRestartedOrReloaded reports whether a job lets the unit read the file again. If not, the file waits for a reboot.
func (r FileReader) isRestartedOrReloaded() bool {
	return r.Action == "restart" || r.Action == "reload"
}

// isCryptsetupUnit reports whether the unit has opened an encrypted volume with the file. An open volume no longer needs it.
func (r FileReader) isCryptsetupUnit() bool { return strings.HasPrefix(r.Unit, "systemd-cryptsetup@") }

// changedFileReaders leaves out the units that the spec stops.
func (m *MachineDiff) changedFileReaders() (all []FileReader) {
	for line := range strings.Lines(m.Observed["readers"]) {
		words := strings.Fields(line)
		if len(words) != 3 {
			continue
		}
		r := FileReader{Action: words[0], Unit: words[1], File: words[2]}
		changes := slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Key == r.File && d.Effect == EffectFiles })
		isRemoved := m.ChangesKey(unitDir+r.Unit) && m.Desired[unitDir+r.Unit] == ""
		isOff := m.ChangesKey("unit:"+r.Unit) && slices.Contains([]string{"disabled", "masked"}, m.Desired["unit:"+r.Unit])
		if changes && !isRemoved && !isOff && !r.isCryptsetupUnit() && !spec.IsBootTimeFile(r.File) {
			all = append(all, r)
		}
	}
	return all
}

// UnitsToRestartOrReload returns the units that restart or reload because of their files, each once.
func (m *MachineDiff) UnitsToRestartOrReload() (renewed []FileReader) {
	for _, r := range m.changedFileReaders() {
		if r.isRestartedOrReloaded() && !slices.ContainsFunc(renewed, func(known FileReader) bool { return known.Unit == r.Unit }) {
			renewed = append(renewed, r)
		}
	}
	return renewed
}

// isReadAtBoot reports whether the change of one of the spec's files takes effect only when the machine restarts.
func (m *MachineDiff) isReadAtBoot(file string) bool {
	if file == "/etc/resolv.conf" || isGRUBSourceFile(file) {
		return false
	}
	return spec.IsBootTimeFile(file) || strings.HasPrefix(file, "/etc/modprobe.d/") ||
		slices.ContainsFunc(m.changedFileReaders(), func(r FileReader) bool { return r.File == file && !r.isRestartedOrReloaded() })
}

// isGRUBSourceFile reports whether a file is one from which a command makes GRUB's configuration. No reboot does that.
func isGRUBSourceFile(file string) bool {
	return strings.HasPrefix(file, "/etc/default/grub") || strings.HasPrefix(file, "/etc/grub.d/")
}
