package apply

import (
	"os"
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
)

const (
	extendedProfile = "profile: ./extended-profile.yaml"
	tunedProfile    = "profile: ./tuned-profile.yaml"
)

func TestExtendedProfileChangesWhatItAdds(t *testing.T) {
	c := start(t)
	says(t, c.to(Config{}, tunedProfile), "!not applied", succeeds)
	says(t, c.Events, "w1 files .*sysctl")
	c.agrees(tunedProfile)
	says(t, c.to(Config{}), "!another", succeeds) // and back
}

// withReleasedWorker reads testdata/released-facts.txt, which has RECORD_FACTS of the worker of baseSpec, as the gen of
// 5a62eba5 wrote them.
func withReleasedWorker(t *testing.T) *fakeCluster {
	c := start(t)
	facts, err := os.ReadFile("testdata/released-facts.txt")
	must(t, err)
	worker := c.Machines["w1"]
	record := string(facts)
	for line := range strings.Lines(worker.Files[change.RecordFile].Text) {
		if strings.Contains(line, " /") || strings.HasSuffix(line, " conf\n") {
			record += line
		}
	}
	worker.Put(change.RecordFile, record)
	return c
}

func TestDebianOfAReleaseReachesTheNewestKubernetes(t *testing.T) {
	c := withReleasedWorker(t)
	c.runContainerd("1.6.20")
	says(t, c.to(Config{Reboot: true}, containerd2), "add containerd.io", "!not applied", succeeds)
	const newest = "v1.38.0"
	for _, next := range []string{"v1.34.13", "v1.35.11", "v1.36.7", "v1.37.3", newest} {
		says(t, c.to(Config{}, containerd2, keepsIPVS, atVersion(next)), "kubelet "+next, "!not applied", "!containerd 1", succeeds)
	}
	c.agrees(containerd2, keepsIPVS, atVersion(newest))
}

func TestExtendedProfileUpgradesAMachineOfARelease(t *testing.T) {
	c := withReleasedWorker(t)
	says(t, c.to(Config{}, extendedProfile, newer), "!not applied", succeeds)
	c.agrees(extendedProfile, newer)
}

func TestProfileOfAnotherSystemIsNotApplied(t *testing.T) {
	t.Parallel()
	const version = "kubernetes: {version: v1.35.8}"
	for _, c := range []struct{ was, is string }{
		{"debian12-containerd", "debian13-containerd"},
		{"debian13-containerd", "ubuntu2404-containerd"},
		{"debian13-containerd", "./next-profile.yaml"},
		{"debian12-containerd", "debian12-crio"},
		{"flatcar-containerd", "fcos-containerd"},
	} {
		plan := newFake(t, specWith(t, version, "profile: "+c.was)).compare(specWith(t, version, "profile: "+c.is))
		says(t, c.is+"\n"+plan.String(), "not applied: the whole spec")
	}
}
