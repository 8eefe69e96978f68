package apply

import (
	"context"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// phaseSchedule orders the work of a plan into phases.
type phaseSchedule struct {
	*planExecutor
	plan    *session.Plan
	drainer *rolling.Drainer
	guard   *rolling.Guard
	batcher rolling.Batcher[*comparedMachine]
}

func (s *phaseSchedule) phases() []session.Phase {
	of := func(title string, needs func(*comparedMachine) bool, do func(context.Context, []*comparedMachine) error) session.Phase {
		chosen := pick.Where(s.machines, needs)
		return session.NewPhase(title, len(chosen) > 0, func(ctx context.Context) error { return do(ctx, chosen) })
	}
	batched := func(title string, needs, disturbs func(*comparedMachine) bool,
		do func(context.Context, *comparedMachine) error) session.Phase {
		all := s.batcher.SplitIntoBatches(pick.Where(s.machines, needs), disturbs, false)
		return session.NewPhase(title, len(all) > 0, s.batcher.ForEachBatch(all, session.InParallelUnlimited(do)))
	}
	forAddons, forControlPlanes := &addonExecutor{s.planExecutor}, &controlPlaneExecutor{s.planExecutor}
	forMachines := &machineExecutor{planExecutor: s.planExecutor, drainer: s.drainer, guard: s.guard, rebootsDue: &s.plan.RebootsDue}
	// In an upgrade, kube-proxy and CoreDNS are updated before the first drain. In other runs they are updated after
	// the machines, because they may depend on the machines' changes.
	upgrades := s.upgradesKubernetes()
	onlyRestarts := func(m *comparedMachine) bool { return s.hasPendingWork(s.proxy.kind, m) && !m.switchesProxyMode }
	proxy := batched("kube-proxy", onlyRestarts, everyMachine, forAddons.restartProxy)
	addonsOfKubeadm := []session.Phase{proxy,
		session.NewPhase("CoreDNS and kube-proxy", upgrades || s.writesKubeadmAddons(), forAddons.awaitKubeadmAddons)}
	controlPlanes := []session.Phase{
		session.NewPhase("kube-proxy's old settings", upgrades &&
			len(s.transitionalProxyConfig().Changed) > 0, s.configMaps.removeOldProxySettings),
		batched("etcd", func(m *comparedMachine) bool { return m.etcdPatchImage != "" }, everyMachine,
			forControlPlanes.upgradeEtcdPatchVersion),
		batched("control planes", func(m *comparedMachine) bool { return m.runsKubeadm }, everyMachine,
			forControlPlanes.changeControlPlane),
	}
	visits := s.splitVisits(s.batcher)
	visitor := s.batcher
	visitor.IsUrgent = s.jobs.onlyChangesUsers
	machines := []session.Phase{
		session.NewPhase("machines", len(visits) > 0, visitor.ForEachBatch(visits, forMachines.changeMachines)),
		batched("labels and taints", hasChangesInStage(change.StageNode), (*comparedMachine).getsNoExecuteTaint,
			forMachines.changeLabelsAndTaints),
	}
	download := of("download", s.jobs.hasDownloads, session.InParallelWithProgress(s.Poller, forMachines.runDownloadJob))
	backup := session.NewPhase("backup", s.needsBackup(), s.Backup)
	// Jobs that install packages fetch the keys themselves. Renewing the keys can therefore come last, where a failure
	// blocks no other change.
	packageKeys := of("package keys", func(m *comparedMachine) bool { return m.packageKeyExpiries != nil },
		session.InParallelWithProgress(s.Poller, forMachines.renewPackageKeys))
	spreadDNS := session.NewPhase("DNS on two nodes", s.needsDNSSpreadPhase(), forAddons.spreadDNSPods)
	if s.NoSpec {
		return slices.Concat([]session.Phase{download, backup}, machines, []session.Phase{spreadDNS, packageKeys})
	}
	records := session.NewPhase("records", true, s.saveRecords)
	if s.onlyUsers {
		return []session.Phase{records, s.usersOnlyPhase(forMachines)}
	}
	recheck := func(ctx context.Context, m *comparedMachine) error { return s.gate.UpdateFor(m).Recheck(ctx) }
	earlyMoves, lateMoves := s.proxyModePhases()
	changes := slices.Concat(earlyMoves, controlPlanes, machines, lateMoves, addonsOfKubeadm)
	if s.changesKubeletsFirst() {
		changes = slices.Concat(earlyMoves, machines, lateMoves, controlPlanes, addonsOfKubeadm)
	} else if upgrades {
		changes = slices.Concat(controlPlanes, earlyMoves, addonsOfKubeadm, machines, lateMoves)
	}
	return slices.Concat([]session.Phase{
		of("broken machines", s.needsEarlyRecheck, session.Sequentially(recheck)),
		download,
		batched("rendezvous", hasChangesInStage(change.StageRendezvous), noMachine, forControlPlanes.updateRendezvous),
		backup,
		records,
		of("pause the first boot", isInFirstBoot, session.Sequentially(forAddons.pauseFirstBoot)),
	}, changes, []session.Phase{
		batched("the API's addresses", func(m *comparedMachine) bool { return s.hasPendingWork(change.WorkEndpoint, m) }, everyMachine,
			forAddons.restartEndpointClients),
		session.NewPhase("add-ons", len(s.addons) > 0 ||
			s.needsNetworkTest(), forAddons.withFailureReport(forAddons.installAddonsAndTestNetwork)),
		session.NewPhase("objects that have left a chart", len(s.deletions) > 0, forAddons.deleteApprovedData),
		of("add-on status", reportsAddonFailure, session.Sequentially(forAddons.clearAddonFailure)),
		of("finish the first boot", s.resumesFirstBoot, session.Sequentially(forAddons.resumeFirstBoot)),
		spreadDNS,
		of("notes on Nodes", s.hasOldBootDigest, session.InParallelWithProgress(s.Poller, forMachines.markBootConfigApplied)),
		session.NewPhase("admission", len(s.controlPlanesToAdmit()) > 0, forControlPlanes.admitControlPlanes),
		session.NewPhase("removed pools", len(s.poolsToRevoke()) > 0, forControlPlanes.revokePools),
		packageKeys,
	})
}

// splitVisits returns the batches of the phase "machines". A worker gets the OS updates first, because losing a worker
// harms the cluster less than losing a control plane.
func (s *clusterState) splitVisits(batcher rolling.Batcher[*comparedMachine]) []rolling.Batch[*comparedMachine] {
	workersFirst := s.Patch && !s.upgradesKubernetes()
	return batcher.SplitIntoBatches(pick.Where(s.machines, (*comparedMachine).needsNodeUpdate), s.jobs.isDisruptive, workersFirst)
}

// runFinalChecks verifies at the end of the run that the cluster has not degraded. It also checks the workloads that
// earlier runs have disrupted, because during the run only batches that stop pods check them.
func (s *phaseSchedule) runFinalChecks(ctx context.Context) error {
	if s.onlyUsers {
		return nil
	}
	if s.guard.HasChanges() {
		if err := s.guard.Check(ctx); err != nil {
			return err
		}
	}
	if !s.hasUnverifiedWorkloads() {
		return nil
	}
	return s.guard.CheckEarlierRuns(ctx)
}

func everyMachine(*comparedMachine) bool { return true }
func noMachine(*comparedMachine) bool    { return false }
