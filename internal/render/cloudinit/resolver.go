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

// resolverCommands returns resolverCommand with the contents of node.ResolvedFile as its argument, or nil if files
// lacks that file.
func resolverCommands(files []node.File) []command {
	i := slices.IndexFunc(files, func(f node.File) bool { return f.Path == node.ResolvedFile })
	if i < 0 {
		return nil
	}
	return []command{slices.Concat(resolverCommand, command{text(files[i].Contents)})}
}

func withoutResolverCommand(bootCmd []command) []command {
	return slices.DeleteFunc(slices.Clone(bootCmd), func(c command) bool { return hasPrefix(c, resolverCommand) })
}
