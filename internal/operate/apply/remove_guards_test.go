package apply

import (
	"testing"

	"muster/internal/operate/remove"
	"muster/test/support/fake"
)

func TestLearnerHasNoVoteInARemoval(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 cp4")
	c := start(t, all)
	c.Members[3]["isLearner"] = true
	c.Machines["cp3"].Answers["etcd"] = ""
	says(t, c.removes(remove.Removal{Node: "cp2"}, all), "refused: without it etcd would lose its quorum")
}

func TestLocalVolumeOfAMachineThatIsOffNeedsConsent(t *testing.T) {
	c := start(t)
	c.AddLocalVolume("w1")
	c.Machines["w1"].SwitchOff()
	says(t, c.removes(remove.Removal{Node: "w1", Off: true}), "refused: .*db/data")
}
