package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/templates"
)

// addon is a manifest or a chart. It is known by its contents, because its index changes when another one is added.
type addon struct {
	name, digest string
	// variable is the array of the job that gets item.
	variable, item string
}

func (r *run) addonsIn(conf change.Conf, files change.Record) (all []addon) {
	digest := func(parts ...string) string { return r.digest("add-on", parts...) }
	of := func(file string) string { return change.Describe(files[file]).Digest }
	for _, file := range conf.List("MANIFESTS") {
		all = append(all, addon{path.Base(file), digest(of(file)), "cni_files", file})
	}
	for i, row := range conf.Rows("ADDON_NAMES", "ADDON_NAMESPACES", "ADDON_FILES", "ADDON_SHA256", "ADDON_VALUES") {
		name, _, _ := strings.Cut(row[0], "?") // a URL may have a login or a signature
		name = path.Join(row[1], path.Base(name))
		all = append(all, addon{name, digest(name, cmp.Or(row[3], of(row[2])), of(row[4])), "addons", strconv.Itoa(i)})
	}
	return all
}

// withQuotedManifests returns a machine's parts with the digests that the CNI plugin's manifests have without literal blocks.
// Earlier releases wrote flannel's so, and a cluster that has got it need not get the same objects again.
func withQuotedManifests(m *change.Machine) change.Record {
	parts := maps.Clone(m.Desired)
	for _, file := range m.Conf.List("MANIFESTS") {
		f := m.Files[file]
		if f.Source != "" { // the user's, as it is
			continue
		}
		var objects []any
		for _, o := range decode.Objects(f.Contents) {
			objects = append(objects, o)
		}
		if quoted, err := yamltext.MarshalQuoted(objects...); err == nil {
			f.Contents = quoted
			parts[file] = plan.Digest(f)
		}
	}
	return parts
}

func namesByDigest(addons []addon) map[string]string {
	names := map[string]string{}
	for _, a := range addons {
		names[a.digest] = a.name
	}
	return names
}

// installed returns the digest of the add-on that a new one replaces, or "".
func (r *run) installed(next addon, wanted []addon) string {
	for _, digest := range slices.Sorted(maps.Keys(r.record.Addons)) {
		if r.record.Addons[digest] == next.name && namesByDigest(wanted)[digest] == "" {
			return digest
		}
	}
	return ""
}

// checkCNI refuses another CNI plugin than the one in the founder's files.
func (r *run) checkCNI(founder *machine) {
	if slices.Contains(r.Keep, "cni") {
		return
	}
	was, err := plan.ImmutableOf(founder.Observed.Read)
	if err != nil {
		r.plan.Warnings.addf(founder.name, "%v, so gen cannot tell whether the spec has another CNI plugin or backend than the "+
			"cluster, which would cut its pods off: check that yourself", err)
		return
	}
	for _, why := range plan.CNIRefusals(was, founder.Immutable) {
		r.plan.Refusals.add("", why+" (if you have changed it by hand, add -keep cni)")
	}
}

func (r *run) compareAddons(founder *machine) {
	r.checkCNI(founder)
	wanted := r.addonsIn(founder.Conf, founder.Desired)
	for i, quoted := range r.addonsIn(founder.Conf, withQuotedManifests(founder.Machine)) {
		if name := r.record.Addons[quoted.digest]; name != "" {
			r.record.Addons[wanted[i].digest] = name
		}
	}
	for _, a := range wanted {
		switch {
		case r.record.Addons[a.digest] != "":
		case slices.Contains(r.Keep, a.name):
			r.record.Addons[a.digest] = a.name
			r.plan.Changes.addf("", "keep the add-on %s as it is", a.name)
		case r.hasAllPlanes():
			r.addons = append(r.addons, a)
			r.plan.Changes.addf("", "install the add-on %s", a.name)
			title := "the add-on " + a.name
			r.edits = append(r.edits, edit{title: title, part: title, was: r.installed(a, wanted), is: a.digest})
			if path.Base(a.name) == "cilium" {
				r.plan.Warnings.add("", "Cilium's agents read most values only when they start: the value rollOutCiliumPods: true "+
					"restarts them")
			}
		default:
			r.plan.NotApplied.addf("", "the add-on %s; %s", a.name, needsAllPlanes)
		}
	}
	charts, _ := strconv.Atoi(founder.Conf.Text("ADDONS_OF_NETWORK")) // it is empty for none
	r.checkTunnels(wanted[:len(founder.Conf.List("MANIFESTS"))+charts])
	if !r.hasAllPlanes() {
		return
	}
	if len(r.addons) == 0 {
		r.record.Rollouts = nil
	}
	// An old form is forgotten before the new one is installed. If that fails halfway, the old spec installs it again.
	names := namesByDigest(wanted)
	for _, name := range change.Without(slices.Sorted(maps.Values(r.record.Addons)), slices.Collect(maps.Values(names))) {
		r.plan.Warnings.addf("", "the add-on %s has left the spec, and stays in the cluster: remove it with kubectl or helm", name)
	}
	maps.DeleteFunc(r.record.Addons, func(digest, _ string) bool { return names[digest] == "" })
}

// checkTunnels keeps a firewall from cutting the pod network, because machines change before add-ons do.
func (r *run) checkTunnels(cni []addon) {
	if !slices.ContainsFunc(cni, func(a addon) bool { return r.record.Addons[a.digest] == "" }) {
		return
	}
	for _, m := range r.machines {
		if closed := m.ClosedTunnels(); len(closed) > 0 {
			r.plan.Refusals.addf(m.name, "the firewall would close %s before the CNI plugin changes: keep that in firewallPorts for "+
				"this run, or change the plugin by hand and name its add-on with -keep", strings.Join(closed, ", "))
		}
	}
}

// installAddons finds the files on the machine, where the phase before has put them.
func (r *run) installAddons(ctx context.Context) error {
	m := r.founder()
	j := r.newJob(m, templates.StepAddons)
	for _, a := range r.addons {
		j.add(a.variable, a.item)
	}
	if err := r.awaitReconnects(ctx); err != nil {
		return err
	}
	if err := r.noteRollouts(ctx); err != nil {
		return err
	}
	if err := r.runJob(ctx, j); err != nil {
		return fmt.Errorf("%s: %w", m.name, err)
	}
	if err := r.awaitRollouts(ctx); err != nil {
		return err
	}
	r.record.Rollouts = nil
	maps.Copy(r.record.Addons, namesByDigest(r.addons))
	return r.saveCluster(ctx)
}
