package apply

import (
	"context"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// schedule puts the work of a plan in order.
type schedule struct {
	*changer
	plan    *session.Plan
	drainer *rolling.Drainer
	guard   *rolling.Guard
	batcher rolling.Batcher[*machine]
}

func (s *schedule) phases() []session.Phase {
	of := func(title string, needs func(*machine) bool, do func(context.Context, []*machine) error) session.Phase {
		chosen := pick.Where(s.machines, needs)
		return session.NewPhase(title, len(chosen) > 0, func(ctx context.Context) error { return do(ctx, chosen) })
	}
	batched := func(title string, needs, disturbs func(*machine) bool, do func(context.Context, *machine) error) session.Phase {
		all := s.batcher.SplitIntoBatches(pick.Where(s.machines, needs), disturbs, false)
		return session.NewPhase(title, len(all) > 0, s.batcher.ForEachBatch(all, session.InParallelUnlimited(do)))
	}
	ofAddons, ofPlanes := &addonChanger{s.changer}, &planeChanger{s.changer}
	ofMachines := &machineChanger{changer: s.changer, drainer: s.drainer, guard: s.guard, rebootsDue: &s.plan.RebootsDue}
	// In an upgrade, kube-proxy and CoreDNS are done before the first drain. Otherwise they may need what machines get.
	upgrades := s.upgrades()
	onlyRestarts := func(m *machine) bool { return s.awaits(s.proxy.kind, m) && !m.movesProxy }
	proxy := batched("kube-proxy", onlyRestarts, always, ofAddons.restartProxy)
	addonsOfKubeadm := []session.Phase{proxy,
		session.NewPhase("CoreDNS and kube-proxy", upgrades || s.writesKubeadmAddons(), ofAddons.awaitKubeadmAddons)}
	planes := []session.Phase{
		session.NewPhase("kube-proxy's old settings", upgrades && len(s.proxyForBothVersions().Changed) > 0, s.store.dropProxySettings),
		batched("etcd", func(m *machine) bool { return m.etcdPatch != "" }, always, ofPlanes.patchEtcd),
		batched("control planes", func(m *machine) bool { return m.runsKubeadm }, always, ofPlanes.changeControlPlane),
	}
	// A worker tries the updates first, because the cluster can spare it more easily.
	visits := s.batcher.SplitIntoBatches(pick.Where(s.machines, (*machine).isVisited), s.jobs.isDisturbed, s.Patch && !upgrades)
	visitor := s.batcher
	visitor.IsUrgent = s.jobs.onlyChangesUsers
	machines := []session.Phase{
		session.NewPhase("machines", len(visits) > 0, visitor.ForEachBatch(visits, ofMachines.changeMachines)),
		batched("labels and taints", hasStage(change.OnNode), (*machine).getsEvictingTaint, ofMachines.changeNode),
	}
	records := session.NewPhase("records", true, s.saveRecords)
	if s.onlyUsers {
		return []session.Phase{records, s.usersPhase(ofMachines)}
	}
	recheck := func(ctx context.Context, m *machine) error { return s.gate.At(m).Recheck(ctx) }
	earlyMoves, lateMoves := s.proxyMoves()
	changes := slices.Concat(earlyMoves, planes, machines, lateMoves, addonsOfKubeadm)
	if s.kubeletsGoFirst() {
		changes = slices.Concat(earlyMoves, machines, lateMoves, planes, addonsOfKubeadm)
	} else if upgrades {
		changes = slices.Concat(planes, earlyMoves, addonsOfKubeadm, machines, lateMoves)
	}
	return slices.Concat([]session.Phase{
		of("broken machines", s.holdsUpPlanes, session.Sequentially(recheck)),
		of("download", s.jobs.downloads, session.InParallelWithProgress(s.Poller, ofMachines.download)),
		batched("rendezvous", hasStage(change.OnRendezvous), never, ofPlanes.updateRendezvous),
		session.NewPhase("backup", s.takesBackup(), s.Backup),
		records,
		of("pause the first boot", isInFirstBoot, session.Sequentially(ofAddons.pauseFirstBoot)),
	}, changes, []session.Phase{
		batched("the API's addresses", func(m *machine) bool { return s.awaits(change.NewEndpoint, m) }, always,
			ofAddons.restartCallers),
		session.NewPhase("add-ons", len(s.addons) > 0 || s.testsNetwork(), ofAddons.withReport(ofAddons.installAndTest)),
		session.NewPhase("objects that have left a chart", len(s.deletions) > 0, ofAddons.deleteLeftovers),
		of("add-on status", reportsAddonFailure, session.Sequentially(ofAddons.clearReport)),
		of("finish the first boot", s.resumesFirstBoot, session.Sequentially(ofAddons.resumeFirstBoot)),
		session.NewPhase("DNS on two nodes", s.spreadsDNS(), ofAddons.spreadDNS),
		of("notes on Nodes", s.hasOldBootDigest, session.InParallelWithProgress(s.Poller, ofMachines.dropBootDigest)),
		session.NewPhase("admission", len(s.toAdmit()) > 0, ofPlanes.admit),
		// Jobs that install packages fetch the keys themselves. So this is the last change, and its failure holds up none.
		of("package keys", func(m *machine) bool { return m.keyEnds != nil },
			session.InParallelWithProgress(s.Poller, ofMachines.renewKeys)),
	})
}

// checkAtEnd also covers the records of earlier runs, which hold up only the batches that stop pods.
func (s *schedule) checkAtEnd(ctx context.Context) error {
	if s.onlyUsers {
		return nil
	}
	if s.guard.HasChanges() {
		if err := s.guard.Check(ctx); err != nil {
			return err
		}
	}
	if !s.hasEarlierRecords() {
		return nil
	}
	return s.guard.CheckEarlierRuns(ctx)
}

func always(*machine) bool { return true }
func never(*machine) bool  { return false }
