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

// unfinishedFirstBoot describes a control plane whose first boot is still installing the add-ons. gen apply pauses the
// first boot, installs the add-ons itself, and then resumes the first boot. Finishing the first boot without the
// add-ons would run commands.after too early.
type unfinishedFirstBoot struct {
	hasCNIManifests bool
	// installed lists the indexes of the add-ons that the first boot has already installed, apart from the CNI
	// manifests.
	installed []string
}

// hasInstalled reports whether the first boot has installed an add-on. A nil receiver stands for a finished first
// boot, which has installed all add-ons.
func (f *unfinishedFirstBoot) hasInstalled(a addon) bool {
	return f == nil || slices.Contains(f.installed, a.item) || (a.variable == "cni_files" && f.hasCNIManifests)
}

func firstBootError(hints hint.Formatter) error {
	return errors.New("its first boot has not ended: see " + hints.Command("status"))
}

// readFirstBoot reads the progress of an unfinished first boot. It returns an error unless the machine is a control
// plane that is installing the add-ons.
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
