package diff

import (
	"cmp"
	"fmt"
	"slices"

	"muster/internal/plan"
)

// parsedControlPlane is a control plane whose files have been read.
type parsedControlPlane struct {
	Member
	immutable plan.ImmutableConfig
	settings  plan.ControlPlaneSettings
}

func parseControlPlane(m Member) (p parsedControlPlane, err error) {
	p.Member = m
	p.immutable, err = plan.ReadImmutableConfig(m.Read)
	if err != nil {
		return p, err
	}
	p.settings, err = plan.ReadControlPlaneSettings(m.Read)
	return p, err
}

// CheckControlPlane returns why Dangers cannot compare the member as a control plane.
func (m Member) CheckControlPlane() error {
	_, err := parseControlPlane(m)
	return err
}

// parseControlPlanes returns the control planes that can be read. One is enough, because each has the settings of the whole
// cluster. So it returns an error only if all of them fail.
func parseControlPlanes(members []Member) (controlPlanes []parsedControlPlane, first error) {
	for _, m := range members {
		p, err := parseControlPlane(m)
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("the files of %s cannot be compared (%w)", m.Name, err))
			continue
		}
		controlPlanes = append(controlPlanes, p)
	}
	if len(controlPlanes) == 0 {
		return nil, first
	}
	return controlPlanes, nil
}

// comparableControlPlanes returns the old and the new control planes that can be read. ok is false if one side has none. If an error is
// the reason, unreadable warns of it.
func (c clusterChange) comparableControlPlanes() (before, now []parsedControlPlane, ok bool) {
	before, err := c.before.parsedControlPlanes()
	if err != nil || len(before) == 0 {
		return nil, nil, false
	}
	now, err = c.now.parsedControlPlanes()
	return before, now, err == nil && len(now) > 0
}

// parseFailureWarnings warns if the settings of the cluster cannot be compared.
func (c clusterChange) parseFailureWarnings() []string {
	const unguarded = "%v, so there are no warnings about changes that a running cluster does not support; %s"
	if len(c.before.controlPlanes) == 0 {
		return nil
	}
	if _, err := c.before.parsedControlPlanes(); err != nil {
		return []string{fmt.Sprintf(unguarded, err, "first render the spec as it was, without -strict")}
	}
	if _, err := c.now.parsedControlPlanes(); err != nil {
		return []string{fmt.Sprintf(unguarded, err, "this is a bug in gen: please report it")}
	}
	return nil
}

// findOldControlPlane returns the control plane with a name, or else the first one.
func findOldControlPlane(before []parsedControlPlane, name string) (old parsedControlPlane, same bool) {
	i := slices.IndexFunc(before, func(p parsedControlPlane) bool { return p.Name == name })
	return before[max(i, 0)], i >= 0
}
