//go:build consumers

package installer

import (
	"bytes"
	"path/filepath"
	"testing"

	"muster/internal/spec"
	"muster/test/released"
	"muster/test/support/tinyimage"
)

func TestReinstallKeepsDataOfReleases(t *testing.T) {
	images := must(filepath.Glob(released.Unpack(t) + "/*/disk/*.img"))
	if len(images) == 0 {
		t.Fatal("no released disk images")
	}
	job := jobOf(must(open(t, tinyimage.Image{BIOS: true, RootLast: true}.Write(t))))
	job.RootSize = 16 * mib
	job.ReinstallID = "a later request"
	for _, image := range images {
		t.Run(filepath.Base(image), func(t *testing.T) {
			before, _ := look(t, image).Disks[0].findPartition(spec.DataPartition)
			data := part(t, image, before.start(), before.end()-before.start())
			if !bytes.HasPrefix(data, []byte("data of a user.")) {
				t.Fatal("the data partition was not found")
			}

			decision := Decide(job, look(t, image))
			if decision.Plan == nil {
				t.Fatal(outcome(decision))
			}
			for n := range decision.Plan.pieces {
				apply(t, decision.Plan, n, image)
			}

			after, _ := look(t, image).Disks[0].findPartition(spec.DataPartition)
			if after.guid != before.guid || !bytes.Equal(data, part(t, image, after.start(), after.end()-after.start())) {
				t.Errorf("the data partition has changed: it was %+v and is %+v", before, after)
			}
		})
	}
}
