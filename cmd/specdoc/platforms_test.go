package main

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"testing"

	"muster/internal/spec"
)

var (
	limitRow = regexp.MustCompile("(?m)^\\| (`.*`) \\| ([0-9]+ [KM]iB) \\|$")
	word     = regexp.MustCompile(`[a-z0-9]+`)
)

// TestPlatformLimits: docs/boot/clouds.md gives the limits of user-data that rules and plans use.
func TestPlatformLimits(t *testing.T) {
	limits := map[string]string{}
	for name, platform := range spec.Platforms {
		switch kib := (platform.UserDataLimit + 1023) >> 10; {
		case kib >= 1024:
			limits[name] = fmt.Sprintf("%d MiB", kib>>10)
		case kib > 0:
			limits[name] = fmt.Sprintf("%d KiB", kib)
		}
	}
	text, err := os.ReadFile("../../docs/boot/clouds.md")
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]string{}
	for _, row := range limitRow.FindAllStringSubmatch(string(text), -1) {
		for _, name := range word.FindAllString(row[1], -1) {
			told[name] = row[2]
		}
	}
	if !maps.Equal(told, limits) {
		t.Errorf("docs/boot/clouds.md says %v, want %v", told, limits)
	}
}
