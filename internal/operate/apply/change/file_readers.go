package change

import (
	"slices"
	"strings"

	"muster/internal/spec"
)

// FileReader is an active systemd unit that has read a file that this run changes. readers_of in
// templates/scripts/readers.sh finds these units.
type FileReader struct{ Action, Unit, File string }

// isRestartedOrReloaded reports whether a job restarts or reloads the unit. If not, the changed file takes effect at
// the next reboot.
func (r FileReader) isRestartedOrReloaded() bool {
	return r.Action == "restart" || r.Action == "reload"
}

// isCryptsetupUnit reports whether the unit has used the file to unlock an encrypted volume. An unlocked volume no
// longer needs the file.
func (r FileReader) isCryptsetupUnit() bool { return strings.HasPrefix(r.Unit, "systemd-cryptsetup@") }

// changedFileReaders returns the active units that have read a changed file. It omits the units that the spec stops.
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

// UnitsToRestartOrReload returns the units that restart or reload because one of their files changes. Each unit
// appears once.
func (m *MachineDiff) UnitsToRestartOrReload() (renewed []FileReader) {
	for _, r := range m.changedFileReaders() {
		if r.isRestartedOrReloaded() && !slices.ContainsFunc(renewed, func(known FileReader) bool { return known.Unit == r.Unit }) {
			renewed = append(renewed, r)
		}
	}
	return renewed
}

// isReadAtBoot reports whether a change of one of the spec's files takes effect only after a reboot.
func (m *MachineDiff) isReadAtBoot(file string) bool {
	if file == "/etc/resolv.conf" || isGRUBSourceFile(file) {
		return false
	}
	return spec.IsBootTimeFile(file) || strings.HasPrefix(file, "/etc/modprobe.d/") ||
		slices.ContainsFunc(m.changedFileReaders(), func(r FileReader) bool { return r.File == file && !r.isRestartedOrReloaded() })
}

// isGRUBSourceFile reports whether GRUB's configuration is generated from a file. A reboot does not regenerate the
// configuration.
func isGRUBSourceFile(file string) bool {
	return strings.HasPrefix(file, "/etc/default/grub") || strings.HasPrefix(file, "/etc/grub.d/")
}
