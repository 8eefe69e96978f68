package apply

import (
	"fmt"
	"testing"
)

func TestVolumeKeysAreNeverReplaced(t *testing.T) {
	t.Parallel()
	const usual = "/etc/cryptsetup-keys.d/vault.key"
	for name, test := range map[string]struct{ key, crypttab, link, unit string }{
		"usual directory":  {key: usual},
		"crypttab":         {key: "/root/a.key", crypttab: "short /dev/sdc\nvault /dev/sdb /root//a.key\r\n"},
		"with a device":    {key: "/root/a.key", crypttab: "vault\tUUID=1 /root/a.key:LABEL=root luks"},
		"detached header":  {key: "/root/header", crypttab: "vault /dev/sdb none luks,header=/root/header,nofail"},
		"unit":             {key: "/root/a.key", unit: "ExecStart=/sbin/cryptsetup open \\\n --key-file=/root/a.key /dev/sdb vault"},
		"attach":           {key: "/root/a.key", unit: "ExecStart=/usr/bin/systemd-cryptsetup attach 'vault' /dev/sdb '/root/a.key' luks"},
		"variable":         {key: "/root/a.key", unit: "key=/root/a.key\ncryptsetup luksOpen -d \"${key}\" /dev/sdb vault"},
		"standard input":   {key: "/root/a.key", unit: "cryptsetup open /dev/sdb vault </root/a.key; mount /vault"},
		"linked file":      {key: "/root/a.key", link: "{path: " + usual + ", link: ../../root/a.key}"},
		"linked directory": {key: "/root/k/a.key", crypttab: "vault /dev/sdb /etc/k/a.key", link: "{path: /etc/k, link: /root/k}"},
	} {
		t.Run(name, func(t *testing.T) {
			with := func(text string) string {
				return fmt.Sprintf(`worker: {files: [{path: %s, contents: %q, mode: "0600"}, %s]}`, test.key, text, test.link)
			}
			c := start(t, with("only-for-tests\n"))
			w1 := c.Machines["w1"]
			w1.Put("/etc/crypttab", test.crypttab)
			w1.Answers["cryptsetup-users"] = test.unit
			if test.link != "" {
				w1.Answers["volume-keys"] = test.key + "\n"
			}
			says(t, c.to(overwrite(test.key), with("only-for-tests")), "not applied: disk-keys: "+test.key+"; the disk would stay locked",
				"!-keep")
			says(t, c.to(overwrite(test.key)), "not applied: disk-keys: .*remove "+test.key, "!files: remove")
			says(t, w1.Files[test.key].Text, "^only-for-tests\n$")
		})
	}
}

func TestVolumeKeyIsAddedAndRotated(t *testing.T) {
	const key = "/etc/cryptsetup-keys.d/vault.key"
	with := func(text string) string {
		return fmt.Sprintf(`worker: {files: [{path: %s, contents: %s, mode: "0600"}, {path: /root/other, contents: %[2]s}]}`, key, text)
	}
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Put("/etc/crypttab", "#old /dev/sdc /root/other\n")
	w1.Answers["cryptsetup-users"] = "EnvironmentFile=/root/other\nExecStart=/sbin/cryptsetup open --key-file $OTHER /dev/sdc old\n"
	says(t, c.to(Config{}, with("first")), "!not applied", succeeds)

	w1.Put(key, "second")
	w1.Answers["readers"] = "boot systemd-cryptsetup@vault.service " + key + "\n"
	says(t, c.to(overwrite(key), with("first")), "warning: "+key+" differs from the spec's disk key")
	says(t, c.to(Config{}, with("second")), "!not applied", succeeds)
	c.agrees(with("second"))

	says(t, c.to(keep(key), with("third")), "!not applied", succeeds)
	says(t, c.to(Config{}, with("third")), "warning: "+key+" differs from the spec's disk key")
	says(t, w1.Files[key].Text, "^second$")
}
