package status

import (
	"regexp"
	"strings"

	"muster/internal/base/code"
)

var addonStepPattern = regexp.MustCompile(`^bootstrap .*\b(addons|network-charts|cni)$`)

// applyAddonsStep is the step under which a control plane reports a failure of gen apply.
const applyAddonsStep = "apply addons"

// checkAddons reports a first boot or a gen apply that has failed to install an add-on. The node may well be Ready.
func (c *problemCollector) checkAddons() {
	apply := c.Hints.Quoted("apply")
	for _, name := range c.Expected.ControlPlanes {
		record := c.nodeRecord(name)
		if record.Error == "" || record.Revoked {
			continue
		}
		failure, _, _ := strings.Cut(record.Error, adviceSeparator)
		switch start := strings.Index(failure, "the add-on "); {
		case record.Step == applyAddonsStep:
			c.add(code.AddonFailed, "", "the last gen apply did not finish: %s; correct the spec, and run %s", failure, apply)
		case !addonStepPattern.MatchString(record.Step):
		case start >= 0:
			c.addRootCause(code.AddonFailed, name, "its first boot cannot finish: %s; correct the spec, and run %s", failure[start:], apply)
		default: // the scripts of earlier releases report only the command that has failed
			c.addRootCause(code.AddonFailed, name, "its first boot cannot install an add-on; run %s, which retries it and prints the error",
				apply)
		}
	}
}
