package status

import (
	"regexp"
	"strings"

	"muster/internal/base/code"
)

var addonStepPattern = regexp.MustCompile(`^bootstrap .*\b(addons|network-charts|cni)$`)

// applyAddonsStep is the step name under which a control plane reports that gen apply failed to install an add-on.
const applyAddonsStep = "apply addons"

// checkAddons reports add-ons that failed to install during a first boot or gen apply. The Node may be Ready despite
// the failure.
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
		default: // The scripts of earlier releases report only the command that failed.
			c.addRootCause(code.AddonFailed, name, "its first boot cannot install an add-on; run %s, which retries it and prints the error",
				apply)
		}
	}
}
