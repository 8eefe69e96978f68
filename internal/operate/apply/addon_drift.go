package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/operate/apply/drift"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/spec"
)

// addonInspection is the result of comparing an add-on with its live objects in the cluster.
type addonInspection struct {
	drift.Comparison
	// driftReason explains why installing the add-on requires -overwrite. It is empty if the add-on has not drifted.
	driftReason string
	// objects are the parsed objects of an add-on that is a manifest.
	objects []drift.Object
	// revisions are the Helm revisions of the chart's release. wanted has the chart version and values from the spec;
	// its version is empty if unknown.
	revisions []drift.Revision
	wanted    drift.ChartInputs
	drift.Release
	// rendered is set only for a release that has data-holding objects, and that the run would upgrade.
	rendered renderedChart
}

// clusterWideObjects caches the workloads and the data-holding objects of all namespaces.
type clusterWideObjects struct {
	workloads []workload
	holders   []drift.DataHolder
}

// declaredObjects returns the objects of a manifest, or of a chart's deployed revision.
func (i addonInspection) declaredObjects() []drift.Object {
	return slices.Concat(i.objects, i.Deployed)
}

// isDeployedAsSpecified reports whether the release is deployed with the spec's chart version and values.
func (i addonInspection) isDeployedAsSpecified() bool {
	return len(i.revisions) == 1 && i.revisions[0].IsDeployed() && i.revisions[0].Inputs() == i.wanted
}

// hasOtherFailedRevision reports whether the release has a failed revision whose version or values differ from the
// spec. Such a revision may have changed some objects.
func (i addonInspection) hasOtherFailedRevision() bool {
	return slices.ContainsFunc(i.revisions, func(r drift.Revision) bool { return !r.IsDeployed() && r.Inputs() != i.wanted })
}

// addonInspector compares the spec's add-ons with the cluster. It is read-only.
type addonInspector struct {
	*session.Session
	*clusterState
}

// inspectAll inspects the Helm release of each chart, and the objects of the add-ons that the run would install.
func (in *addonInspector) inspectAll(ctx context.Context) error {
	for _, a := range in.listAddons() {
		found := in.inspect(ctx, a)
		if len(found.Holders) > 0 && in.needsInstall(a) && (found.driftReason == "" || in.isOverwriteRequested(a)) {
			found.rendered = in.renderChart(ctx, a)
		}
		in.inspections[a.digest] = found
	}
	return context.Cause(ctx)
}

// inspect compares one add-on with the cluster. It reports an error as drift of that add-on, so that the error blocks
// no other change.
func (in *addonInspector) inspect(ctx context.Context, a addon) (found addonInspection) {
	var err error
	switch {
	case a.isChart:
		found, err = in.inspectChart(ctx, a)
	case in.needsInstall(a):
		found, err = in.inspectManifest(ctx, a)
	}
	if err != nil {
		found.driftReason = fmt.Sprintf("cannot be compared with the cluster (%v)", err)
	}
	return found
}

