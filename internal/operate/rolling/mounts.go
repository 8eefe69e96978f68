package rolling

import (
	"context"
	"slices"
	"strings"

	"muster/internal/base/pick"
)

// ExpectMounts adds mount points to the baseline. A Node is Ready even without its data disks, so no other check would
// detect a missing mount.
func (v *NodeUpdate) ExpectMounts(paths ...string) {
	v.baseline.Mounts = append(pick.Without(v.baseline.Mounts, paths), paths...)
}

func (v *NodeUpdate) checkMounts(ctx context.Context) error {
	if len(v.baseline.Mounts) == 0 {
		return nil
	}
	seen, err := v.Call(ctx, v.node, v.Timeout, "read_mounts", nil)
	if err != nil {
		return err
	}
	missing := strings.Fields(seen["missing-mounts"])
	if lost := pick.Where(v.baseline.Mounts, func(path string) bool { return slices.Contains(missing, path) }); len(lost) > 0 {
		return v.regressionError("nothing is mounted at " + strings.Join(lost, ", ") + " any more: see docs/operate/disk-replace.md")
	}
	return nil
}
