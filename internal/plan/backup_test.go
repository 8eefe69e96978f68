package plan

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"muster/internal/rendezvous/backup"
)

func TestBackupSettings(t *testing.T) {
	for more, want := range map[string]backup.Settings{
		"": {EveryHours: 12, Keep: 5},
		"  backup: {everyHours: 1, keep: 30, command: 'cp {} /far'}\n": {EveryHours: 1, Keep: 30, Command: "cp {} /far"},
		"  backup: {keep: 0}\n":          {},
		"  kubernetes: {dryRun: true}\n": {},
	} {
		machines, _ := planned(t, small+"    - {name: w1, role: worker, address: 10.0.0.2}\n"+more)
		var got backup.Settings
		_ = json.Unmarshal([]byte(fileOf(machines[0], backup.SettingsPath)), &got) // the file may be missing
		if (got.Recipient != "" && !strings.HasPrefix(got.Recipient, "age1")) || fileOf(machines[1], backup.SettingsPath) != "" {
			t.Errorf("%q: the recipient is no public key, or the worker makes backups", more)
		}
		got.Recipient = ""
		if got != want {
			t.Errorf("%q: %+v", more, got)
		}
	}
}

// The command for backups finds programs and the proxy as the other commands of the spec do.
func TestBackupCommandHasTheProxy(t *testing.T) {
	machines, _ := planned(t, strings.Replace(small, "debian12-containerd", "flatcar-containerd", 1)+
		"  system: {proxy: {https: \"http://proxy:3128\"}}\n  backup: {command: env}\n")
	var s backup.Settings
	if err := json.Unmarshal([]byte(fileOf(machines[0], backup.SettingsPath)), &s); err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("bash", "-ec", strings.Replace(s.Command, ConfFile, "/dev/stdin", 1))
	shell.Stdin = strings.NewReader(fileOf(machines[0], ConfFile))
	out, err := shell.Output()
	for _, want := range []string{"PATH=/opt/bin:", "https_proxy=http://proxy:3128\n", "HTTPS_PROXY=http://proxy:3128\n",
		"no_proxy=localhost,"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("the command has no %s (%v)", want, err)
		}
	}
}

func TestCommandHasTheBackupAsAVariable(t *testing.T) {
	for command, want := range map[string]string{
		`printf %s $BACKUP`: "/b/file", `sh -c 'printf %s ${BACKUP}'`: "/b/file", `BACKUP=own; printf %s $BACKUP{}`: "own/b/file",
	} {
		machines, _ := planned(t, small+"  backup:\n    command: |\n      "+command+"\n")
		var s backup.Settings
		if err := json.Unmarshal([]byte(fileOf(machines[0], backup.SettingsPath)), &s); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("/bin/bash", "-ec", s.CommandFor("/b/file")).CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("%s prints %q, %v", command, out, err)
		}
	}
}
