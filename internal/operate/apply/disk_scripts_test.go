//go:build consumers && linux

package apply

import (
	"testing"

	"muster/internal/operate/apply/change"
)

func TestRealScriptsFindLinkedVolumeKeys(t *testing.T) {
	t.Parallel()
	m := newRealMachine(t)
	m.boot("files: [{path: /opt/k/a, contents: x}, {path: /opt/k/b, contents: x}, {path: /opt/k/c, contents: x}]")
	m.run(`mkdir /etc/cryptsetup-keys.d; ln -s /opt/k/a /etc/cryptsetup-keys.d/a.key; ln -s /opt/k /etc/k
printf 'b /dev/b /etc/k/b luks\n #c /dev/c /opt/k/c\n' >/etc/crypttab`, nil)
	says(t, m.apply(change.UserChoices{}), "disk-keys: remove /opt/k/a, remove /opt/k/b;", done)
	says(t, m.run("ls /opt/k", nil), "^a\nb\n$")
}

func TestRealScriptsFindVolumeKeysInUnits(t *testing.T) {
	t.Parallel()
	m := newRealMachine(t)
	m.boot("files: [{path: /opt/k/a, contents: x}, {path: /opt/k/b, contents: x}]")
	m.run(`echo 'ExecStart=/sbin/cryptsetup open --key-file /opt/k/a /dev/a a' >/etc/systemd/system/vault.service`, nil)
	says(t, m.apply(change.UserChoices{}), "disk-keys: remove /opt/k/a;", done)
	says(t, m.run("ls /opt/k", nil), "^a\n$")
}

func TestRealScriptsFindMissingMounts(t *testing.T) {
	t.Parallel()
	const kept = "{path: /srv/b, device: tmpfs, fsType: tmpfs}"
	m := newRealMachine(t)
	m.boot(`system: {mounts: [{path: /srv/a, device: tmpfs, fsType: tmpfs}, ` + kept + `,
{path: /srv/manual, device: tmpfs, fsType: tmpfs, options: [noauto]}]}`)
	m.run("mkdir /srv/a; ln -s /mnt /srv/b", nil)
	missing := func(before string) string { return m.call(before+"\nread_mounts", nil)["missing-mounts"] }
	says(t, missing(""), "^/srv/a\n/srv/b\n$")
	says(t, missing("mount -t tmpfs a /srv/a; mount -t tmpfs b /srv/b"), "^$")
	says(t, m.apply(keep("disks").UserChoices, "system: {mounts: ["+kept+"]}"), done)
	says(t, missing(""), "^/srv/b\n$")
	says(t, m.apply(keep("disks").UserChoices), done)
	says(t, missing(""), "^$")
}
