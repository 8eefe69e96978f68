package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/hint"
	"muster/internal/operate/session"
)

// unfinishedFirstBoot is a control plane's first boot that has not got past the add-ons. gen apply pauses it, installs the add-ons in
// its place, and resumes it.
type unfinishedFirstBoot struct {
	hasCNIManifests bool
	// installed has the indexes of the other add-ons that it has installed.
	installed []string
}

// hasInstalled is true for each add-on if the first boot has ended, and f is nil.
func (f *unfinishedFirstBoot) hasInstalled(a addon) bool {
	return f == nil || slices.Contains(f.installed, a.item) || (a.variable == "cni_files" && f.hasCNIManifests)
}

func firstBootError(hints hint.Formatter) error {
	return errors.New("its first boot has not ended: see " + hints.Command("status"))
}

// readFirstBoot fails if the first boot is at any other step.
func (r *clusterReader) readFirstBoot(ctx context.Context, n *session.Node) (*unfinishedFirstBoot, error) {
	if !n.IsControlPlane {
		return nil, firstBootError(r.Hints)
	}
	seen, err := r.Call(ctx, n, r.Timeout, "first_boot", nil)
	if err != nil {
		return nil, err
	}
	if seen["at_addons"] == "" {
		return nil, firstBootError(r.Hints)
	}
	return &unfinishedFirstBoot{hasCNIManifests: seen["cni"] != "", installed: strings.Fields(seen["installed"])}, nil
}

func isInFirstBoot(m *comparedMachine) bool { return m.firstBoot != nil }

func (s *clusterState) resumesFirstBoot(m *comparedMachine) bool {
	return isInFirstBoot(m) && s.hasAllControlPlanes()
}

func (p *clusterPlanner) planFirstBoots() {
	for _, m := range p.machines {
		if p.resumesFirstBoot(m) {
			p.plan.Changes.Add(m.Name, "finish its first boot, which is waiting for the add-ons")
		} else if isInFirstBoot(m) {
			p.plan.NotApplied.Add(code.NeedsAllControlPlanes, m.Name, "the rest of its first boot; "+needsAllControlPlanesHint)
		}
	}
}

func (c *addonExecutor) pauseFirstBoot(ctx context.Context, m *comparedMachine) error {
	_, err := c.Call(ctx, m.Node, c.Timeout, "pause_first_boot", nil)
	return err
}

func (c *addonExecutor) resumeFirstBoot(ctx context.Context, m *comparedMachine) error {
	if _, err := c.Call(ctx, m.Node, c.Timeout, "resume_first_boot", nil); err != nil {
		return err
	}
	return c.Await(ctx, c.Timeout, func() error {
		seen, err := c.Call(ctx, m.Node, c.Timeout, "first_boot", nil)
		if err == nil && seen["finished"] == "" {
			return fmt.Errorf("the add-ons are done, but %w", firstBootError(c.Hints))
		}
		return err
	})
}
