package render_test

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
)

// withLinks has links in a new folder, in place of a file of the image, and in place of a folder.
func withLinks() node.Config {
	cfg := small()
	cfg.Symlinks = []node.Symlink{
		{Path: "/opt/new/it's", Target: "../$HOME"},
		{Path: "/etc/issue", Target: "/dev/null"},
		{Path: "/var/mail", Target: "/srv/mail"},
	}
	return cfg
}

func TestLinksAreReadBack(t *testing.T) {
	for _, k := range kinds {
		read, err := render.ReadBack(k.format, mustEncode(t, k.format, k.butane, withLinks()))
		if err != nil || fmt.Sprint(read.Symlinks) != fmt.Sprint(withLinks().Symlinks) {
			t.Errorf("%v: the links are %v (%v)", k, read.Symlinks, err)
		}
	}
}

func TestLinksHideNothing(t *testing.T) {
	for path, want := range map[string]string{
		"/opt/new":     "lies in /opt/new",
		"/etc/issue":   "written twice",
		"/etc/systemd": "the first boot needs /etc/systemd/system/",
	} {
		cfg := withLinks()
		cfg.Symlinks = append(cfg.Symlinks, node.Symlink{Path: path, Target: "/srv"})
		if _, err := render.Encode(render.CloudInit, render.Butane{}, cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}
