package cloudinit

import (
	"slices"

	"muster/internal/node"
)

// resolverCommand writes node.ResolvedFile and restarts systemd-resolved, which starts before cloud-init. It runs in
// bootcmd, because runcmd runs after a snippet's packages are installed. Some netplan images, such as Raspberry Pi OS,
// have NetworkManager instead of systemd-resolved. They get the same settings in NetworkManager's syntax.
var resolverCommand = shellCommand(`[ ! -s "$1" ] || exit 0
mkdir -p "${1%/*}" && printf %s "$2" >"$1"
if systemctl -q is-enabled systemd-resolved.service 2>/dev/null; then
  systemctl try-restart systemd-resolved.service
elif [ -d /etc/NetworkManager/conf.d ]; then
  sed '1d; s/ *~[.]$//; s/^DNS=/[global-dns-domain-*]\nservers=/; s/^Domains=/[global-dns]\nsearches=/; y/ /,/' "$1" \
    >/etc/NetworkManager/conf.d/muster-dns.conf && sync
  systemctl --no-block try-reload-or-restart NetworkManager.service
fi`, "resolver", node.ResolvedFile)

// localDomainCommand runs node.LocalDomainScript between cloud-init's stages, before a snippet's packages and commands.
// bootcmd cannot run it directly, because the file is not written yet, and D-Bus has not started.
var localDomainCommand = command{"systemd-run", "--no-block", "--property=Type=oneshot", "--property=After=network-online.target",
	"--property=Before=cloud-config.service", "sh", node.LocalDomainScript}

// resolverCommands returns the commands that put the machine's settings for systemd-resolved into effect early.
func resolverCommands(cfg node.Config) (all []command) {
	for _, f := range cfg.Files {
		switch {
		case f.Path == node.ResolvedFile:
			all = append(all, slices.Concat(resolverCommand, command{text(f.Contents)}))
		case f.Path == node.LocalDomainScript && len(cfg.Snippets) > 0:
			all = append(all, localDomainCommand)
		}
	}
	return all
}

func withoutResolverCommand(bootCmd []command) []command {
	return slices.DeleteFunc(slices.Clone(bootCmd), func(c command) bool {
		return hasPrefix(c, resolverCommand) || hasPrefix(c, localDomainCommand)
	})
}
