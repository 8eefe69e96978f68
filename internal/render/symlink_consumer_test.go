//go:build consumers

package render_test

import (
	"os"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// Both run twice, as after a power cut.
func TestBothFormatsMakeLinks(t *testing.T) {
	cfg := withLinks()
	cloud, ign := t.TempDir(), t.TempDir()
	consumer.CloudInitApply(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData), cloud)
	const oldTarget = node.OriginalsFolder + "/linked/etc/issue" // gen apply would write it back
	inRoot(t, cloud, "install", "-D", "/etc/passwd", oldTarget)
	for range 2 {
		inRoot(t, cloud, "sh", "/var/lib/cloud/instance/scripts/runcmd")
		consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), ign)
	}
	inRoot(t, cloud, "test", "!", "-e", oldTarget)
	for _, root := range []string{cloud, ign} {
		for _, l := range cfg.Symlinks {
			if target, err := os.Readlink(root + l.Path); target != l.Target {
				t.Errorf("%s points to %q (%v)", root+l.Path, target, err)
			}
		}
	}
}