func (in *addonInspector) inspectChart(ctx context.Context, a addon) (found addonInspection, err error) {
	if found.revisions, err = drift.ReadRelease(ctx, in.API, a.namespace, path.Base(a.name)); err != nil {
		return found, err
	}
	unknown := pick.Where(found.revisions, func(r drift.Revision) bool { return !in.isTrustedRevision(a, r) })
	if len(unknown) > 0 || (len(found.revisions) > 0 && in.needsInstall(a)) {
		found.wanted = in.helmInputs(ctx, a)
	}
	for _, r := range unknown {
		isFrom := func(old addon) bool { return old.name == a.name && in.helmInputs(ctx, old) == r.Inputs() }
		if r.Inputs() != found.wanted && !slices.ContainsFunc(in.addonsOnDisk, isFrom) {
			found.driftReason = describeRevisionDrift(r, found.wanted)
			break
		}
	}
	if len(found.revisions) == 0 && slices.Contains(slices.Collect(maps.Values(in.record.Addons)), a.name) {
		found.driftReason = "no longer has a Helm release"
	}
	shared, err := in.readClusterWideObjects(ctx)
	if err != nil {
		return found, err
	}
	found.Release = drift.NewRelease(a.name, found.revisions, shared.holders)
	if !in.needsInstall(a) {
		found.driftReason = cmp.Or(found.driftReason, describeGitOpsDrift(a, shared.workloads))
		return found, nil
	}
	if len(found.revisions) > 0 {
		in.Progressf("  comparing the add-on %s with the cluster", a.name)
		comparer := drift.Comparer{API: in.API, Manager: drift.HelmManager}
		if found.Comparison, err = comparer.Compare(ctx,
			drift.ParseManifest([]byte(found.revisions[0].Manifest), a.namespace)); err != nil {
			return found, err
		}
	}
	if a.isCNI { // Edits by Calico's operator are not drift: it fills in defaults, and maintains the CRDs of its version.
		found.Edits = pick.Where(found.Edits, func(e drift.FieldEdit) bool { return e.Manager != "operator" })
	}
	blocking := pick.Where(found.Edits, func(e drift.FieldEdit) bool {
		return drift.IsGitOpsManager(e.Manager) || e.IsCRDSchemaEdit() || e.IsImageEdit()
	})
	if found.driftReason == "" && len(blocking) > 0 {
		found.driftReason = "has drifted: " + describeFieldEdits(blocking)
	}
	found.driftReason = cmp.Or(found.driftReason, describeGitOpsDrift(a, shared.workloads))
	return found, nil
}

// readClusterWideObjects lists the workloads and data-holding objects once, and caches them for the inspections of all
// charts.
func (in *addonInspector) readClusterWideObjects(ctx context.Context) (*clusterWideObjects, error) {
	if in.clusterObjects != nil {
		return in.clusterObjects, nil
	}
	workloads, err := listWorkloads(ctx, in.API, "Deployment", "StatefulSet", "DaemonSet")
	if err != nil {
		return nil, err
	}
	holders, err := drift.FindDataHolders(ctx, in.API)
	if err != nil {
		return nil, err
	}
	in.clusterObjects = &clusterWideObjects{workloads, holders}
	return in.clusterObjects, nil
}

// describeGitOpsDrift returns a message if a GitOps controller manages one of a chart's workloads, or "". It checks
// field managers, because Argo CD writes no Helm revision, and Flux may store its revisions in another namespace.
func describeGitOpsDrift(a addon, all []workload) string {
	for _, w := range all {
		if managers := pick.Where(w.Metadata.FieldManagers("f:spec"), drift.IsGitOpsManager); w.Release() == a.name && len(managers) > 0 {
			return fmt.Sprintf("has drifted: %s manages the %s", managers[0], w)
		}
	}
	return ""
}

func describeRevisionDrift(r drift.Revision, wanted drift.ChartInputs) string {
	installed := r.Inputs()
	text := fmt.Sprintf("has drifted: revision %d (%s) has version %s", r.Number, r.Info.Status, installed.Version)
	if installed.Values != wanted.Values {
		text += " with different values"
	}
	return text + ", and the spec has " + cmp.Or(wanted.Version, "a chart that cannot be downloaded")
}

// describeFieldEdits lists one edited field for each object. CRDs come first.
func describeFieldEdits(edits []drift.FieldEdit) string {
	schemas := pick.Where(edits, drift.FieldEdit.IsCRDSchemaEdit)
	seen := map[drift.ID]bool{}
	var texts []string
	for _, e := range slices.Concat(schemas, edits) {
		if !seen[e.ID] {
			texts = append(texts, fmt.Sprintf("%s has changed the %s (%s)", e.Manager, e.ID, e.Field))
		}
		seen[e.ID] = true
	}
	return problem.Names(texts)
}

