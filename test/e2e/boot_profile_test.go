//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// usage is what a machine has used since its power-on.
type usage struct {
	seconds    float64
	cpuSeconds float64
	megabytes  float64 // received
}

// numberIn returns the number that the pattern's group matches in a file, or 0 while the file or the line is missing.
func numberIn(t testing.TB, file, pattern string) float64 {
	t.Helper()
	text, _ := os.ReadFile(file) // a machine that is starting has neither a group nor a NIC
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		return 0
	}
	number, err := strconv.ParseFloat(string(match[1]), 64)
	must(t, err)
	return number
}

// usage reads the machine's counters on the host, where the ninth column of its cable has the bytes sent to it.
func (m *machine) usage(t testing.TB) usage {
	t.Helper()
	u := usage{seconds: time.Since(m.booted).Seconds()}
	u.megabytes = numberIn(t, "/proc/self/net/dev", m.cable()+`:(?:\s*\d+){8}\s+(\d+)`) / 1e6
	if cgroupV2 {
		u.cpuSeconds = numberIn(t, filepath.Join(groups, groupOfAll, m.name, "cpu.stat"), `usage_usec (\d+)`) / 1e6
	} else {
		u.cpuSeconds = numberIn(t, filepath.Join(groups, "cpuacct", groupOfAll, m.name, "cpuacct.usage"), `(\d+)`) / 1e9
	}
	return u
}

// writeProfile writes how busy the machine's core and link were in each half second. The file is next to the console, whose
// lines have the same clock.
func (m *machine) writeProfile(t testing.TB, samples []usage) {
	t.Helper()
	text := []byte(" seconds  % of a core  Mbit/s\n")
	var before usage
	for _, now := range samples {
		period := now.seconds - before.seconds
		if period < 0.5 {
			continue
		}
		core := 100 * (now.cpuSeconds - before.cpuSeconds) / period
		mbit := 8 * (now.megabytes - before.megabytes) / period
		text = fmt.Appendf(text, "%8.1f %12.0f %7.0f\n", now.seconds, core, mbit)
		before = now
	}
	must(t, os.WriteFile(filepath.Join(m.kept, "profile"), text, 0o644))
}
