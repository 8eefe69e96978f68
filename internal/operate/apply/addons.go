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

// addonDir has the charts, values and manifests on control planes.
const addonDir = "/etc/muster/manifests/"

// addon is a manifest or a chart. It is known by its contents, because its index changes when another one is added.
type addon struct {
	name, digest string
	// variable is the array of the job that gets item.
	variable, item string
	isChart, isCNI bool
	// namespace is a chart's, or the default of a manifest.
	namespace string
	// file is the path of the chart or manifest on a control plane.
	file string
	// fileDigest is the SHA-256 of the chart or manifest. The other fields may be empty.
	fileDigest, valuesDigest, url, version string
}

// addonInventory is what a run knows about the add-ons.
type addonInventory struct {
	// addonsOnDisk are those of the founder's files before the run.
	wantedAddons, addonsOnDisk []addon
	// addonFiles has charts, values and manifests by their SHA-256.
	addonFiles map[string][]byte
	// inspections are by the add-ons' digests.
	inspections map[string]addonInspection
	// clusterObjects is nil until an inspection needs it.
	clusterObjects *clusterWideObjects
	// deletions are the objects that leave a chart, and that -overwrite names.
	deletions []plannedDeletion
	// lacksAddonRecord is true if neither the cluster nor a machine knows what was installed.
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
	ofCNI, _ := strconv.Atoi(conf.Text("ADDONS_OF_NETWORK")) // it is empty for none
	for i, row := range conf.Rows("ADDON_NAMES", "ADDON_NAMESPACES", "ADDON_FILES", "ADDON_SHA256", "ADDON_VALUES",
		"ADDON_DEFAULT_NAMESPACES", "ADDON_URLS", "ADDON_CHARTS") {
		source, _, _ := strings.Cut(row[0], "?") // a URL may have a login or a signature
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

// listAddons returns the spec's add-ons. Its first call also completes the record with what the founder knows.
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

// recordWithQuotedManifests returns a machine's parts with the digests that the CNI plugin's manifests have without literal blocks.
// Earlier releases wrote flannel's so, and a cluster that has got it need not get the same objects again.
func recordWithQuotedManifests(m *change.MachineDiff) change.Record {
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

// replacedAddonDigest returns the digest of the add-on that a new one replaces, or "".
func (c *clusterWideState) replacedAddonDigest(next addon) string {
	for _, digest := range slices.Sorted(maps.Keys(c.record.Addons)) {
		if c.record.Addons[digest] == next.name && addonNamesByDigest(c.wantedAddons)[digest] == "" {
			return digest
		}
	}
	return ""
}

// checkImmutableCNISettings refuses another CNI plugin than the one in the founder's files, and other pools than the plugin has.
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
	for _, why := range plan.CNIChangeRefusals(was, founder.Immutable) {
		p.plan.Refusals.Add(code.SettingImmutable, "", why+" (if you have changed it manually, add -keep cni)")
	}
}

// deployedCNIValues returns the values of the CNI plugin's release, which may be older or newer than a machine's files. It
// returns nil if there is no release, or if it has drifted and the run leaves it alone.
func (p *clusterPlanner) deployedCNIValues() object {
	charts := pick.Where(p.wantedAddons, func(a addon) bool { return a.isCNI && a.isChart })
	if len(charts) == 0 {
		return nil
	}
	plugin := charts[len(charts)-1] // those before it bring CRDs
	revisions := p.inspections[plugin.digest].revisions
	if len(revisions) == 0 || !revisions[0].IsDeployed() || p.isBlockedByDrift(plugin) {
		return nil
	}
	return revisions[0].Values
}

// checkTunnelPorts keeps a firewall from cutting the pod network, because machines change before add-ons do.
func (p *clusterPlanner) checkTunnelPorts(cni []addon) {
	if !slices.ContainsFunc(cni, func(a addon) bool { return p.record.Addons[a.digest] == "" }) {
		return
	}
	for _, m := range p.machines {
		if closed := m.ClosedTunnelPorts(); len(closed) > 0 {
			p.plan.Refusals.Addf(code.FirewallBlocksTraffic, m.Name,
				"the firewall would close %s before the CNI plugin changes: keep that in firewallPorts for this "+
					"run, or change the plugin manually and pass its add-on to -keep", strings.Join(closed, ", "))
		}
	}
}
