package cloudinit

import (
	"errors"
	"slices"
)

// resetHostnameCommand makes prefer_fqdn_over_hostname take effect. cloud-init sets the hostname before it reads
// user-data, and records both the short and the full name. The set_hostname module then sees no change, and does
// nothing (cc_set_hostname.py of 22.4 to 25.1). So the command deletes the recorded names if the module has not run
// yet.
var resetHostnameCommand = shellCommand(
	`[ -e /var/lib/cloud/instance/sem/config_set_hostname ] || rm -f /var/lib/cloud/data/set-hostname`, "rename")

// bootCmdWithoutHostnameReset returns bootcmd without resetHostnameCommand, which must be the last command if
// prefer_fqdn_over_hostname is set.
func (doc userData) bootCmdWithoutHostnameReset() ([]command, error) {
	if doc.PreferFQDN == nil {
		return doc.BootCmd, nil
	}
	last := len(doc.BootCmd) - 1
	if last < 0 || !slices.Equal(doc.BootCmd[last], resetHostnameCommand) {
		return nil, errors.New("bootcmd does not let prefer_fqdn_over_hostname take effect")
	}
	return doc.BootCmd[:last], nil
}
