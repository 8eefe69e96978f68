package change

import (
	"slices"
	"strings"

	"muster/internal/spec"
)

// Reader is an active unit that has read a file which changes. readers_of in templates/scripts/readers.sh finds it.
type Reader struct{ Way, Unit, File string }

// isRenewed reports whether a job lets the unit read the file again. If not, the file waits for a reboot.
func (r Reader) isRenewed() bool { return r.Way == "restart" || r.Way == "reload" }

// hasUsedKey reports whether the unit has opened an encrypted volume with the file. An open volume no longer needs it.
func (r Reader) hasUsedKey() bool { return strings.HasPrefix(r.Unit, "systemd-cryptsetup@") }

// readers leaves out the units that the spec stops.
func (m *Machine) readers() (all []Reader) {
	for line := range strings.Lines(m.Observed["readers"]) {
		words := strings.Fields(line)
		if len(words) != 3 {
			continue
		}
		r := Reader{Way: words[0], Unit: words[1], File: words[2]}
		changes := slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Key == r.File && d.Effect == Files })
		isRemoved := m.Changes(units+r.Unit) && m.Desired[units+r.Unit] == ""
		isOff := m.Changes("unit:"+r.Unit) && slices.Contains([]string{"disabled", "masked"}, m.Desired["unit:"+r.Unit])
		if changes && !isRemoved && !isOff && !r.hasUsedKey() && !spec.IsBootTimeFile(r.File) {
			all = append(all, r)
		}
	}
	return all
}

// RenewedReaders returns the units that restart or reload because of their files, each once.
func (m *Machine) RenewedReaders() (renewed []Reader) {
	for _, r := range m.readers() {
		if r.isRenewed() && !slices.ContainsFunc(renewed, func(known Reader) bool { return known.Unit == r.Unit }) {
			renewed = append(renewed, r)
		}
	}
	return renewed
}

// isReadAtBoot reports whether the change of one of the spec's files takes effect only when the machine restarts.
func (m *Machine) isReadAtBoot(file string) bool {
	if file == "/etc/resolv.conf" || isOfGRUB(file) {
		return false
	}
	return spec.IsBootTimeFile(file) || strings.HasPrefix(file, "/etc/modprobe.d/") ||
		slices.ContainsFunc(m.readers(), func(r Reader) bool { return r.File == file && !r.isRenewed() })
}

// isOfGRUB reports whether a file is one from which a command makes GRUB's configuration. No reboot does that.
func isOfGRUB(file string) bool {
	return strings.HasPrefix(file, "/etc/default/grub") || strings.HasPrefix(file, "/etc/grub.d/")
}
