//go:build linux

package serve

import (
	"crypto/sha512"
	"fmt"
	"strings"
	"testing"
)

func TestProcessorHasToRunTheSystem(t *testing.T) {
	const (
		core2     = "fpu sse2 pni ssse3 cx16 sse4_1 lahf_lm"
		ivyBridge = core2 + " sse4_2 popcnt xsave avx f16c"
		haswell   = ivyBridge + " fma movbe abm bmi1 avx2 bmi2"
	)
	images := map[string]string{"9": "Rocky-9-GenericCloud.latest.x86_64.qcow2", "10": "Rocky-10-GenericCloud-Base.latest.x86_64.qcow2"}
	for _, c := range []struct {
		release, flags string
		ownImage       bool
		want           string
	}{
		{"9", core2, false, "x86-64-v2, and this one lacks popcnt, sse4_2; "},
		{"9", ivyBridge, false, "say installing"},
		{"10", ivyBridge, false, "x86-64-v3, and this one lacks abm, avx2, bmi1, bmi2, fma, movbe; "},
		{"10", haswell, false, "say installing"},
		{"10", "", false, "say installing"},
		{"10", ivyBridge, true, "say installing"},
	} {
		s := siteOf(t, strings.Replace(head, "debian13", "rocky"+c.release, 1))
		image := images[c.release]
		s.put(image, string(smallImage()))
		s.put(image+".CHECKSUM", fmt.Sprintf("%x  %s\n", sha512.Sum512(smallImage()), image))
		if c.ownImage {
			s.Image = s.from + "/" + image
		}
		must(t, s.start())
		_, answer := s.ask(cp, "/installer/report", "architecture x86_64\nflags "+c.flags+
			"\ndisk /dev/sda\nsize 21474836480\nsector 512\ncontent blank\nend\n")
		has(t, answer, c.want)
		if warned := strings.Contains(fmt.Sprint(s.notices), "starts only if"); warned != c.ownImage {
			t.Errorf("%+v: the notices are %q", c, s.notices)
		}
	}
}
