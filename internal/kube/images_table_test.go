package kube

import (
	"strings"
	"testing"
)

// TestImagesOfEveryVersion: images.txt has the first release of each minor version.
func TestImagesOfEveryVersion(t *testing.T) {
	for line := range strings.Lines(imagesText) {
		if _, err := Parse(strings.Fields(line)[0]); err != nil || len(strings.Fields(line)) != 3 {
			t.Errorf("images.txt: %q: %v", line, err)
		}
	}
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		if own := (Version{Major: 1, Minor: minor}).lookupImageTags(); own.etcd == "" || own.coreDNS == "" {
			t.Errorf("images.txt has nothing of v1.%d.0", minor)
		}
	}
}
