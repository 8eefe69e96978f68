package status

import (
	"regexp"
	"strings"
)

var addonStep = regexp.MustCompile(`^bootstrap .*\b(addons|network-charts|cni)$`)

// applyAddons is the step under which a control plane reports a failure of gen apply.
const applyAddons = "apply addons"

// judgeAddons reports a first boot or a gen apply that has failed to install an add-on. The node may well be Ready.
func (j *verdict) judgeAddons() {
	for _, name := range j.Expected.ControlPlanes {
		record := j.record(name)
		if record.Error == "" || record.Revoked {
			continue
		}
		failure, _, _ := strings.Cut(record.Error, whatToDo)
		switch start := strings.Index(failure, "the add-on "); {
		case record.Step == applyAddons:
			j.add("", "the last gen apply did not finish: %s; correct the spec, and run `gen apply`", failure)
		case !addonStep.MatchString(record.Step):
		case start >= 0:
			j.explain(name, "its first boot cannot finish: %s; correct the spec, and run `gen apply`", failure[start:])
		default: // the scripts of earlier releases report only the command that has failed
			j.explain(name, "its first boot cannot install an add-on; run `gen apply`, which retries it and prints the error")
		}
	}
}
