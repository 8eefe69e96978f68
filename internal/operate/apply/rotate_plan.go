package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/rendezvous/backup"
)

const rendezvousUnitFile = "/etc/systemd/system/muster-rendezvous.service"

// outdatedCredentials returns the paths of the files that a rotation still has to replace on a control plane.
func (m *comparedMachine) outdatedCredentials() []string {
	files := []string{plan.CAFile, "/etc/muster/rendezvous/node.crt", "/etc/muster/rendezvous/node.key"}
	if m.OnDisk[backup.SettingsPath] != "" {
		files = append(files, backup.SettingsPath)
	}
	return pick.Where(files, func(file string) bool { return !hasSameDigest(m.OnDisk[file], m.Desired[file]) })
}

func hasSameDigest(a, b string) bool {
	return change.ParseFileMetadata(a).Digest == change.ParseFileMetadata(b).Digest
}

func (m *comparedMachine) hasScheduledBackups() bool {
	return m.OnDisk[backup.SettingsPath] != "" && m.Desired[backup.SettingsPath] != ""
}

// buildPlan plans the rotation. It reads only the control planes, because a worker needs none of Muster's credentials
// after it has joined.
func (r *secretsRotator) buildPlan(ctx context.Context) error {
	if err := r.readSecretsRecord(ctx, r.API); err != nil {
		return err
	}
	var nodeStates []*nodeState
	for _, n := range r.Nodes().ControlPlanes() {
		nodeStates = append(nodeStates, &nodeState{Node: n})
	}
	err := r.VerifyCluster(func() error { return (&clusterReader{r.Session, r.runRequest}).readControlPlanes(ctx, nodeStates) })
	isCurrent := func(m *comparedMachine) bool { return m.IsSameCluster(m.Observed) }
	if r.hasRetiredSecrets() && !slices.ContainsFunc(comparedMachines(nodeStates), isCurrent) {
		return fmt.Errorf("%w\nA cluster cannot rotate back to it. If the current file is lost, create new secrets:\n"+
			"  %s", errRetiredFile, r.Hints.Command("secrets", "-next", "new.secrets"))
	}
	if errors.Is(err, errOtherSecrets) {
		return fmt.Errorf("%w\nCheck that -old-secrets is the file that the cluster uses now", err)
	}
	if err != nil {
		return err
	}
	r.plan = session.NewPlan(r.Spec.Cluster.Metadata.Name.V, r.version)
	r.plan.ClusterVersion = session.ExtractVersion(comparedMachines(nodeStates)[0].Observed["image:kube-apiserver"]).String()
	for _, n := range nodeStates {
		r.classifyControlPlane(n)
	}
	hasOldCA := func(m *comparedMachine) bool { return !m.IsSameCluster(m.Observed) }
	r.needsRevocation = r.storedSecrets.isRotating() || slices.ContainsFunc(comparedMachines(nodeStates), hasOldCA)
	isRecorded := string(r.storedSecrets.RotatedTo) == r.fingerprint
	if !isRecorded && r.rotation.OldIsEarlier { // a restore has made the kubeconfigs of the old secrets valid again
		r.needsRevocation = true
	}
	if !r.needsRevocation && !isRecorded {
		r.plan.Refusals.Add(code.RotationSameSecrets, "",
			"the cluster already uses the secrets of -secrets. Pass the new file there, and the current one "+
				"as -old-secrets. To create a new file, run:\n  "+r.Hints.Command("secrets", "-next", "new.secrets"))
		return nil
	}
	reachable := r.rotation.Reachable(ctx)
	r.plan.Refusals = append(r.plan.Refusals, r.findUnjoinedControlPlanes(ctx, reachable)...)
	for _, m := range r.controlPlanes {
		if err := r.planCredentialJob(ctx, m, slices.Contains(reachable, m.Name)); err != nil {
			return err
		}
	}
	r.plan.Changes.Addf("", "verify that every control plane accepts only the secrets %s", r.fingerprint)
	if r.needsRevocation {
		r.warnAboutBootConfigs()
		if err := errors.Join(r.planRevocation(ctx), r.warnAboutLostSalt(ctx)); err != nil {
			return err
		}
	}
	r.plan.Changes.Add("", "take backups with the new key")
	return nil
}

