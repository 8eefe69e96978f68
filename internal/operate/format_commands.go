package operate

import (
	"muster/internal/base/hint"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// formatCommandsInStatus adds this run's flags to the gen commands that are suggested in the machines' error messages.
func formatCommandsInStatus(report *rendezvous.StatusReport, hints hint.Formatter) {
	for i, n := range report.Nodes {
		report.Nodes[i].Error = hints.Relayed(n.Error)
		report.Nodes[i].Refused = hints.Relayed(n.Refused)
	}
	for name, remark := range report.Remarks {
		report.Remarks[name] = hints.Relayed(remark)
	}
}

// formatCommandsInFindings adds this run's flags to the gen commands that are suggested in a health report.
func formatCommandsInFindings(report *health.Report, hints hint.Formatter) {
	for i, f := range report.Cluster {
		report.Cluster[i].Text = hints.Relayed(f.Text)
	}
	for name, refusal := range report.Refused {
		report.Refused[name] = hints.Relayed(refusal)
	}
}
