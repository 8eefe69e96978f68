package status

import (
	"regexp"
	"strings"

	"muster/internal/base/code"
)

var addonStep = regexp.MustCompile(`^bootstrap .*\b(addons|network-charts|cni)$`)

// applyAddons is the step under which a control plane reports a failure of gen apply.
const applyAddons = "apply addons"

// judgeAddons reports a first boot or a gen apply that has failed to install an add-on. The node may well be Ready.
func (j *verdict) judgeAddons() {
	apply := j.Hints.Quoted("apply")
	for _, name := range j.Expected.ControlPlanes {
		record := j.record(name)
		if record.Error == "" || record.Revoked {
			continue
		}
		failure, _, _ := strings.Cut(record.Error, whatToDo)
		switch start := strings.Index(failure, "the add-on "); {
		case record.Step == applyAddons:
			j.add(code.AddonFailed, "", "the last gen apply did not finish: %s; correct the spec, and run %s", failure, apply)
		case !addonStep.MatchString(record.Step):
		case start >= 0:
			j.explain(code.AddonFailed, name, "its first boot cannot finish: %s; correct the spec, and run %s", failure[start:], apply)
		default: // the scripts of earlier releases report only the command that has failed
			j.explain(code.AddonFailed, name, "its first boot cannot install an add-on; run %s, which retries it and prints the error",
				apply)
		}
	}
}
