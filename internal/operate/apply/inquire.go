package apply

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// preflight asks the cluster and its machines what speaks against a plan.
type preflight struct {
	*session.Session
	*draft
	plane   *rolling.ControlPlane
	drainer *rolling.Drainer
	guard   *rolling.Guard
}

// check adds to the plan all that speaks against it.
func (in *preflight) check(ctx context.Context) error {
	known := &checker{in.draft}
	known.checkVersions()
	known.checkGen()
	known.checkPinnedEtcd()
	known.checkProxyGates()
	known.checkServing()
	if err := in.checkProxyMode(ctx); err != nil {
		return err
	}
	(&historian{in.draft}).checkHistory()
	for _, m := range in.machines {
		known.checkKubelet(m)
		known.checkRoom(m)
		known.checkEdits(m)
		if err := in.checkFit(ctx, m); err != nil {
			return err
		}
	}
	if in.takesBackup() {
		in.plan.Changes = slices.Insert(in.plan.Changes, 0, session.Line{Text: "backup"})
	}
	restarts := func(m *machine) bool { return m.runsKubeadm || m.reboots || (m.patches && in.Reboot) }
	if len(in.all.ControlPlanes()) < 3 && slices.ContainsFunc(in.comparedPlanes(), restarts) {
		in.plan.Warnings.Add(code.APIDowntime, "", apiGoesAway)
	}
	unwell, err := in.checkPlanes(ctx)
	if err != nil {
		return err
	}
	if err := in.keepToUsers(ctx, unwell); err != nil || in.onlyUsers {
		return err
	}
	in.planNetworkTest()
	in.planClearedReports()
	return errors.Join(in.checkMissingDownloads(ctx), in.checkKeys(ctx), in.checkDrains(ctx), in.checkRemovedAPIs(ctx),
		in.checkKubeadmAddons(ctx), in.checkDNS(ctx), in.checkMovedFiles(ctx))
}

// checkDrains says what the drains will cost, and what may hold them up.
func (in *preflight) checkDrains(ctx context.Context) error {
	if in.hasEarlierRecords() {
		in.plan.Changes.Add("", "check that the pods which an earlier run stopped have Ready replacements")
	}
	forecast := in.drainer.NewForecast(in.plan, session.NodesOf(in.machines))
	for _, m := range pick.Where(in.machines, isDrained) {
		if err := forecast.PredictDrain(ctx, m.Node); err != nil {
			return err
		}
	}
	return nil
}

var removedAPI = regexp.MustCompile(
	`(?m)^apiserver_requested_deprecated_apis\{group="(.*?)",removed_release="1\.(\d+)",resource="(.*?)",.*version="(.*?)"`)

// checkRemovedAPIs knows only the calls that one API server has had since its start.
func (in *preflight) checkRemovedAPIs(ctx context.Context) error {
	if session.ExtractVersion(in.plan.ClusterVersion).Minor >= in.version.Minor {
		return nil
	}
	var metrics []byte
	if err := in.API.Get(ctx, "/metrics", &metrics); err != nil {
		return err
	}
	for _, call := range removedAPI.FindAllStringSubmatch(string(metrics), -1) {
		if minor, _ := strconv.Atoi(call[2]); minor <= in.version.Minor {
			in.plan.Warnings.Addf(code.DeprecatedAPIInUse, "", "something uses %s of %s/%s, which 1.%d removes", call[3], call[1], call[4],
				minor)
		}
	}
	return nil
}