func describeLostCRDFields(losses []drift.PrunedField) string {
	var texts []string
	for _, l := range losses {
		texts = append(texts, fmt.Sprintf("the %s %s would lose %s", l.Kind, path.Join(l.Namespace, l.Name), l.Field))
	}
	return problem.Names(texts)
}

func (in *addonInspector) inspectManifest(ctx context.Context, a addon) (found addonInspection, err error) {
	text, err := in.readAddonFile(ctx, a.fileDigest, a.url)
	// This run may install the CA or proxy that the download needs. recheckDrift tries again before the installation.
	if errors.Is(err, errAddonFileUnavailable) {
		return found, nil
	}
	if err != nil {
		return found, err
	}
	found.objects = drift.ParseManifest(text, a.namespace)
	var previous []drift.Object
	comparer := drift.Comparer{API: in.API, Manager: drift.MusterManager, Previous: func(id drift.ID) []drift.Object {
		if previous == nil {
			previous = in.readOldManifestObjects(ctx)
		}
		return pick.Where(slices.Concat(previous, found.objects), func(o drift.Object) bool { return o.ID == id })
	}}
	if found.Comparison, err = comparer.Compare(ctx, found.objects); err != nil {
		return found, err
	}
	if len(found.Edits) > 0 {
		found.driftReason = "has drifted: " + describeFieldEdits(found.Edits)
	} else if len(found.PrunedFields) > 0 {
		found.driftReason = "has a CRD without fields that are in use: " + describeLostCRDFields(found.PrunedFields)
	}
	return found, nil
}

func (in *addonInspector) readOldManifestObjects(ctx context.Context) []drift.Object {
	all := []drift.Object{}
	for _, old := range pick.Where(in.addonsOnDisk, func(a addon) bool { return !a.isChart }) {
		// If the old manifest is unavailable, changed objects count as drift.
		text, _ := in.readAddonFile(ctx, old.fileDigest, old.url)
		all = append(all, drift.ParseManifest(text, old.namespace)...)
	}
	return all
}

// helmInputs returns the chart version and values of an add-on. If a file cannot be read, the result may lack the
// version, and then matches no revision.
func (in *addonInspector) helmInputs(ctx context.Context, a addon) drift.ChartInputs {
	var values object
	if a.valuesDigest != "" {
		text, err := in.readAddonFile(ctx, a.valuesDigest, "")
		if err != nil {
			return drift.ChartInputs{}
		}
		for _, document := range decode.Objects(text) {
			values = document
		}
	}
	// This fails for a chart that is given by name and version, which only Helm can pull.
	chart, _ := in.readAddonFile(ctx, a.fileDigest, a.url)
	version, _ := spec.ReadChartVersion(chart)
	return drift.NewChartInputs(cmp.Or(version, a.version), values)
}

func (s *clusterState) isTrustedRevision(a addon, r drift.Revision) bool {
	return slices.Contains(s.record.AddonStates[a.name].Revisions, s.revisionDigest(r))
}

func (r *runRequest) revisionDigest(revision drift.Revision) string {
	inputs := revision.Inputs()
	return r.saltedDigest("revision", inputs.Version, inputs.Values)
}

var errAddonFileUnavailable = errors.New("the control plane cannot download its file, or the file has another digest")

// readAddonFile returns the chart, values file or manifest with the given SHA-256. It takes the file from the spec,
// from the founder's disk, or from a URL.
func (in *addonInspector) readAddonFile(ctx context.Context, digest, url string) ([]byte, error) {
	if text, known := in.addonFiles[digest]; known {
		return text, nil
	}
	request := []byte(digest + " " + url)
	seen, err := in.Call(ctx, in.founder().Node, in.Timeout, fmt.Sprint("addon_file ", len(request)), request)
	if err != nil {
		return nil, err
	}
	text := []byte(seen["file"])
	if plan.FileDigest(node.File{Contents: text}) != digest {
		return nil, errAddonFileUnavailable
	}
	in.addonFiles[digest] = text
	return text, nil
}
