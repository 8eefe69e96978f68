package serve

import (
	"slices"

	"muster/internal/base/urltext"
	"muster/internal/download/debian"
	"muster/internal/provision/serve/installer"
	"muster/profiles"
)

// describeDownloads lists, for use in messages, all files that Fetch downloads.
func (s *Server) describeDownloads() (all []string) {
	add := func(source profiles.ImageSource) {
		for _, address := range []string{source.URL.V, source.Checksums.V} {
			if address != "" {
				all = append(all, urltext.Hide(address))
			}
		}
	}
	for _, t := range s.targets {
		packages := installer.DescribePackages(t.architecture())
		if t.usesIPXE() {
			packages = []string{"ipxe"}
			sources, _ := t.Profile.PXE.Downloads.Get(t.architecture())
			for _, name := range t.boot.Assets {
				source, _ := sources.Get(name)
				add(source)
			}
		} else if s.Image == "" {
			source, _ := t.Profile.Image.Sources.Get(t.architecture())
			add(source)
		}
		all = append(all, debian.DescribeRequiredFiles(t.architecture(), packages)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
