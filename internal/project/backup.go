package project

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"muster/internal/generate"
	"muster/internal/rendezvous/backup"
)

// backupIgnorePattern is the .gitignore pattern for the backups that gen names automatically.
const backupIgnorePattern = "*.tar.gz.age"

// BackupWarnings returns warnings if a new backup is stored with the secrets file that decrypts it, or is not ignored
// by git.
func (p *Project) BackupWarnings(ctx context.Context, path string) (warnings []string) {
	if p.isStoredWithSecrets(path) {
		warnings = append(warnings, fmt.Sprintf("%s is stored with %s, which decrypts it. Together they reveal the CA keys and all "+
			"Secrets: move the backup off this computer", path, p.SecretsFile()))
	}
	return append(warnings, UnignoredBackupWarnings(ctx, path)...)
}

// UnignoredBackupWarnings returns a warning if a backup is in a git repository that does not ignore it.
func UnignoredBackupWarnings(ctx context.Context, path string) (warnings []string) {
	for file, lines := range missingIgnoreLines(ctx, true, credentialPath{path: path}) {
		line := lines[0]
		if backup.IsFileName(filepath.Base(path)) { // suggest the pattern, because each backup has a different timestamp
			line = backupIgnorePattern
		}
		warnings = append(warnings, fmt.Sprintf("git does not ignore the backup. Add this line to %s:\n  %s", file, line))
	}
	return warnings
}

// isStoredWithSecrets reports whether a file is in the directory of the secrets file, or below it.
func (p *Project) isStoredWithSecrets(path string) bool {
	info, err := os.Stat(p.SecretsFile())
	if err != nil || !info.Mode().IsRegular() || isPiped(p.SecretsFile()) {
		return false
	}
	_, inside := generate.InFolder(path, filepath.Dir(p.SecretsFile()))
	return inside
}
