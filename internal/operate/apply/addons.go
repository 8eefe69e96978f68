package apply

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
)

// addonDir is the directory on control planes that holds charts, Helm values and manifests.
const addonDir = "/etc/muster/manifests/"

// addon is a manifest or a Helm chart. A digest of its contents identifies it, because its index changes when another
// add-on is inserted.
type addon struct {
	name, digest string
	// variable is the name of the job's array variable to which item is added to install the add-on.
	variable, item string
	isChart, isCNI bool
	// namespace is the release namespace of a chart, or the default namespace of a manifest.
	namespace string
	// file is the path of the chart or manifest on a control plane.
	file string
	// fileDigest is the SHA-256 of the chart or manifest. valuesDigest, url and version may be empty.
	fileDigest, valuesDigest, url, version string
}

// addonInventory is a run's information about the add-ons.
type addonInventory struct {
	// wantedAddons come from the spec. addonsOnDisk come from the founder's files, as they were before the run.
	wantedAddons, addonsOnDisk []addon
	// addonFiles has the contents of charts, values files and manifests, keyed by their SHA-256.
	addonFiles map[string][]byte
	// inspections is keyed by the add-on's digest.
	inspections map[string]addonInspection
	// clusterObjects is a cache. It is nil until an inspection needs it.
	clusterObjects *clusterWideObjects
	// deletions are the data-holding objects that were removed from a chart, and that -overwrite names.
	deletions []plannedDeletion
	// lacksAddonRecord is true if neither the cluster's record nor a machine shows which add-ons were installed.
	lacksAddonRecord bool
	// onlyCNI is true if the run only repairs the CNI plugin.
	onlyCNI bool
}

func (r *runRequest) parseAddons(conf change.NodeConf, files change.Record) (all []addon) {
	of := func(file string) string { return change.ParseFileMetadata(files[file]).Digest }
	for _, file := range conf.List("MANIFESTS") {
		all = append(all, addon{name: path.Base(file), digest: r.saltedDigest("add-on", of(file)), variable: "cni_files", item: file,
			isCNI: true, file: file, fileDigest: of(file)})
	}
	ofCNI, _ := strconv.Atoi(conf.Text("ADDONS_OF_NETWORK")) // the variable is empty if there are none
	for i, row := range conf.Rows("ADDON_NAMES", "ADDON_NAMESPACES", "ADDON_FILES", "ADDON_SHA256", "ADDON_VALUES",
		"ADDON_DEFAULT_NAMESPACES", "ADDON_URLS", "ADDON_CHARTS") {
		source, _, _ := strings.Cut(row[0], "?") // drop the query, which may contain credentials or a signature
		fileDigest := cmp.Or(row[3], of(row[2]))
		a := addon{variable: "addons", item: strconv.Itoa(i), isChart: row[1] != "", isCNI: i < ofCNI, namespace: cmp.Or(row[1], row[5]),
			file: row[2], fileDigest: strings.ToLower(fileDigest), valuesDigest: of(row[4]), url: row[6]}
		a.version = row[7][strings.LastIndex(row[7], ":")+1:]
		a.name = path.Join(a.namespace, path.Base(source))
		a.digest = r.saltedDigest("add-on", a.name, fileDigest, a.valuesDigest)
		all = append(all, a)
	}
	return all
}

// listAddons returns the spec's add-ons. The first call also initializes the add-on inventory, and completes the
// cluster's record from the founder's files.
func (s *clusterState) listAddons() []addon {
	if s.addonFiles != nil {
		return s.wantedAddons
	}
	founder := s.founder()
	s.addonInventory = addonInventory{wantedAddons: s.parseAddons(founder.Conf, founder.Desired), addonFiles: map[string][]byte{},
		addonsOnDisk: s.parseAddons(founder.LiveConf, founder.OnDisk), inspections: map[string]addonInspection{}}
	for file, f := range founder.Files {
		if strings.HasPrefix(file, addonDir) {
			s.addonFiles[plan.FileDigest(f)] = f.Contents
		}
	}
	if len(s.record.LastApplied)+len(s.record.Addons)+len(s.record.AddonStates) == 0 {
		s.initAddonRecord(founder)
	}
	if slices.ContainsFunc(s.wantedAddons, func(a addon) bool { return s.record.Addons[a.digest] == "" }) {
		for i, quoted := range s.parseAddons(founder.Conf, recordWithQuotedManifests(founder.MachineDiff)) {
			if name := s.record.Addons[quoted.digest]; name != "" {
				s.record.Addons[s.wantedAddons[i].digest] = name
			}
		}
	}
	return s.wantedAddons
}

