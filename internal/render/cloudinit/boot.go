package cloudinit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"

	"muster/internal/node"
)

// repairScript runs at every boot before write_files, through /bin/sh with the arguments of repairCommand. It does nothing
// if the file $done exists. Otherwise it takes these steps:
//
//  1. It syncs what cloud-init wrote before: the network's files, which cloud-init writes once, and its record of the
//     hostname. If a power cut empties that record, cloud-init stops before bootcmd.
//  2. With a static network it removes 90-default.yaml, by which all interfaces ask DHCP. Some images have this file; Debian's
//     with cloud-init had it until March 2022. netplan makes 10-netplan-all-en.network from it, which sorts before
//     10-netplan-ens3.network and would win over a static network. The script also removes the file if an interface takes less
//     from DHCP.
//  3. It checks the network. cloud-init first records that it knows this instance, and then writes the network's files, once.
//     After a cut between the two it would never write them. The mark in /run means that it wrote them in this boot.
//     cloud-init 22.4.2 makes this mark. Older releases may not, and then only the addresses count. If the mark is missing, and
//     after 30 seconds the machine lacks one of its static addresses or has no global address at all, the script removes the
//     instance record and reboots. cloud-init then begins again. If a cable is out or DHCP does not answer, that is useless, so
//     it happens three times at most.
//  4. It checks two things: runcmd noted that this document's files are on the disk (see writtenScript), and the first unit is
//     enabled, which runcmd does last. If one is missing, the script removes the marks of the modules that make all this, and
//     cloud-init runs them again later in this boot. After a cut, files that were not on the disk yet are empty, SSH's host keys
//     too. After the note the files belong to the machine, because commands may have changed them. Every cloud-init from 19.4 on
//     names the marks alike: config_ and the module, in instance/sem.
//
// The script always exits with 0, because cloud-init would only report a failure. Its bytes must not change, because
// gen show and gen diff recognize the user-data of earlier releases by them. It does not write the network's files
// itself, because that would need a copy of cloud-init's renderers.
const repairScript = `done=$1 start=$2 digest=$3 addresses=$4 own=$5
[ ! -e "$done" ] || exit 0
sync
cd /var/lib/cloud/instance/sem || exit 0
if [ "$own" ] && [ -e /etc/netplan/90-default.yaml ]; then
  rm -f /etc/netplan/90-default.yaml
  timeout 60 netplan apply
fi
lost() {
  for address in $addresses; do
    [ "$(ip -o address show to "$address")" ] || return 0
  done
  [ ! "$(ip -o address show scope global)" ]
}
comes() {
  for _ in $(seq 30); do
    lost || return 0
    sleep 1
  done
  return 1
}
if [ ! -e /run/cloud-init/sem/apply_network_config.once ] && command -v ip >/dev/null && ! comes &&
  echo >>muster_network && [ "$(wc -l <muster_network)" -le 3 ]; then
  echo "muster: this machine has no network of its own: starting again, to have it set up"
  rm -f /var/lib/cloud/data/instance-id
  sync
  systemctl reboot && sleep 300
fi
if [ "$(cat "${done%/*}/written" 2>/dev/null)" = "$digest" ] && systemctl -q is-enabled "$start" 2>/dev/null; then
  exit 0
fi
rm -f config_write_files config_set_hostname config_users_groups config_ssh config_runcmd config_scripts_user
exit 0
`

// writtenScript syncs everything that cloud-init made, and notes the digest of these files. The note is next to the
// file that says that the machine is done.
const writtenScript = `set -e; mkdir -p "${1%/*}"; sync; echo "$2" >"${1%/*}/written"; sync`

// stopScript stops those of its arguments that run, because systemctl fails for a unit that the machine does not
// have.
const stopScript = `set -e; for unit; do ! systemctl -q is-active "$unit" || systemctl stop "$unit"; done`

// disableScript disables those of its arguments that are enabled, for the same reason.
const disableScript = `set -e; for unit; do ! systemctl -q is-enabled "$unit" 2>/dev/null || systemctl disable "$unit"; done`

// maskScript masks its arguments. systemctl refuses if there is a unit's own file in the way, or a link to another
// unit. maskScript keeps that under another name.
const maskScript = `set -e
for unit; do
  file=/etc/systemd/system/$unit
  [ ! -e "$file" -a ! -L "$file" ] || [ "$(readlink "$file")" = /dev/null ] || mv -fT "$file" "$file.muster-off"
done
systemctl mask "$@"`

