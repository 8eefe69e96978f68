package templates

import (
	"slices"
	"strings"
)

// RenewalTemplate is the main template of the script that renews a control plane's certificates.
const RenewalTemplate = "scripts/renew-certificates.sh"

// RenewCertificatesScript returns the compact script that renews a control plane's certificates.
func RenewCertificatesScript() []byte { return textOf(compactScript(renewalScriptBody())) }

// renewalScriptBody returns the body of the certificate renewal script. It includes only the library functions that
// the script calls, because the size of user-data is limited.
func renewalScriptBody() []Line {
	return slices.Concat(
		extractShellFunctions("scripts/lib.sh", "load_conf", "wait_for", "rename_synced", "synchronised", "in_container"),
		extractShellFunctions("scripts/cluster.sh", "flag_in", "own_api", "restart_pod", "pod_restarted"),
		templateSection(RenewalTemplate))
}

// extractShellFunctions returns the definitions of the named shell functions in a template, each with the comment
// above it.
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