// recordWithQuotedManifests returns a machine's desired record, with the digests that the CNI manifests have when they
// use quoted strings instead of YAML literal blocks. Earlier releases wrote flannel's manifest that way, and a cluster
// with that form does not need a reinstallation.
func recordWithQuotedManifests(m *change.MachineDiff) change.Record {
	parts := maps.Clone(m.Desired)
	for _, file := range m.Conf.List("MANIFESTS") {
		f := m.Files[file]
		if f.Source != "" { // a manifest from the user is never reformatted
			continue
		}
		var objects []any
		for _, o := range decode.Objects(f.Contents) {
			objects = append(objects, o)
		}
		if quoted, err := yamltext.MarshalQuoted(objects...); err == nil {
			f.Contents = quoted
			parts[file] = plan.FileDigest(f)
		}
	}
	return parts
}

func addonNamesByDigest(addons []addon) map[string]string {
	names := map[string]string{}
	for _, a := range addons {
		names[a.digest] = a.name
	}
	return names
}

// replacedAddonDigest returns the digest of the installed add-on that next replaces, or "".
func (c *clusterWideState) replacedAddonDigest(next addon) string {
	for _, digest := range slices.Sorted(maps.Keys(c.record.Addons)) {
		if c.record.Addons[digest] == next.name && addonNamesByDigest(c.wantedAddons)[digest] == "" {
			return digest
		}
	}
	return ""
}

// checkImmutableCNISettings refuses the run if the spec has a different CNI plugin than the founder's files, or
// different IP pools than the installed plugin.
// The pools come from the deployed Helm release, because the control plane's files may be ahead of or behind it.
func (p *clusterPlanner) checkImmutableCNISettings(founder *comparedMachine) {
	if slices.Contains(p.Keep, "cni") {
		return
	}
	was, err := plan.ReadImmutableConfig(founder.Observed.ReadFile)
	if err != nil {
		p.plan.Warnings.Addf(code.DriftUnknown, founder.Name,
			"%v, so gen cannot tell whether the spec has another CNI plugin or backend than the "+
				"cluster, which would cut its pods off: check that yourself", err)
		return
	}
	if values := p.deployedCNIValues(); values != nil {
		was.SetIPAMFromValues(values)
	}
	for _, refusal := range plan.CNIChangeRefusals(was, founder.Immutable) {
		p.plan.Refusals.Add(code.SettingImmutable, "", refusal.Message+" (if you have changed it manually, add -keep cni)")
	}
}

// deployedCNIValues returns the Helm values of the CNI plugin's release, which may be older or newer than a machine's
// files. It returns nil if no release is deployed, or if the release has drifted and this run does not overwrite it.
func (p *clusterPlanner) deployedCNIValues() object {
	charts := pick.Where(p.wantedAddons, func(a addon) bool { return a.isCNI && a.isChart })
	if len(charts) == 0 {
		return nil
	}
	plugin := charts[len(charts)-1] // any earlier charts only install CRDs
	revisions := p.inspections[plugin.digest].revisions
	if len(revisions) == 0 || !revisions[0].IsDeployed() || p.isBlockedByDrift(plugin) {
		return nil
	}
	return revisions[0].Values
}

// checkTunnelPorts refuses to close tunnel ports in the same run that changes the CNI plugin. Machines change before
// add-ons, so the firewall would break the pod network of the old plugin.
func (p *clusterPlanner) checkTunnelPorts(cni []addon) {
	if !slices.ContainsFunc(cni, func(a addon) bool { return p.record.Addons[a.digest] == "" }) {
		return
	}
	for _, m := range p.machines {
		if closed := m.Firewall().ClosedTunnelPorts(); len(closed) > 0 {
			p.plan.Refusals.Addf(code.FirewallBlocksTraffic, m.Name,
				"the firewall would close %s before the CNI plugin changes: keep that in firewallPorts for this "+
					"run, or change the plugin manually and pass its add-on to -keep", strings.Join(closed, ", "))
		}
	}
}
