package apply

import (
	"strings"
	"testing"
)

const (
	firstMirror  = "mirror: {address: 192.168.31.5, ca: ./ca1.crt}"
	secondMirror = "mirror: {address: 192.168.31.6, ca: ./ca2.crt}"
	ownSource    = "/etc/apt/sources.list.d/own.list"
	siteClock    = "system: {ntp: {servers: [192.168.31.1]}}"
)

func TestMirrorIsAddedMovedAndRemoved(t *testing.T) {
	manifest := `manifests: [{url: "https://example.com/web.yaml", sha256: ` + strings.Repeat("a", 64) + "}]"
	c := start(t, siteClock, manifest)
	for _, step := range []struct{ mirror, ownSource, plan string }{
		{firstMirror, "enabled", `mirror: add \S+/debian-security.list, add \S+/debian.list, disable \S+/own.list\n`},
		{secondMirror, "disabled", `mirror: \S+/debian-security.list, \S+/debian.list\n`},
		{"{}", "disabled", `mirror: restore \S+/own.list\n`},
	} {
		for _, m := range c.Machines {
			m.Answers["sources"] = "enabled /etc/apt/sources.list.d/kubernetes.list\n" + step.ownSource + " " + ownSource + "\n"
		}
		download, changes := c.jobsFor(siteClock, manifest, step.mirror)
		says(t, download, "steps: .*apply/mirror")
		says(t, changes, "steps: .*apply/mirror")
		says(t, c.to(Config{}, siteClock, manifest, step.mirror), step.plan, `change \S+/kubernetes.list`, "!not applied",
			"!old digest", "!install the add-on", succeeds)
		c.agrees(siteClock, manifest, step.mirror)
		if step.mirror == secondMirror { // upstream has the file
			c.Machines["cp1"].Answers["digest_at_url"] = strings.Repeat("a", 64)
		}
	}
}

func TestMirrorStaysIfADisabledSourceWasEdited(t *testing.T) {
	c := start(t, siteClock, firstMirror)
	c.Machines["w1"].Answers["sources"] = "edited " + ownSource + "\n"
	says(t, c.to(Config{}, siteClock), "w1 +refused: "+ownSource+" was edited", "!==> machines")
}

// The machine would list the updates and packages of the sources that the run replaces.
func TestPlanDoesNotAskTheSourcesThatAMirrorReplaces(t *testing.T) {
	const tree = "packages: {extra: [tree]}"
	c := start(t, siteClock, firstMirror)
	for _, m := range c.Machines {
		m.Answers["updates"] = "listed\n"
		m.Answers["missing_downloads"] = "lacks packages 0\n"
	}
	says(t, c.to(Config{}, siteClock, firstMirror, tree), "refused: .* lack the package tree: run gen mirror -update")
	says(t, c.to(Config{Patch: true}, siteClock, tree), "not applied: its updates, because this run adds or removes the mirror", "!refused")
	says(t, c.to(Config{Patch: true}, siteClock, tree), "nothing to change", succeeds)
}

func TestMachinesWithPreinstalledPackagesGetAMirror(t *testing.T) {
	const preinstalled = "packages: {preinstalled: true}"
	c := start(t, siteClock, preinstalled)
	says(t, c.to(Config{}, siteClock, preinstalled, firstMirror), "registries: add", "!not applied", succeeds)
}