// linkScript makes a link. write_files cannot. A folder that is in the way stays under another name. Nothing
// is written through a link that is in the way, so gen apply must not bring back the old contents of its target.
const linkScript = `set -e; mkdir -p "${1%/*}/"; [ -L "$1" ] || [ ! -d "$1" ] || mv -T "$1" "$1.muster-off"; ln -sfT "$2" "$1"; ` +
	`rm -f "` + node.OriginalsFolder + `/linked$1"`

// shellCommand returns a command that runs a script with arguments. name is the shell's name for itself in its messages.
func shellCommand(script, name string, args ...string) command {
	return append(command{"sh", "-c", text(script), text(name)}, texts(args)...)
}

func repairCommand(cfg node.Config, written string) command {
	return shellCommand(repairScript, "repair", append([]string{cfg.Done, cfg.Start, written}, networkArgs(cfg.Network)...)...)
}

// addresses returns the static addresses that a machine needs, without prefix lengths and separated by blanks.
func addresses(n *node.Network) string {
	var all []string
	if n != nil {
		for _, l := range n.Links() {
			for _, a := range l.Addresses {
				if !l.Optional { // without a cable it has none
					all = append(all, a.Addr().String())
				}
			}
		}
	}
	slices.Sort(all) // interfaces have no order when they are read back
	return strings.Join(all, " ")
}

// networkArgs returns repairScript's arguments about a network: the addresses, and a word unless all interfaces ask
// DHCP.
func networkArgs(n *node.Network) []string {
	own := ""
	differs := func(l *node.Link) bool { return len(l.Addresses) > 0 || l.DHCPMetric != 0 || l.DHCPWithoutDNS }
	if n != nil && slices.ContainsFunc(n.Links(), differs) {
		own = "own"
	}
	return []string{addresses(n), own}
}

// digest is the SHA-256 of all files, in hexadecimal. It tells documents apart.
func digest(files []diskFile) string {
	recent, _ := recentDigests.Get().(*digested)
	if recent == nil || !slices.EqualFunc(recent.files, files, isSameToDigest) {
		recent = &digested{files, computeDigest(files)}
	}
	defer recentDigests.Put(recent)
	return recent.digest
}

// recentDigests spares hashing the same files again when a document is read back, right after it was written.
var recentDigests sync.Pool

type digested struct {
	files  []diskFile
	digest string
}

func isSameToDigest(a, b diskFile) bool {
	return a.path == b.path && a.mode == b.mode && bytes.Equal(a.contents, b.contents)
}

