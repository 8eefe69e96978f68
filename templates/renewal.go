package templates

import (
	"slices"
	"strings"
)

// RenewalTemplate is the main part of the script that renews the certificates of a control plane.
const RenewalTemplate = "scripts/renew-certificates.sh"

// RenewCertificates returns the script that renews the certificates of a control plane.
func RenewCertificates() []byte { return textOf(RenewalLines()) }

// RenewalLines returns the lines of that script. Of the libraries it has only the functions that it calls, because the
// size of user-data is limited.
func RenewalLines() []Line {
	return slices.Concat([]Line{{Text: "#!/bin/bash"}, {Text: header}},
		functionsOf("scripts/lib.sh", "load_conf", "wait_for", "rename_synced", "synchronised", "in_container"),
		functionsOf("scripts/cluster.sh", "flag_in", "own_api", "restart_pod", "pod_restarted"),
		codeOf(RenewalTemplate))
}

// functionsOf returns the lines that define some functions of a template.
func functionsOf(file string, names ...string) (lines []Line) {
	inside := false
	for _, l := range codeOf(file) {
		name, body, _ := strings.Cut(l.Text, "() {")
		begins := slices.Contains(names, name)
		if inside || begins {
			lines = append(lines, l)
		}
		inside = (begins && body == "") || (inside && l.Text != "}")
	}
	return lines
}
