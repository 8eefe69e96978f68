package cloudinit

import (
	"errors"
	"slices"
)

// resetHostnameCommand makes prefer_fqdn_over_hostname work. cloud-init sets the hostname before it reads user-data, and records
// both forms of the name. Its module set_hostname then finds them unchanged, and does nothing (cc_set_hostname.py of 22.4
// to 25.1). So the record is removed if that module is still to run.
var resetHostnameCommand = shellCommand(
	`[ -e /var/lib/cloud/instance/sem/config_set_hostname ] || rm -f /var/lib/cloud/data/set-hostname`, "rename")

// bootCmdWithoutHostnameReset returns bootcmd without resetHostnameCommand, which is its last command if there is
// prefer_fqdn_over_hostname.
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
