//go:build e2e

package e2e

import "fmt"

const dockerPath = "/linux/debian/"

// newDockerRepository stands in for Docker's repository for Debian 13. Its containerd.io has the unit of a mirror's containerd.
func (c *cluster) newDockerRepository(mirrored string) *updateSource {
	c.t.Helper()
	extracted := c.t.TempDir()
	run(c.t, "dpkg-deb", "--extract", mirrored+"/debian/containerd.deb", extracted)
	unit := read(c.t, extracted+"/usr/lib/systemd/system/containerd.service")
	docker := c.newPackageSource("Suite: trixie\nComponents: stable\nArchitectures: amd64\n", "stable/binary-amd64/Packages")
	docker.publishContainerd("2.1.5-1", "@"+containerd2Binaries+"/containerd", "@"+build+"/runc/bin/runc", unit)
	return docker
}

// asDockerRepository returns settings that differ from those of the profile debian13-containerd2 only in the key.
func (s *updateSource) asDockerRepository() string {
	return fmt.Sprintf(`packages:
  repositories:
    - {name: docker, baseURL: "https://download.docker.com/linux/debian", suite: trixie, components: [stable],
       gpgKeys: [{url: "https://download.docker.com/linux/debian/Release.key", fingerprint: %q}]}`, s.fingerprint)
}
