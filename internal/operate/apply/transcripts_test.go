package apply

import (
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/operate/remove"
	"muster/test/support/fake"
)

var transcripts = flag.String("transcripts", "", "write what each test's commands do into this empty folder")

// recordInto appends, because a test may have several clusters.
func (c *fakeCluster) recordInto(folder string) {
	c.Transcript = new(fake.Transcript)
	c.T.Cleanup(func() {
		name := fmt.Sprintf("%.200s.txt", url.PathEscape(c.T.Name()))
		file, err := os.OpenFile(filepath.Join(folder, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		must(c.T, err)
		_, err = file.WriteString(c.Transcript.String())
		must(c.T, errors.Join(err, file.Close()))
	})
}

func TestTranscripts(t *testing.T) {
	t.Parallel()
	small, large := fake.NodesNamed("cp1 w1 w2"), fake.NodesNamed("cp1 cp2 cp3 w1")
	for name, test := range map[string]struct {
		nodes string
		do    func(*fakeCluster)
	}{
		"upgrade":  {small, func(c *fakeCluster) { c.to(Config{Common: patient}, small, newer) }},
		"settings": {small, func(c *fakeCluster) { c.to(Config{Common: patient}, small, onlyAlice, newSysctl, newFlag) }},
		"undo": {small, func(c *fakeCluster) {
			c.Machines["cp1"].FailsAt = "kubelet"
			c.to(Config{Common: patient}, small, newMaxPods)
		}},
		"patch": {large, func(c *fakeCluster) {
			c.AnswerAll("updates", kernelUpdate)
			c.to(Config{Common: patient, Patch: true, Reboot: true, MaxUnavailable: limitOf(c.T, "2")}, large)
		}},
		"remove": {large, func(c *fakeCluster) {
			c.AddPod("web", "cp3", "ReplicaSet")
			c.On("evict", func() { c.AddPod("new", "w1", "ReplicaSet") })
			c.remove(c.T.Context(), Config{Common: patient, Spec: specWith(c.T, large)}, remove.Request{Node: "cp3"})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, test.nodes)
			c.Transcript = new(fake.Transcript)
			c.OverTLS = true
			test.do(c)
			file, got := "testdata/transcripts/"+name+".txt", c.Transcript.WithoutDigests()
			if *update {
				must(t, os.WriteFile(file, []byte(got), 0o644))
			}
			want, err := os.ReadFile(file)
			must(t, err)
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("%s (-) is not what the command does (+); if that is intended, add -update:\n%s", file, diff)
			}
		})
	}
}
