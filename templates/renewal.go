package templates

import (
	"slices"
	"strings"
)

// RenewalTemplate is the main part of the script that renews the certificates of a control plane.
const RenewalTemplate = "scripts/renew-certificates.sh"

// RenewCertificatesScript returns the compact script that renews the certificates of a control plane.
func RenewCertificatesScript() []byte { return textOf(compactScript(renewalScriptBody())) }

// renewalScriptBody returns the body of that script. Of the libraries it has only the functions that it calls, because the
// size of user-data is limited.
func renewalScriptBody() []Line {
	return slices.Concat(
		extractShellFunctions("scripts/lib.sh", "load_conf", "wait_for", "rename_synced", "synchronised", "in_container"),
		extractShellFunctions("scripts/cluster.sh", "flag_in", "own_api", "restart_pod", "pod_restarted"),
		templateSection(RenewalTemplate))
}

// extractShellFunctions returns the lines that define some functions of a template, each with the comment above it.
func extractShellFunctions(file string, names ...string) (lines []Line) {
	inside := false
	var comment []Line
	for _, l := range templateLines(file) {
		name, body, _ := strings.Cut(compactLine(l.Text), "() {")
		begins := slices.Contains(names, name)
		if begins {
			lines = slices.Concat(lines, []Line{{}}, comment)
		}
		if inside || begins {
			lines = append(lines, l)
		}
		inside = (begins && body == "") || (inside && l.Text != "}")
		if strings.HasPrefix(l.Text, "#") {
			comment = append(comment, l)
		} else {
			comment = nil
		}
	}
	return lines
}
