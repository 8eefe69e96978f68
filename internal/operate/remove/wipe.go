package remove

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/kubeapi"
	"muster/templates"
)

// planWipe adds the paths that the machine will delete to the plan. templates/scripts/wipe-paths.sh finds them.
func (p *removalPlanner) planWipe(ctx context.Context) {
	if p.nodeConf == "" { // the plan refuses the removal, or says that gen cannot reach the machine
		return
	}
	seen, err := p.Call(ctx, p.leaving, p.callTimeout(), string(templates.PlanWipeScript())+"plan_wipe", nil)
	if err != nil {
		p.addRefusal(code.MachineNotStoppable, fmt.Sprintf("gen cannot list the files to wipe: %v; fix that, or remove -wipe", err))
		return
	}
	if merged := seen.Trimmed("merged"); merged != "" {
		p.addRefusal(code.WipeRequired, "these kubeconfigs are for this cluster and for others, so the wipe cannot delete them:\n"+
			formatPaths(merged)+"\nmove them off the machine, or remove this cluster's entries from them with kubectl config")
	}
	p.plan.Changes.Add(p.Node, "wipe: it deletes the containers of its pods, and these paths:\n"+formatPaths(seen.Trimmed("wiped")))
	if spared := seen.Trimmed("spared"); spared != "" {
		p.plan.Warnings.Add(code.WipeRequired, p.Node, "the wipe does not follow mounts and links, so it keeps:\n"+formatPaths(spared))
	}
	p.plan.Warnings.Add(code.WipeRequired, p.Node,
		"gen cannot erase a seed ISO, or the user-data that a cloud or hypervisor stores, which have the node's credential.\n"+
			"The spec's other files stay too, such as registry passwords.\n"+
			"Deleted files can be recovered from the disk, and pods' environment variables from containerd's database")
}

// maxPathLine is the length after which formatPaths begins a new line.
const maxPathLine = 100

// formatPaths lists paths, which are on a line each, grouped by their directories.
func formatPaths(paths string) string {
	var directories, lines []string
	names := map[string][]string{}
	for file := range strings.SplitSeq(paths, "\n") {
		directory, name := path.Split(file)
		if names[directory] == nil {
			directories = append(directories, directory)
		}
		names[directory] = append(names[directory], name)
	}
	for _, directory := range directories {
		if len(names[directory]) == 1 {
			lines = append(lines, "  "+directory+names[directory][0])
			continue
		}
		line := "  in " + directory + ":"
		for _, name := range names[directory] {
			if len(line)+len(name) >= maxPathLine {
				lines = append(lines, line)
				line = "   "
			}
			line += " " + name
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// wipeReportPath is the API path of the Event with which templates/scripts/apply/wipe.sh reports its result.
func (r *removalRun) wipeReportPath() string {
	return "/api/v1/namespaces/default/events/muster-wipe-" + r.Node
}

// awaitWipe waits for the machine's report, because gen cannot reach a machine without a Node. A run that has not sent
// the job looks for the report of an interrupted run.
func (r *removalRun) awaitWipe(ctx context.Context) error {
	r.Progressf("  %s: waiting for its report of the wipe", r.Node)
	limit, cause := r.Timeout, "Its console shows the result. After a power cut it finishes the wipe at its next boot, without a report"
	if !r.hasNode() {
		limit = min(60*r.PollInterval, r.Timeout)
		cause = "gen cannot reach a machine without a Node. Unless its console shows that an earlier run has wiped it, erase its disk"
	}
	var report kubeapi.Event
	err := r.Await(ctx, limit, func() error {
		err := r.API.Get(ctx, r.wipeReportPath(), &report)
		if kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return fmt.Errorf("%s has not reported a wipe", r.Node)
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("%w\n  %s", err, cause)
	case report.Reason != "Wiped":
		return fmt.Errorf("%s is not wiped, because %s: erase its disk", r.Node, report.Message)
	}
	return nil
}
