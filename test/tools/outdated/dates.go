package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/download/debian"
	"muster/internal/kube"
)

// monthsAhead leaves time for a release, and for its users to install it.
const monthsAhead = 6

// deadline is a day after which something that is built into gen no longer works, or has no support.
type deadline struct {
	what string
	day  time.Time
}

func deadlines() ([]deadline, error) {
	keys, err := debian.BuiltinKeys()
	if err != nil {
		return nil, err
	}
	all := []deadline{{"the support of the Debian release that gen serve installs with", debian.EndOfSupport}}
	for _, key := range keys {
		if !key.Expires.IsZero() {
			all = append(all, deadline{key.String() + " in internal/download/debian/keys.asc", key.Expires})
		}
	}
	users := map[string][]string{} // of a default version
	for _, profile := range builtinProfiles() {
		if profile.Newest().Minor > kube.NewestMinor-3 { // the others are for old versions
			users[profile.Kubernetes.Default.V] = append(users[profile.Kubernetes.Default.V], profile.Name.V)
		}
	}
	for text, names := range users {
		version, err := kube.Parse(text)
		if err != nil {
			return nil, err
		}
		day, err := time.Parse(time.DateOnly, version.EndOfLifeDate())
		if err != nil {
			return nil, err
		}
		all = append(all, deadline{fmt.Sprintf("the support of Kubernetes %s, the default of %s", text, strings.Join(names, ", ")), day})
	}
	return all, nil
}

// near returns a line for each deadline that is over or near, the earliest first.
func near(all []deadline, now time.Time) []string {
	var lines []string
	for _, d := range all {
		if d.day.Before(now.AddDate(0, monthsAhead, 0)) {
			lines = append(lines, d.day.Format(time.DateOnly)+" is the last day of "+d.what)
		}
	}
	slices.Sort(lines)
	return lines
}
