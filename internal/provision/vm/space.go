package vm

import "fmt"

// Thresholds for the host's free disk space, in bytes.
const (
	// minSpacePerMachine is a lower bound for what a first boot writes, even with an image from gen image.
	minSpacePerMachine = 128 << 20
	// typicalSpacePerMachine is enough for a machine's packages and container images.
	typicalSpacePerMachine = 4 << 30
	// minSpaceToResume is enough for a paused machine to finish its pending writes.
	minSpaceToResume = 16 << 20
)

// freeSpace is a variable so that tests can replace it.
var freeSpace = availableBytes

const freeSpaceHint = "free up space there (gen clusters shows the size of each cluster, and gen prune deletes images)"

// FormatBytes formats a size in MiB or GiB.
func FormatBytes(n int64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return formatMiBAsGiB(int(n >> 20))
}

// checkDiskSpace fails if the host has too little disk space for the new machines to finish their first boot.
func (s *upOperation) checkDiskSpace() error {
	free, known := freeSpace(s.Dir)
	if !known || free >= minSpacePerMachine*int64(len(s.toCreate)) {
		return nil
	}
	return fmt.Errorf("the disk with %s has %s free, and each new machine needs about %s: %s, or set %s to a directory on another disk",
		s.Dir, FormatBytes(free), FormatBytes(typicalSpacePerMachine), freeSpaceHint, StateDirEnvVar)
}

func (s *upOperation) warnIfLowOnDiskSpace() {
	wanted := max(typicalSpacePerMachine*int64(len(s.toCreate)), minSpacePerMachine*int64(len(s.machines)))
	if free, known := freeSpace(s.Dir); known && free < wanted {
		s.Print(fmt.Sprintf("warning: the disk with %s has %s free, and the machines may need %s. They pause when it is full, so %s",
			s.Dir, FormatBytes(free), FormatBytes(wanted), freeSpaceHint))
	}
}

func (c *Cluster) isPaused(node string) bool {
	return queryRunState(c.machinePath(node, qmpSocket)) == "io-error"
}

// Paused returns an error if QEMU has paused the machine because the host's disk was full. The machine's pending
// writes are held in memory.
func (c *Cluster) Paused(node string) error {
	if !c.isPaused(node) {
		return nil
	}
	return c.newPausedError(node)
}

func (c *Cluster) newPausedError(node string) error {
	return fmt.Errorf("%s is paused, because the disk with %s is full; what to do: %s, and then %s resumes it", node, c.Dir,
		freeSpaceHint, c.Command("up"))
}

// resumePausedMachines resumes the machines that a full disk has paused. It fails if the disk is still full.
func (c *Cluster) resumePausedMachines(nodes []string) error {
	for _, name := range nodes {
		paused := c.Paused(name)
		if paused == nil {
			continue
		}
		if free, known := freeSpace(c.Dir); known && free < minSpaceToResume {
			return paused
		}
		if err := runQMPCommands(c.machinePath(name, qmpSocket), "cont"); err != nil {
			return fmt.Errorf("%s was paused by a full disk, and QEMU cannot resume it: %w", name, err)
		}
		c.Print(name + " was paused by a full disk, and has resumed")
	}
	return nil
}