// classifyControlPlane decides whether a control plane takes part in the rotation, is skipped, or blocks the rotation.
// A control plane that is down does not block a rotation that has already begun. The remaining ones need identical
// secrets to regain the store's quorum, without which gen remove cannot remove the failed one.
func (r *secretsRotator) classifyControlPlane(n *nodeState) {
	switch m := n.machine; {
	case n.isDeadControlPlane() && r.storedSecrets.isRotating():
		r.down = append(r.down, n.Node)
		r.plan.NotApplied.Add(code.RotationUnfinished, n.Name,
			"the new credentials, because it is not Ready; the rotation stays unfinished")
	case n.err != nil:
		r.plan.Refusals.Addf(code.MachineUnavailable, n.Name, "it would keep trusting the old secrets, because %v", n.err)
	case !m.Observed.IsSetUp():
		r.plan.Refusals.Add(code.FirstBootUnfinished, n.Name, "its first boot has not finished: see "+r.Hints.Command("status"))
	case m.NeedsReplacement || m.LastApplied["apiEndpoint"] != m.Desired["apiEndpoint"]:
		r.plan.Refusals.Add(code.MachineMismatch, n.Name,
			"its IP address, role or OS differs from the spec: rotate with a spec that describes this machine")
	case m.OnDisk[rendezvousUnitFile] == "":
		r.plan.Refusals.Add(code.RotationUnverifiable, n.Name,
			"its rendezvous was removed: reinstall it as docs/reference/rendezvous-api.md describes")
	default:
		r.controlPlanes = append(r.controlPlanes, m)
	}
}

// findUnjoinedControlPlanes returns a refusal for each control plane that trusts the old secrets but has no Node.
// Without a Node, gen cannot send it a job.
func (r *secretsRotator) findUnjoinedControlPlanes(ctx context.Context, reachable []string) (lines session.PlanLines) {
	for _, name := range reachable {
		if !r.Nodes().ControlPlanes().Has(name) && r.rotation.CheckRotated(ctx, name) != nil {
			lines.Add(code.RotationUnverifiable, name,
				"its rendezvous runs, but it has not joined the cluster: wait until it has joined, or shut it down and wipe it")
		}
	}
	return lines
}

func (r *secretsRotator) planCredentialJob(ctx context.Context, m *comparedMachine, isReachable bool) error {
	if !isReachable {
		seen, err := r.Call(ctx, m.Node, r.Timeout, "rendezvous_state", nil)
		if err != nil {
			return err
		}
		if seen.Trimmed("state") != "inactive" {
			r.plan.Refusals.Addf(code.RotationUnverifiable, m.Name,
				"this computer cannot reach its rendezvous to verify the rotation: open port %d, or list "+
					"every control plane with -via", r.Spec.Cluster.Spec.Rendezvous.Port.V)
		}
	}
	files := m.outdatedCredentials()
	if len(files) == 0 && r.rotation.CheckRotated(ctx, m.Name) == nil {
		return nil
	}
	r.pending = append(r.pending, m)
	r.plan.Changes.Add(m.Name, "replace the credentials and the backup settings; only the rendezvous restarts")
	if file := backup.SettingsPath; slices.Contains(files, file) && !hasSameDigest(m.OnDisk[file], m.LastApplied[file]) {
		r.plan.Warnings.Addf(code.DriftOverwritten, m.Name, "the manual edits of %s are lost", file)
	}
	return nil
}

func (r *secretsRotator) warnAboutBootConfigs() {
	r.plan.Warnings.Add(code.BootConfigsInvalidated, "",
		"all existing boot configs and read-only credentials stop working; nodes that have joined stay")
	for _, w := range r.desired {
		switch c := w.Plan.Config; {
		case c.Pool:
			r.plan.Warnings.Add(code.BootConfigsInvalidated, c.Name,
				"this pool needs new user-data: no machine can join it until you update its launch template")
		case !r.Nodes().Has(c.Name):
			r.plan.Warnings.Add(code.BootConfigsInvalidated, c.Name,
				"it has not joined, so it needs a new boot config, and a blank disk if it has already booted")
		}
	}
	if r.Spec.Cluster.Spec.PXE.ServeURL.Set {
		r.plan.Warnings.Add(code.BootConfigsInvalidated, "", "the URL of gen serve changes: copy the new pxe/site to your PXE server")
	}
	if r.Spec.Cluster.Spec.PXE.BaseURL.Set {
		r.plan.Warnings.Add(code.BootConfigsInvalidated, "", "diskless machines need the new PXE tree before they reboot")
	}
}

// warnAboutLostSalt warns if the digests in the cluster's record depend on the lost secrets file. That is the case if
// an earlier release, which stored no salt, wrote the record.
func (r *secretsRotator) warnAboutLostSalt(ctx context.Context) error {
	if r.rotation.OldCA != nil || len(r.storedSecrets.Salt) > 0 {
		return nil
	}
	record, err := change.ReadClusterRecord(ctx, r.API)
	if len(record.Addons)+len(record.Runs) > 0 {
		r.plan.Warnings.Add(code.DriftUnknown, "",
			"an older gen wrote the cluster's record, which depends on the lost file: the next gen apply treats "+
				"all add-ons as changed, and cannot warn about an outdated spec")
	}
	return err
}
