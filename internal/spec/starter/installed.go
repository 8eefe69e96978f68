package starter

import "regexp"

var (
	poolBlockPattern   = regexp.MustCompile(`(?m)^  # pools:.*\n(  #   .*\n)+`)
	usersLinePattern   = regexp.MustCompile(`(?m)^  # users:.*\n`)
	qemuCommentPattern = regexp.MustCompile(`(?m)^    #.*QEMU.*\n(    #.*\n)*`)
)

// adaptForInstalledMachines adapts a starter spec to machines whose OS is already installed. Such machines keep their
// network configuration, and cannot be in a pool.
func adaptForInstalledMachines(text string) string {
	const users = "  # users:                          # an existing user keeps their password and SSH keys\n"
	for _, unused := range []*regexp.Regexp{networkBlockPattern, poolBlockPattern} {
		text = unused.ReplaceAllLiteralString(text, "")
	}
	text = qemuCommentPattern.ReplaceAllLiteralString(text,
		"    # Set the machine's IP address. The empty taints let pods run on this node.\n")
	return usersLinePattern.ReplaceAllLiteralString(text, users)
}
