package diff

import (
	"path"
	"reflect"

	"muster/internal/outdir"
)

// compareMachineListings adds the manifest to the report if its machine list changes and no other file shows the
// change. An example is the MAC address of a node that uses DHCP.
func (c *comparison) compareMachineListings(written, wanted outdir.Listing) {
	note := "its list of machines would change"
	switch {
	case len(c.written) == 0, reflect.DeepEqual(written, wanted):
		return
	case written.Machines == nil:
		note = "has no list of machines yet, which Terraform and other tools read: gen adds it"
	case c.report.Differs():
		return
	}
	for _, f := range c.report.Files {
		if f.Path == outdir.ManifestName {
			return
		}
	}
	c.report.Files = append(c.report.Files, File{Path: outdir.ManifestName, Change: Changed, Note: note})
}

// MachinesWithChangedBootConfig returns the names of the existing nodes and pools whose boot config changes.
// Provisioning tools replace a machine when its boot config changes.
func (r *Report) MachinesWithChangedBootConfig() (names []string) {
	reencoded := map[string]bool{}
	for _, f := range r.Files {
		if f.onlyForm {
			reencoded[path.Dir(f.Path)] = true
		}
	}
	for _, m := range r.Machines {
		if m.Effect == NextFirstBoot || m.Effect == NextCluster || reencoded[m.Folder] {
			names = append(names, path.Base(m.Folder))
		}
	}
	return names
}
