package generate

import (
	"bytes"
	"strings"
	"testing"

	"muster/internal/base/problem"
)

// Comments are the first thing to go: without room for them a boot config has the bytes that it has without them.
func TestCommentsTakeOnlySpareRoom(t *testing.T) {
	for _, profile := range []string{"debian12-containerd", "flatcar-containerd"} {
		text := strings.Replace(withWorkers(1), "debian12-containerd", profile, 1) +
			"  platform: libvirt\n  kubernetes: {renewCertificates: true}\n"
		var problems problem.List
		result, err := From(Source{Name: "cluster.yaml", Text: []byte(text)}, ForTests(), &problems)
		if err != nil || problems.Failed() {
			t.Fatal(err, problems.Sorted())
		}
		g := &generator{Result: *result}
		for _, commented := range result.Machines {
			m := commented.WithComments(false)
			large, small := tryEncode(commented).size, tryEncode(m).size
			if large < small+10<<10 {
				t.Fatalf("%s: %d bytes with comments, %d without", profile, large, small)
			}
			if m.BootDigest(result.Cluster) != commented.BootDigest(result.Cluster) {
				t.Errorf("%s: comments change the digest", profile)
			}
			for limit, want := range map[int]bool{large/9*10 + 10: true, large/9*10 - 10: false, small/9*10 + 10: false, small: false} {
				m.Config.UserDataLimit = limit
				got := g.encodeWithinSizeLimit(m)
				if !bytes.Equal(got.doc.Files[0].Data, tryEncode(m.WithComments(want)).doc.Files[0].Data) {
					t.Errorf("%s: %s has %d bytes for a limit of %d", profile, m.Config.Name, got.size, limit)
				}
				if withCommentsIfTheyFit(m).HasComments() != want {
					t.Errorf("%s: gen apply has another form than the boot config for a limit of %d", profile, limit)
				}
			}
		}
	}
}
