package apply

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"

	"muster/internal/base/code"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// preflight runs the checks of a plan that have to query the cluster or its machines.
type preflight struct {
	*session.Session
	*planDraft
	controlPlane *rolling.ControlPlane
	drainer      *rolling.Drainer
	guard        *rolling.Guard
	batcher      rolling.Batcher[*comparedMachine]
}

// check runs all checks, and adds their refusals and warnings to the plan.
func (in *preflight) check(ctx context.Context) error {
	if in.NoSpec {
		return in.checkMaintenance(ctx)
	}
	known := &planChecker{in.planDraft}
	known.checkVersions()
	known.checkGenVersion()
	known.checkPinnedEtcd()
	known.checkProxyFeatureGates()
	known.checkKubeletServingCerts()
	if err := in.checkProxyMode(ctx); err != nil {
		return err
	}
	(&historyChecker{in.planDraft}).checkHistory()
	for _, m := range in.machines {
		known.checkKubeletConfig(m)
		known.checkDiskSpace(m)
		known.checkEditedKubeadmFiles(m)
		if err := in.checkPodsStillFit(ctx, m); err != nil {
			return err
		}
	}
	in.planBackupAndDowntime()
	unhealthyNodes, err := in.checkControlPlaneHealth(ctx)
	if err != nil {
		return err
	}
	if err := in.fallBackToUserChanges(ctx, unhealthyNodes); err != nil || in.onlyUsers {
		return err
	}
	in.planNetworkTest()
	in.planClearingAddonFailures()
	return errors.Join(in.checkMissingDownloads(ctx), in.checkPackageKeys(ctx), in.checkDrains(ctx), in.checkRemovedAPIs(ctx),
		in.checkKubeadmAddonEdits(ctx), in.checkDNSPlacement(ctx), in.checkChangedURLs(ctx), in.checkPortFilters(ctx),
		in.checkMetadataBlock(ctx))
}

func (in *preflight) planBackupAndDowntime() {
	if in.needsBackup() {
		in.plan.Changes = slices.Insert(in.plan.Changes, 0, session.PlanLine{Text: "backup"})
	}
	restarts := func(m *comparedMachine) bool { return m.runsKubeadm || m.needsReboot || (m.getsOSUpdates && in.Reboot) }
	if len(in.allNodes.ControlPlanes()) < 3 && slices.ContainsFunc(in.comparedControlPlanes(), restarts) {
		in.plan.Warnings.Add(code.APIDowntime, "", apiDowntimeWarning)
	}
}

// checkDrains adds to the plan how drains, patches and reboots will affect workloads, and what may block the drains.
func (in *preflight) checkDrains(ctx context.Context) error {
	if in.hasUnverifiedWorkloads() && !in.isOtherRunActive {
		in.plan.Changes.Add("", "check that the pods which an earlier run stopped have Ready replacements")
	}
	var visits []rolling.Visit
	for _, batch := range in.splitVisits(in.batcher) {
		for _, m := range batch.Machines {
			visits = append(visits, rolling.Visit{Node: m.Node, IsDrained: m.needsDrain, StopsPods: m.stopsRemainingPods(),
				ResetsProbes: in.jobs.resetsProbes(m), BatchSize: len(batch.Machines)})
		}
	}
	return in.drainer.NewForecast(in.plan, session.NodesOf(in.machines)).PredictVisits(ctx, visits)
}

var deprecatedAPIMetricPattern = regexp.MustCompile(
	`(?m)^apiserver_requested_deprecated_apis\{group="(.*?)",removed_release="1\.(\d+)",resource="(.*?)",.*version="(.*?)"`)

// checkRemovedAPIs warns about the use of APIs that the new Kubernetes version removes. It sees only the requests that
// one API server has received since its start.
func (in *preflight) checkRemovedAPIs(ctx context.Context) error {
	if session.ExtractVersion(in.plan.ClusterVersion).Minor >= in.version.Minor {
		return nil
	}
	var metrics []byte
	if err := in.API.Get(ctx, "/metrics", &metrics); err != nil {
		return err
	}
	for _, call := range deprecatedAPIMetricPattern.FindAllStringSubmatch(string(metrics), -1) {
		if minor, _ := strconv.Atoi(call[2]); minor <= in.version.Minor {
			in.plan.Warnings.Addf(code.DeprecatedAPIInUse, "", "something uses %s of %s/%s, which 1.%d removes", call[3], call[1], call[4],
				minor)
		}
	}
	return nil
}
