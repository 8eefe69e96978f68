package diff

import (
	"cmp"
	"fmt"
	"slices"

	"muster/internal/plan"
)

// plane is a control plane whose files have been read.
type plane struct {
	Member
	immutable plan.Immutable
	settings  plan.Settings
}

func readPlane(m Member) (p plane, err error) {
	p.Member = m
	p.immutable, err = plan.ImmutableOf(m.Read)
	if err != nil {
		return p, err
	}
	p.settings, err = plan.SettingsOf(m.Read)
	return p, err
}

// CheckControlPlane returns why Dangers cannot compare the member as a control plane.
func (m Member) CheckControlPlane() error {
	_, err := readPlane(m)
	return err
}

// readPlanes returns the control planes that can be read. One is enough, because each has the settings of the whole
// cluster. So it returns an error only if all of them fail.
func readPlanes(members []Member) (planes []plane, first error) {
	for _, m := range members {
		p, err := readPlane(m)
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("the files of %s cannot be compared (%w)", m.Name, err))
			continue
		}
		planes = append(planes, p)
	}
	if len(planes) == 0 {
		return nil, first
	}
	return planes, nil
}

// readable returns the old and the new control planes that can be read. ok is false if one side has none. If an error is
// the reason, unreadable warns of it.
func (c change) readable() (before, now []plane, ok bool) {
	before, err := c.before.read()
	if err != nil || len(before) == 0 {
		return nil, nil, false
	}
	now, err = c.now.read()
	return before, now, err == nil && len(now) > 0
}

// unreadable warns if the settings of the cluster cannot be compared.
func (c change) unreadable() []string {
	const unguarded = "%v, so there are no warnings about changes that a running cluster does not support; %s"
	if len(c.before.planes) == 0 {
		return nil
	}
	if _, err := c.before.read(); err != nil {
		return []string{fmt.Sprintf(unguarded, err, "first render the spec as it was, without -strict")}
	}
	if _, err := c.now.read(); err != nil {
		return []string{fmt.Sprintf(unguarded, err, "this is a bug in gen: please report it")}
	}
	return nil
}

// predecessor returns the control plane with a name, or else the first one.
func predecessor(before []plane, name string) (old plane, same bool) {
	i := slices.IndexFunc(before, func(p plane) bool { return p.Name == name })
	return before[max(i, 0)], i >= 0
}
