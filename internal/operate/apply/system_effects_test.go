package apply

import (
	"slices"
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/test/support/fake"
)

// jobsFor returns the jobs with which w1 would download and change, as lines of "VARIABLE: ITEMS".
func (c *fakeCluster) jobsFor(patches ...string) (download, changes string) {
	c.T.Helper()
	r := builderFor(c.T, Config{Spec: specWith(c.T, patches...)})
	i := slices.IndexFunc(r.Spec.Machines, func(m plan.Machine) bool { return m.Config.Name == "w1" })
	w, err := change.NewDesiredState(r.Spec.Machines[i], r.Spec.Input)
	must(c.T, err)
	compared, err := change.Compare(w, c.Machines["w1"].Look(), "amd64", change.UserChoices{})
	must(c.T, err)
	m := &comparedMachine{Node: &session.Node{Name: "w1"}, MachineDiff: compared}
	text := func(j *applyJob) string {
		lines := "steps:"
		for _, s := range j.Steps {
			lines += " " + s.ID()
		}
		lines += "\n"
		for name, items := range j.Variables {
			lines += name + ": " + strings.Join(items, ",") + "\n"
		}
		return lines
	}
	return text(r.downloadJob(m)), text(r.machineJob(m))
}

func TestCAsAreAddedChangedAndRemoved(t *testing.T) {
	const file = "/usr/local/share/ca-certificates/muster-1.crt"
	c := start(t)
	for _, step := range [][2]string{{"[./ca1.crt]", "add " + file}, {"[./ca2.crt]", file}, {"[]", "remove " + file}} {
		patch := "trustedCAs: " + step[0]
		download, changes := c.jobsFor(patch)
		says(t, download, "steps: .*apply/trust", "file_paths: "+file)
		says(t, changes, "steps: .*apply/trust apply/runtime")
		says(t, c.to(Config{}, patch), "trustedCAs: "+step[1]+"; .* the runtime restarts", succeeds)
		c.agrees(patch)
	}
	says(t, c.to(Config{}, "files: [{path: /usr/local/share/ca-certificates/a/b.crt, source: ./ca1.crt}]"), "trustedCAs: add .*b.crt")
}

func TestDockerIsDrainedForACA(t *testing.T) {
	const docker = "profile: debian12-docker"
	says(t, start(t, docker).to(Config{}, docker, "trustedCAs: [./ca1.crt]"), "w1.* drain", "Docker restarts", succeeds)
}

func TestLinksAreMadeChangedAndRemoved(t *testing.T) {
	c := start(t, "files: [{path: /opt/x, link: first}]")
	c.agrees("files: [{path: /opt/x, link: first}]")
	for _, step := range []struct{ entry, text, access string }{
		{"link: /srv/second", "/srv/second\n", "link:root:root"},
		{"contents: plain", "plain", "644:root:root"},
		{"link: ../third", "../third\n", "link:root:root"},
	} {
		patch := "files: [{path: /opt/x, " + step.entry + "}]"
		says(t, c.to(Config{}, patch), "files: /opt/x", succeeds)
		if got := c.Machines["w1"].Files["/opt/x"]; got != (fake.File{Text: step.text, Access: step.access}) {
			t.Errorf("%s has led to %v", step.entry, got)
		}
		c.agrees(patch)
	}
	says(t, c.to(Config{}), "files: remove /opt/x", succeeds)
}

func TestLinksReplaceNothingUnasked(t *testing.T) {
	const patch = "files: [{path: /opt/x, link: /srv/x}]"
	c := start(t)
	c.Machines["w1"].Answers["links"] = plan.SymlinkRecordValue("/srv/other") + " /opt/x\n"
	says(t, c.to(Config{}, patch), "/opt/x exists, and Muster has not written it")
	c.Machines["w1"].Answers["links"] = "folder /opt/x\n"
	says(t, c.to(Config{}, patch), "w1.*a directory is in the place of the link")
}

func TestLinkBecomesAFolderInTwoRuns(t *testing.T) {
	const patch = "files: [{path: /opt/app/data, contents: new}]"
	c := start(t, "files: [{path: /opt/app, link: /srv/app}]")
	says(t, c.to(Config{}, patch), "remove /opt/app", "not applied: .*removes the link /opt/app first", succeeds)
	says(t, c.to(Config{}, patch), "add /opt/app/data", "!not applied", succeeds)
}

// cloud-init has written the file through a link of the image.
func TestFileBehindALinkOfTheImageBecomesALink(t *testing.T) {
	c := start(t, "files: [{path: /etc/rmt, contents: ours}]")
	c.Machines["w1"].Answers["links"] = plan.SymlinkRecordValue("/usr/sbin/rmt") + " /etc/rmt\n"
	says(t, c.to(Config{}, "files: [{path: /etc/rmt, link: /srv/rmt}]"), "!edited", succeeds)
}

func TestDroppedRevocationIsNamed(t *testing.T) {
	c := start(t, "revoked: [nodes/w7, pools/burst]")
	says(t, c.to(Config{Common: dryRun}, "revoked: [nodes/w7]"), "warning: burst has left the list revoked", "!w7 has left")
	says(t, c.to(Config{Common: dryRun}), "warning: w7 has left the list revoked")
}

func TestReadersOfChangedFilesRestart(t *testing.T) {
	const kept = "{path: /etc/same.conf, contents: a}"
	const patch = "files: [" + kept + ", {path: /etc/multipath.conf, contents: a}, {path: /etc/nftables.conf, contents: a}, " +
		"{path: /etc/modprobe.d/a.conf, contents: a}]"
	c := start(t, "files: ["+kept+"]")
	c.Machines["w1"].Answers["readers"] = "restart multipathd.service /etc/multipath.conf\nrestart same.service /etc/same.conf\n" +
		"early nftables.service /etc/nftables.conf\n"
	_, changes := c.jobsFor(patch)
	says(t, changes, "steps: .*apply/readers", "readers: restart multipathd.service\n")
	_, changes = c.jobsFor(patch, "units: [{name: multipathd.service, mask: true}]")
	says(t, changes, "!readers")
	says(t, c.to(Config{}, patch), "w1 .*/etc/nftables.conf; multipathd.service restarts\n", "!same.service",
		"the change of /etc/modprobe.d/a.conf, the change of /etc/nftables.conf, until the machine restarts")
}

func TestHoldsFollowTheVersions(t *testing.T) {
	c := start(t, "packages: {extra: [tree=1.0-1]}")
	for _, step := range [][2]string{{"tree=2.0-1", "add tree=2.0-1, remove tree=1.0-1"}, {"tree", "remove tree=2.0-1"}} {
		patch := "packages: {extra: [" + step[0] + "]}"
		_, changes := c.jobsFor(patch)
		says(t, changes, "steps: .*apply/holds", "packages: "+step[0]+"\n")
		says(t, c.to(Config{}, patch), "holds: "+step[1], "!was removed from the spec", succeeds)
		c.agrees(patch)
	}
}
