package apply

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/terminal"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/drift"
	"muster/templates"
)

// addonExecutor applies the changes to the spec's add-ons and to kubeadm's add-ons (CoreDNS and kube-proxy).
type addonExecutor struct{ *planExecutor }

// takeFieldOwnership makes Muster the field manager of the add-on objects that it has installed earlier. It must run
// before the machines get new manifests, because only the old manifests prove that Muster wrote these fields.
func (c *planExecutor) takeFieldOwnership(ctx context.Context) {
	for _, a := range c.wantedAddons {
		for _, claim := range c.inspections[a.digest].Transfers {
			if err := claim.Apply(ctx, c.API); err != nil { // only warn: a webhook that is down must not block its own fix
				c.Warnf(code.DriftUnknown, "", "a later change of the add-on %s may be reported as drift: %v", a.name, err)
			}
		}
	}
}

// installAddons installs the new and changed add-ons, and waits for their pods. An earlier phase must have copied
// their files to the founder.
func (c *addonExecutor) installAddons(ctx context.Context) error {
	if err := c.controlPlane.AwaitReconnects(ctx); err != nil {
		return err
	}
	if err := c.recheckDrift(ctx); err != nil {
		return err
	}
	if err := c.protectData(ctx); err != nil {
		return err
	}
	if err := c.recordWorkloadBaseline(ctx); err != nil {
		return err
	}
	if err := c.recordDaemonSetBaseline(ctx); err != nil {
		return err
	}
	failure := c.runJob(ctx, c.addonJob())
	if err := errors.Join(failure, c.recordRevisions(ctx)); err != nil {
		return markIfCNIFailure(fmt.Errorf("%s: %w", c.founder().Name, err), c.failedAddons(failure)...)
	}
	if err := c.cleanUpAfterUpgrades(ctx); err != nil {
		return err
	}
	if err := c.awaitDaemonSetRollouts(ctx); err != nil {
		return err
	}
	if err := c.awaitWorkloads(ctx); err != nil {
		return err
	}
	c.record.Rollouts = nil
	for _, a := range c.addons {
		c.record.Addons[a.digest] = a.name
		c.record.AddonStates[a.name] = change.AddonState{Revisions: c.record.AddonStates[a.name].Revisions}
	}
	return c.record.Save(ctx, c.API)
}

// cleanUpAfterUpgrades reads the releases that the job has deployed, and removes the temporary data protection. It
// also removes the field managers of Flux and Argo CD from the add-ons that -overwrite names.
func (c *addonExecutor) cleanUpAfterUpgrades(ctx context.Context) error {
	releases, err := c.readReleases(ctx, c.addons)
	if err != nil {
		return err
	}
	c.unprotectData(ctx, releases)
	workloads, err := listWorkloads(ctx, c.API, "Deployment", "StatefulSet", "DaemonSet")
	if err != nil {
		return err
	}
	for _, a := range c.addons {
		found := c.inspections[a.digest]
		found.Release = releases[a.name]
		c.inspections[a.digest] = found
		c.skipOrphanedWorkloads(a, workloads)
		if !c.isOverwriteRequested(a) {
			continue
		}
		objects := found.declaredObjects()
		for _, w := range workloads {
			if w.Release() == a.name && !w.IsDeclaredIn(objects) {
				objects = append(objects, w.AsObject())
			}
		}
		if err := drift.RemoveGitOpsManagers(ctx, c.API, objects); err != nil {
			return fmt.Errorf("the add-on %s: %w", a.name, err)
		}
	}
	return nil
}

// recheckDrift inspects the add-ons again just before their installation, because updating the machines may have taken
// hours since the plan was made.
func (c *addonExecutor) recheckDrift(ctx context.Context) error {
	inspector := &addonInspector{c.Session, c.clusterState}
	c.clusterObjects = nil
	for _, a := range c.addons {
		if !a.isChart {
			if _, err := inspector.readAddonFile(ctx, a.fileDigest, a.url); err != nil && !c.isOverwriteRequested(a) {
				return fmt.Errorf("the add-on %s: %w; to check its URL and sha256, run:\n  %s", a.name, err, c.Hints.Command("check",
					"-online"))
			}
		}
		found := inspector.inspect(ctx, a)
		found.rendered = c.inspections[a.digest].rendered
		c.inspections[a.digest] = found
		if c.isBlockedByDrift(a) {
			return fmt.Errorf("no add-on was installed, because since the plan %s", driftAdvice(a, c.inspections[a.digest]))
		}
	}
	c.takeFieldOwnership(ctx)
	return nil
}

func (c *addonExecutor) addonJob() *applyJob {
	j := c.jobs.newJob(c.founder(), templates.StepAddons)
	if c.onlyCNI {
		j.addTemporaryAddonFiles()
	}
	j.Add("overwritten", c.Overwrite...)
	for _, a := range c.addons {
		j.Add(a.variable, a.item)
		found := c.inspections[a.digest]
		// Helm's client-side patch of a custom resource ignores the live object, so an upgrade without force would not
		// reset it. Other upgrades are not forced, because that would remove what a user has added, such as an IP pool
		// of Calico.
		if a.isChart && (c.isOverwriteRequested(a) || found.hasOtherFailedRevision()) {
			j.Add("forced_addons", a.item)
		}
		if c.isOverwriteRequested(a) || len(found.Scaled) == 0 {
			continue
		}
		j.Add("scaled_addons", a.item)
		for _, s := range found.Scaled {
			j.Add("kept_replicas", fmt.Sprintf("%s/%s/%s=%d", s.Kind, s.Namespace, s.Name, s.Replicas))
		}
	}
	return j
}

// recordRevisions marks the Helm revisions that the job has written as trusted, including failed ones. It also warns
// about the CRDs that the job did not replace.
func (c *addonExecutor) recordRevisions(ctx context.Context) error {
	if !slices.ContainsFunc(c.addons, func(a addon) bool { return a.isChart }) {
		return nil
	}
	for _, a := range c.addons {
		if !a.isChart {
			continue
		}
		revisions, err := drift.ReadRelease(ctx, c.API, a.namespace, path.Base(a.name))
		if err != nil {
			return err
		}
		wanted := (&addonInspector{c.Session, c.clusterState}).helmInputs(ctx, a)
		c.trustRevisions(a, slices.DeleteFunc(revisions,
			func(r drift.Revision) bool { return r.Inputs() != wanted && !c.isTrustedRevision(a, r) }))
	}
	if err := c.record.Save(ctx, c.API); err != nil {
		return err
	}
	seen, err := c.Call(ctx, c.founder().Node, c.Timeout, "kept_crds", nil)
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(seen["kept_crds"]))) {
		name, rest, _ := strings.Cut(terminal.Masked(strings.TrimSpace(line)), " ")
		crd, why, _ := strings.Cut(rest, " ")
		c.Warnf(code.DriftKept, "", "the CRD %s differs from the chart's and was kept, because %s\n"+
			"to replace it, add: -overwrite %s -overwrite %s", crd, why, name, crd)
	}
	return err
}