func computeDigest(files []diskFile) string {
	h := sha256.New()
	for _, f := range files {
		fmt.Fprintf(h, "%q %o %d\n", f.path, f.mode, len(f.contents))
	}
	for _, f := range files {
		h.Write(f.contents)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// startCommands returns the commands of runcmd. They stop at the first failure, so that the first unit is enabled
// last. They also start the units that they enable, and stop those that they disable or mask, because systemd had
// planned this boot before the units existed. systemctl enable makes systemd read them.
func startCommands(cfg node.Config, files []diskFile, written string) []command {
	var on, off, masked []string
	for _, u := range cfg.Units {
		switch {
		case u.Name == cfg.Start:
		case u.Mask:
			masked = append(masked, u.Name)
		case u.Enabled != nil && *u.Enabled:
			on = append(on, u.Name)
		case u.Enabled != nil:
			off = append(off, u.Name)
		}
	}
	all := append([]command{{"set", "-e"}}, chownCommands(files)...)
	for _, l := range cfg.Symlinks {
		all = append(all, shellCommand(linkScript, "link", l.Path, l.Target))
	}
	if len(off) > 0 {
		all = append(all, shellCommand(disableScript, "disable", off...))
	}
	if stop := slices.Concat(off, masked); len(stop) > 0 {
		all = append(all, shellCommand(stopScript, "stop", stop...))
	}
	if len(masked) > 0 {
		all = append(all, shellCommand(maskScript, "mask", masked...))
	}
	on = append(on, cfg.Start)
	return append(all,
		shellCommand(writtenScript, "written", cfg.Done, written),
		append(command{"systemctl", "enable"}, texts(on)...),
		append(command{"systemctl", "start", "--no-block"}, texts(on)...))
}

// chownCommands give files to their owners if these are not root. There is one command for each owner, in order of
// appearance.
func chownCommands(files []diskFile) []command {
	var all []command
	place := map[string]int{}
	for _, f := range files {
		owner := f.owner + ":" + f.group
		if owner == rootOwner {
			continue
		}
		at, met := place[owner]
		if !met {
			at = len(all)
			place[owner] = at
			all = append(all, command{"chown", "--", text(owner)})
		}
		all[at] = append(all[at], text(f.path))
	}
	return all
}

// boot is the contents of bootcmd and runcmd, read back.
type boot struct {
	done, start, digest string
	network             []string
	owners              map[string]string
	symlinks            []node.Symlink
	on, off, masked     []string
}

// readBoot reads the commands of repairCommand and startCommands. It refuses any other command, and any order in
// which the commands would do something else.
func readBoot(doc userData) (boot, error) {
	bootCmd, err := doc.bootCmdWithoutHostnameReset()
	if err != nil {
		return boot{}, err
	}
	bootCmd = withoutResolverCommand(bootCmd)
	b := boot{owners: map[string]string{}}
	repair := shellCommand(repairScript, "repair")
	if len(bootCmd) != 1 || !hasPrefix(bootCmd[0], repair) || len(bootCmd[0]) != len(repair)+5 {
		return boot{}, fmt.Errorf("bootcmd is not the repair of a cut write")
	}
	args := textStrings(bootCmd[0][len(repair):])
	b.done = args[0]
	b.start = args[1]
	b.digest = args[2]
	b.network = args[3:5]
	var stopped, written, started []string
	steps := []struct {
		prefix command
		into   *[]string
	}{
		{shellCommand(disableScript, "disable"), &b.off},
		{shellCommand(stopScript, "stop"), &stopped},
		{shellCommand(maskScript, "mask"), &b.masked},
		{shellCommand(writtenScript, "written"), &written},
		{command{"systemctl", "enable"}, &b.on},
		{command{"systemctl", "start", "--no-block"}, &started},
	}
	rest, err := b.readOwners(doc.RunCmd)
	if err != nil {
		return boot{}, err
	}
	link := shellCommand(linkScript, "link")
	for ; len(rest) > 0 && hasPrefix(rest[0], link) && len(rest[0]) == len(link)+2; rest = rest[1:] {
		words := textStrings(rest[0][len(link):])
		b.symlinks = append(b.symlinks, node.Symlink{Path: words[0], Target: words[1]})
	}
	for _, step := range steps {
		if len(rest) > 0 && hasPrefix(rest[0], step.prefix) {
			*step.into, rest = textStrings(rest[0][len(step.prefix):]), rest[1:]
		}
	}
	if len(rest) > 0 {
		return boot{}, fmt.Errorf("runcmd has an unknown command, or one out of order: %s", rest[0][0])
	}
	if !slices.Equal(written, []string{b.done, b.digest}) {
		return boot{}, fmt.Errorf("runcmd does not note what bootcmd looks for")
	}
	if !slices.Equal(started, b.on) || !slices.Equal(stopped, slices.Concat(b.off, b.masked)) || len(b.on) == 0 ||
		b.on[len(b.on)-1] != b.start {
		return boot{}, fmt.Errorf("runcmd does not start what it enables and stop what it disables, the first unit last")
	}
	return b, nil
}

// readOwners reads the beginning of runcmd, and returns the rest. Documents of earlier releases also reload systemd there.
func (b *boot) readOwners(runCmd []command) ([]command, error) {
	if len(runCmd) == 0 || !slices.Equal(runCmd[0], command{"set", "-e"}) {
		return nil, fmt.Errorf("runcmd does not stop at the first failure")
	}
	rest := runCmd[1:]
	for ; len(rest) > 0 && hasPrefix(rest[0], command{"chown", "--"}) && len(rest[0]) > 3; rest = rest[1:] {
		for _, path := range rest[0][3:] {
			b.owners[string(path)] = string(rest[0][2])
		}
	}
	if len(rest) > 0 && slices.Equal(rest[0], command{"systemctl", "daemon-reload"}) {
		rest = rest[1:]
	}
	return rest, nil
}

func hasPrefix(c, prefix command) bool {
	return len(c) >= len(prefix) && slices.Equal(c[:len(prefix)], prefix)
}
