package main

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"muster/internal/spec"
)

var (
	limitRow      = regexp.MustCompile("(?m)^\\| (`.*`) \\| ([0-9]+ [KM]iB) \\|$")
	limitInPhrase = regexp.MustCompile(`([0-9]+ [KM]iB) on ([a-z0-9]+(?: and [a-z0-9]+)?)`)
	word          = regexp.MustCompile(`[a-z0-9]+`)
)

// TestPlatformLimits: the pages give the limits of user data that rules and plans use.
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
	told := func(page string, pattern *regexp.Regexp, names, limit int) map[string]string {
		text, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		found := map[string]string{}
		for _, part := range pattern.FindAllStringSubmatch(string(text), -1) {
			for _, name := range word.FindAllString(strings.ReplaceAll(part[names], " and ", " "), -1) {
				found[name] = part[limit]
			}
		}
		return found
	}
	if got := told("spec.md", limitInPhrase, 2, 1); !maps.Equal(got, limits) {
		t.Errorf("spec.md says %v, want %v", got, limits)
	}
	if got := told("clouds.md", limitRow, 1, 2); !maps.Equal(got, limits) {
		t.Errorf("clouds.md says %v, want %v", got, limits)
	}
}
