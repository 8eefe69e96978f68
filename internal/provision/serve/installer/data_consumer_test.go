//go:build consumers

package installer

import (
	"bytes"
	"strings"
	"testing"

	"muster/internal/spec"
	"muster/test/support/tinyimage"
)

// A reinstall with another image and a larger seed is cut off after each piece, after people have changed the disk.
func TestReinstallKeepsData(t *testing.T) {
	const rootSize, size, sfdisk = 16 * mib, 41*mib + 3*sectorSize, `sfdisk -q --no-reread --no-tell-kernel "$0" `
	const zero = `dd if=/dev/zero of="$0" conv=notrunc `
	first := jobOf(must(open(t, tinyimage.Image{BIOS: true}.Write(t))))
	first.RootSize, first.Disk = rootSize, sdaByID
	again := first
	again.Image = must(open(t, tinyimage.Image{BIOS: true, RootLast: true}.Write(t)))
	again.ReinstallID, again.Seed = "request", noise(2*mib)
	for change, want := range map[string]string{
		"true":            "erases*",
		`growpart "$0" 1`: "erases*",
		`sgdisk -d 3 -n 3:16M:0 -c 3:muster-data "$0"`: "erases*",
		`wipefs --all "$0"`:                            "erases*",
		zero + "count=2048":                            "erases*",
		zero + "seek=1 count=33":                       "*is damaged*sfdisk --relocate gpt-bak-std *",
		zero + "seek=2 count=1":                        "*is damaged*sfdisk --relocate gpt-bak-std *",
		"echo 34MiB,1MiB | " + sfdisk + "--append":     "only muster-data is kept*",
		sfdisk + "--part-label 3 mine":                 "only muster-data is kept*",
	} {
		target := tinyimage.Sparse(t, size)
		tinyimage.Patch(t, target, rootSize, noise(17*mib))
		p := Decide(first, parsed(t, disk("sda", "size 42993152"))).Plan
		for n := range p.pieces {
			apply(t, p, n, target)
		}
		if !isZero(part(t, target, rootSize, 16*mib)) { // the recipes of docs/configure/disk-recipes.md ask for that much
			t.Error("a new data partition has old contents")
		}
		data, _ := look(t, target).Disks[0].findPartition("muster-data")
		tinyimage.Run(t, "sh", "-ec", change, target)
		if changed, found := look(t, target).Disks[0].findPartition("muster-data"); found {
			data = changed
		}
		contents := noise(int(data.end() - rootSize))
		tinyimage.Patch(t, target, rootSize, contents)
		d := Decide(again, look(t, target))
		if !matches(outcome(d), want) {
			t.Fatalf("after %s: %s", change, outcome(d))
		}
		if strings.Contains(want, "--relocate") {
			tinyimage.Run(t, "sfdisk", "--relocate", "gpt-bak-std", target)
			d = Decide(again, look(t, target))
		} else if d.Plan == nil {
			continue
		}
		for n := 0; d.Plan != nil; n++ { // each plan has the same pieces
			apply(t, d.Plan, n, target)
			r := look(t, target)
			other := again
			other.RootSize, other.ReinstallID = 0, "another"
			if got := outcome(Decide(other, r)); !strings.Contains(got, "would move or erase") {
				t.Errorf("after %s and piece %d, without rootSize: %s", change, n, got)
			}
			d = Decide(again, r)
		}
		kept, _ := d.Disk.findPartition("muster-data")
		kept.number = data.number
		if !d.Finished || kept != data || !bytes.Equal(contents, part(t, target, rootSize, int64(len(contents)))) {
			t.Errorf("after %s the data are not kept: %s", change, outcome(d))
		}
		if out := tinyimage.Run(t, "sgdisk", "-v", target); !strings.Contains(out, "No problems found") {
			t.Errorf("after %s: %s", change, out)
		}
	}
}

// A disk with data in its partition meets other specs, nodes and clusters. Whatever gen decides is written to it.
func TestDataOutlastsOtherJobs(t *testing.T) {
	const rootSize, moves = 16 * mib, "*would move or erase => write rootSize: 16Mi*"
	first := jobOf(must(open(t, tinyimage.Image{BIOS: true}.Write(t))))
	first.RootSize = rootSize
	first.Selector = &spec.DiskMatcher{MaxSize: 1 << 30}
	target := tinyimage.Sparse(t, 48*mib)
	install := func(j Job) string {
		d := Decide(j, look(t, target))
		for n := 0; d.Plan != nil && n < len(d.Plan.pieces); n++ {
			apply(t, d.Plan, n, target)
		}
		return outcome(d)
	}
	install(first)
	contents := noise(24 * mib)
	tinyimage.Patch(t, target, rootSize, contents)
	for _, c := range []struct {
		name   string
		change func(*Job)
		want   string
	}{
		{"the same", func(*Job) {}, "erases*"},
		{"the same", func(*Job) {}, "finished*"},
		{"larger", func(j *Job) { j.RootSize += mib }, moves},
		{"smaller", func(j *Job) { j.RootSize -= mib }, moves},
		{"Ignition", func(j *Job) { j.RootSize, j.Image = 0, nil }, moves},
		{"another selector", func(j *Job) { j.Selector = &spec.DiskMatcher{MaxSize: mib} }, "the selectors leave no blank*"},
		{"another node", func(j *Job) { j.Node = "n2" }, "the selectors leave no blank*"},
		{"another cluster", func(j *Job) { j.Cluster = "other" }, "the selectors leave no blank*"},
		{"another cluster that names the disk", func(j *Job) { j.Cluster, j.Disk = "other", sdaByID }, "erases*"},
		{"back without rootSize", func(j *Job) { j.RootSize, j.Disk = 0, sdaByID }, moves},
	} {
		j := first
		j.ReinstallID = c.name
		c.change(&j)
		if got := install(j); !matches(got, c.want) {
			t.Errorf("%s: %s", c.name, got)
		}
		if !bytes.Equal(contents, part(t, target, rootSize, 24*mib)) {
			t.Fatalf("%s: the data have changed", c.name)
		}
	}
	// The refusal's way to another size gives an empty partition.
	tinyimage.Run(t, "sfdisk", "--no-reread", "--no-tell-kernel", "--delete", target, "3")
	first.RootSize += mib
	first.Disk, first.ReinstallID = sdaByID, "resize"
	if got := install(first); !isZero(part(t, target, first.RootSize, mib)) {
		t.Errorf("the new partition has old contents: %s", got)
	}
}
