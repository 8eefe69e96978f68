package vm

import (
	"cmp"
	"fmt"
	"slices"

	"muster/internal/spec"
)

// translationBufferMiB is the size of QEMU's translation buffer (tb-size), which an emulated machine needs on top of
// its own memory.
const translationBufferMiB = 2048

// NeedsEmulationSettings reports whether the boot configs need the settings for emulated CPUs. Most of these settings
// are cluster-wide, so the first machines of a cluster decide for all later ones.
func NeedsEmulationSettings(cluster *spec.Cluster, existing []Machine, h Host) bool {
	if len(existing) > 0 {
		return HasEmulationSettings(existing)
	}
	_, unaccelerated := h.detectAccelerator()
	return unaccelerated != nil || slices.ContainsFunc(cluster.Targets(), func(t spec.Target) bool {
		return t.Node != nil && cmp.Or(t.Architecture.V, "amd64") != h.Architecture
	})
}

// HasEmulationSettings reports whether any machine was created with the settings for emulated CPUs.
func HasEmulationSettings(existing []Machine) bool {
	return slices.ContainsFunc(existing, func(m Machine) bool { return m.Emulated })
}

// emulatedMachines returns the machines that will be running after Up, and have no hardware acceleration.
func (s *upOperation) emulatedMachines() (all []*Machine) {
	for _, m := range s.machines {
		runs := slices.Contains(s.toStart, m) || slices.Contains(s.runningNames, m.Name)
		if runs && s.emulators[m.Architecture].emulationReason != "" {
			all = append(all, m)
		}
	}
	return all
}

func countCPUs(machines []*Machine) (count int) {
	for _, m := range machines {
		count += m.CPUs
	}
	return count
}

// reduceEmulatedCPUs reduces new machines to one CPU, workers first, until the host has a real CPU for each emulated
// CPU. Emulated CPUs that share a real CPU spend most of their time waiting for each other.
func (s *upOperation) reduceEmulatedCPUs() {
	emulated := s.emulatedMachines()
	for _, role := range []string{"worker", spec.ControlPlane} {
		for _, m := range slices.Backward(emulated) {
			if m.Role != role || !slices.Contains(s.toCreate, m) || s.CPUs.forMachine(m) > 0 {
				continue
			}
			if countCPUs(emulated) > s.Host.CPUs && !m.needsTwoCPUs() {
				m.CPUs = 1
			}
		}
	}
}

// needsTwoCPUs reports whether kubeadm would reject the machine if it had only one CPU.
func (m *Machine) needsTwoCPUs() bool { return m.Role == spec.ControlPlane && !m.Emulated }

// warnIfHostTooSmall warns if the host has too few CPUs or too little memory for emulation. memory is the total that
// the machines to be started need, in MiB.
func (s *upOperation) warnIfHostTooSmall(memory int) {
	emulated := s.emulatedMachines()
	if len(s.toStart) == 0 || len(emulated) == 0 {
		return
	}
	needed := 0
	for _, m := range emulated {
		least := 1
		if m.Role == spec.ControlPlane {
			least = defaultCPUs
		}
		needed += max(m.CPUs, least)
		if slices.Contains(s.toStart, m) {
			memory += translationBufferMiB
		}
	}
	if needed > s.Host.CPUs {
		s.Print(fmt.Sprintf("warning: this computer is too small: the emulated machines need %d idle CPUs, and it has %d. "+
			"They may take hours, or never be Ready. Use a computer with KVM, or fewer nodes: gen init -single writes a spec with one",
			needed, s.Host.CPUs))
	}
	if free := s.Host.freeMemoryMiB(); free > 0 && memory > free {
		s.Print(fmt.Sprintf("warning: with QEMU's own memory the emulated machines can use %s, and this computer has %s for them: close "+
			"other programs, or remove nodes from the spec", formatMiBAsGiB(memory), formatMiBAsGiB(free)))
	}
}
