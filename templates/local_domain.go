package templates

// LocalDomainScript returns the script that lets systemd-resolved resolve names in .local. It is always in the boot
// config, because the server of the other scripts may have such a name.
func LocalDomainScript() []byte {
	return []byte(StripComments(string(embedded("scripts/local-domain.sh"))))
}
