package apply

import (
	"bytes"
	"slices"
	"testing"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/test/support/fake"
)

// d46729b0 did nothing for names in .local. With an unchanged spec, its machines get the unit, and nothing is refused.
func TestLocalDomainOnMachinesOfEarlierReleases(t *testing.T) {
	t.Parallel()
	const ntp = "system: {ntp: {servers: [ntp.corp.local]}}"
	const unitFile = node.UnitFolder + plan.LocalDomainUnit
	earlier, err := fake.Planned("testdata/cluster.yaml", fake.SpecText(t, ntp))
	must(t, err)
	for i, m := range earlier.Machines {
		files := slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return f.Path == node.LocalDomainScript })
		for j := range files {
			for _, entry := range []string{node.LocalDomainScript, unitFile, "'enabled unit:" + plan.LocalDomainUnit + "'"} {
				files[j].Contents = bytes.Replace(files[j].Contents, []byte(" "+entry), nil, 1)
			}
		}
		earlier.Machines[i].Config.Files = files
		earlier.Machines[i].Config.Units = slices.DeleteFunc(slices.Clone(m.Config.Units), func(u node.Unit) bool {
			return u.Name == plan.LocalDomainUnit
		})
	}
	c := newFake(t, earlier)
	says(t, c.to(Config{}, ntp), succeeds, "!not applied", "!refused", "!replace the machine", "!reboot")
	c.agrees(ntp)
	for name, m := range c.Machines {
		if m.Files[node.LocalDomainScript].Text == "" || m.Files[unitFile].Text == "" {
			t.Errorf("%s lacks the script or its unit", name)
		}
	}
}
