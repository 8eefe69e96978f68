//go:build consumers

package installer

import (
	"bytes"
	"strings"
	"testing"

	"muster/test/support/tinyimage"
)

// A reinstall with another image and a larger seed is cut off after each piece, after people have changed the disk.
func TestReinstallKeepsData(t *testing.T) {
	const rootSize, size, sfdisk = 16 * mib, 41*mib + 3*sector, `sfdisk -q --no-reread --no-tell-kernel "$0" `
	first := jobOf(must(open(t, tinyimage.Image{BIOS: true}.Write(t))))
	first.RootSize, first.Disk = rootSize, sdaByID
	again := first
	again.Image = must(open(t, tinyimage.Image{BIOS: true, RootLast: true}.Write(t)))
	again.Reinstall, again.Seed = "request", noise(2*mib)
	for change, want := range map[string]string{
		"true": "erases*",
		`sgdisk -d 3 -n 3:16M:0 -c 3:muster-data "$0"`:       "erases*",
		`wipefs --all "$0"`:                                  "erases*",
		`dd if=/dev/zero of="$0" bs=1M count=1 conv=notrunc`: "erases*",
		"echo 34MiB,1MiB | " + sfdisk + "--append":           "only muster-data is kept*",
		sfdisk + "--part-label 3 mine":                       "only muster-data is kept*",
	} {
		target := tinyimage.Sparse(t, size)
		tinyimage.Patch(t, target, rootSize, noise(mib))
		p := Decide(first, parsed(t, disk("sda", "size 42993152"))).Plan
		for n := range p.pieces {
			apply(t, p, n, target)
		}
		if !isZero(part(t, target, rootSize, mib)) {
			t.Fatal("a new data partition has old contents")
		}
		data, _ := look(t, target).Disks[0].entry("muster-data")
		tinyimage.Run(t, "sh", "-ec", change, target)
		if changed, found := look(t, target).Disks[0].entry("muster-data"); found {
			data = changed
		}
		contents := noise(int(data.end() - rootSize))
		tinyimage.Patch(t, target, rootSize, contents)
		d := Decide(again, look(t, target))
		if !matches(outcome(d), want) {
			t.Fatalf("after %s: %s", change, outcome(d))
		}
		if d.Plan == nil {
			continue
		}
		for n := 0; d.Plan != nil; n++ { // each plan has the same pieces
			apply(t, d.Plan, n, target)
			r := look(t, target)
			other := again
			other.RootSize, other.Reinstall = 0, "another"
			if got := outcome(Decide(other, r)); !strings.Contains(got, "would move or erase") {
				t.Errorf("after %s and piece %d, without rootSize: %s", change, n, got)
			}
			d = Decide(again, r)
		}
		kept, _ := d.Disk.entry("muster-data")
		kept.number = data.number
		if !d.Finished || kept != data || !bytes.Equal(contents, part(t, target, rootSize, int64(len(contents)))) {
			t.Errorf("after %s the data are not kept: %s", change, outcome(d))
		}
		if out := tinyimage.Run(t, "sgdisk", "-v", target); !strings.Contains(out, "No problems found") {
			t.Errorf("after %s: %s", change, out)
		}
	}
}
