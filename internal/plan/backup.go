package plan

import (
	"encoding/json"
	"fmt"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/node"
	"muster/internal/rendezvous/backup"
)

// planBackups lets a control plane write backups by itself. The timer fires every hour, and the program knows whether
// one is due. So a failure is soon mended, and restarts of the machine push no older backup out.
func (m *machine) planBackups() {
	b := m.Cluster.Spec.Backup
	if m.programPath() == "" || b.Keep.V == 0 {
		return
	}
	identity, err := backup.ParseIdentity(m.authority.BackupKey())
	if err != nil {
		m.problems.Errorf(b.At, "", "cannot derive the backup key: %v", err)
		return
	}
	settings := backup.Settings{Recipient: identity.Recipient().String(), EveryHours: b.EveryHours.V, Keep: b.Keep.V}
	if b.Command.Set {
		settings.Command = m.backupCommandPrelude() + m.mountCheckScript(b.Command.V) + backupVariableExport(b.Command.V) + b.Command.V
	}
	m.addJSONFile(node.File{Path: backup.SettingsPath, Mode: 0o600, At: b.At}, settings)
	m.addUnit(node.Unit{Name: "muster-backup.service", At: b.At, Contents: fmt.Sprintf(`[Unit]
After=muster-prepare.service
%s
[Service]
Type=oneshot
User=root
%s
ExecStart=%s backup --due
LimitCORE=0
`, m.mountDependencyLines(), waitForFirstBootLine, m.programPath())})
	m.addUnit(node.Unit{Name: "muster-backup.timer", At: b.At, Enabled: new(true), Contents: `[Timer]
OnActiveSec=2min
OnCalendar=hourly

[Install]
WantedBy=timers.target
`})
}

// backupVariableExport sets $BACKUP for a command that names it. It does so by {}, which the rendezvous of every release replaces.
func backupVariableExport(command string) string {
	if strings.Contains(command, "$BACKUP") || strings.Contains(command, "${BACKUP") {
		return "export BACKUP={}\n"
	}
	return ""
}

// backupCommandPrelude gives the spec's command for backups the programs and the proxy that its other commands have.
func (m *machine) backupCommandPrelude() (lines string) {
	if bin := m.profile.Paths.Bin; bin.Set {
		lines += "PATH=" + shell.QuoteIfNeeded(bin.V) + ":$PATH\n"
	}
	if p := m.System.Proxy; p.HTTP.Set || p.HTTPS.Set {
		lines += ". " + ConfFile + "\n" +
			"export HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy=$HTTP_PROXY https_proxy=$HTTPS_PROXY no_proxy=$NO_PROXY\n"
	}
	return lines
}

// addJSONFile adds a file with a value for the rendezvous.
func (m *machine) addJSONFile(f node.File, value any) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		m.problems.Errorf(f.At, "", "%s cannot be written: %v", f.Path, err)
	}
	f.Contents = []byte(text.String())
	m.addFile(f)
}
