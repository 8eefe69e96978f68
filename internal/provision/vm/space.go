package vm

import "fmt"

// Free space on the host, in bytes.
const (
	// leastSpace is less than any first boot writes, also with a baked image.
	leastSpace = 128 << 20
	// usualSpace is for a machine's packages and container images.
	usualSpace = 4 << 30
	// spaceToGoOn lets a paused machine finish its writes.
	spaceToGoOn = 16 << 20
)

// freeSpace is replaced by tests.
var freeSpace = availableBytes

const makeRoom = "free up space there (gen clusters shows the size of each cluster, and gen prune deletes images)"

// Bytes returns a size as people read it.
func Bytes(n int64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return mebibytes(int(n >> 20))
}

// checkSpace refuses to make machines that cannot finish their first boot.
func (s *starting) checkSpace() error {
	free, known := freeSpace(s.Folder)
	if !known || free >= leastSpace*int64(len(s.fresh)) {
		return nil
	}
	return fmt.Errorf("the disk with %s has %s free, and each new machine needs about %s: %s, or set %s to a directory on another disk",
		s.Folder, Bytes(free), Bytes(usualSpace), makeRoom, StateVariable)
}

func (s *starting) warnOfSpace() {
	wanted := max(usualSpace*int64(len(s.fresh)), leastSpace*int64(len(s.machines)))
	if free, known := freeSpace(s.Folder); known && free < wanted {
		s.Say(fmt.Sprintf("warning: the disk with %s has %s free, and the machines may need %s. They pause when it is full, so %s",
			s.Folder, Bytes(free), Bytes(wanted), makeRoom))
	}
}

func (c *Cluster) isPaused(node string) bool { return runState(c.file(node, qmpSocket)) == "io-error" }

// Paused returns an error for a machine that QEMU has stopped because the host's disk was full. Its writes wait in
// memory.
func (c *Cluster) Paused(node string) error {
	if !c.isPaused(node) {
		return nil
	}
	return c.whyPaused(node)
}

func (c *Cluster) whyPaused(node string) error {
	return fmt.Errorf("%s is paused, because the disk with %s is full; what to do: %s, and then %s resumes it", node, c.Folder,
		makeRoom, c.Command("up"))
}

// resume lets paused machines go on, and fails if there is still no room.
func (c *Cluster) resume(nodes []string) error {
	for _, name := range nodes {
		paused := c.Paused(name)
		if paused == nil {
			continue
		}
		if free, known := freeSpace(c.Folder); known && free < spaceToGoOn {
			return paused
		}
		if err := order(c.file(name, qmpSocket), "cont"); err != nil {
			return fmt.Errorf("%s was paused by a full disk, and QEMU cannot resume it: %w", name, err)
		}
		c.Say(name + " was paused by a full disk, and has resumed")
	}
	return nil
}
