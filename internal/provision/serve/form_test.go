//go:build linux

package serve

import (
	"regexp"
	"strings"
	"testing"

	"muster/internal/provision/serve/installer"
)

// A disk with the packed form of a boot config is as good as one with the plain form.
func TestAnotherFormIsNoEarlierConfig(t *testing.T) {
	withoutNetwork := regexp.MustCompile(`  network:.*\n`).ReplaceAllString(head, "")
	for name, packed := range map[string]string{"cloud-init": head, "DHCP": withoutNetwork, "Ignition": flatcar} {
		packed = regexp.MustCompile(`  platform:.*\n`).ReplaceAllString(packed, "")
		plain := strings.Replace(packed, "\nspec:\n", "\nspec:\n  platform: metal\n", 1)
		s := newSite(t, packed)
		s.mu.Lock()
		written := s.recordInstallStart(s.machines[0], installer.Disk{Device: "/dev/sda"}, false) && s.markInstalled(s.machines[0])
		s.mu.Unlock()
		must(t, s.start(withSpec(t, plain)))
		if m := s.machines[0]; !written || m.WrittenDigest == m.digest {
			t.Fatalf("%s: the disk does not have another form", name)
		}
		if row := s.rowOf("cp"); row.Trouble != "" {
			t.Errorf("%s: %+v", name, row)
		}
	}
}
