package serve

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/operate/status"
	"muster/internal/project"
	"muster/internal/spec"
)

// secretsFlagHint tells the user how to supply the cluster's secrets. With the wrong secrets, -reinstall would erase a
// node and install it for a cluster that does not exist.

const secretsFlagHint = "name the cluster's own secrets with -secrets, or keep " + project.SecretsEnvVar + " with sudo -E"

// requireExistingSecrets refuses -reinstall if the secrets file is missing. It must run before rendering, which would
// create new secrets and let the same command pass the next time.
func requireExistingSecrets(p *project.Project) error {
	_, err := p.LoadClusterSecrets(&spec.Cluster{})
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("-reinstall creates no new secrets, and %s is missing: %s. Only for a new cluster, create them first with %s",
			p.SecretsDisplayName(), secretsFlagHint, p.Hints.Command("secrets"))
	}
	return err
}

// checkSecrets refuses -reinstall if the node or the cluster is known to use different secrets than this run. The
// check is skipped if the spec pins its secrets with secretsFingerprint. The caller holds the lock.
func (s *Server) checkSecrets(view status.ClusterView) error {
	if len(s.Reinstall) == 0 || s.Result.Cluster.Spec.SecretsFingerprint.Set {
		return nil
	}
	fix := fmt.Sprintf("%s. Only if the machines are to leave that cluster for this one, add secretsFingerprint: %q to the spec",
		secretsFlagHint, s.Bundle.Fingerprint())
	if errors.As(view.Failure, new(x509.UnknownAuthorityError)) {
		return fmt.Errorf("-reinstall: the control planes that answer have other secrets than this run: %s", fix)
	}
	entries, err := os.ReadDir(s.StateDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		file := filepath.Join(s.StateDir, entry.Name())
		if file == s.stateFile || !strings.HasPrefix(entry.Name(), stateFilePrefix) || !strings.HasSuffix(file, stateFileSuffix) {
			continue
		}
		records, err := readRecords(file)
		if err != nil {
			return err
		}
		for _, m := range s.machines {
			if slices.Contains(s.Reinstall, m.name) && isMACInstalled(records, m.mac) && !m.Joined {
				return fmt.Errorf("-reinstall: %s was installed with other secrets than this run has, according to %s: %s", m.name, file,
					fix)
			}
		}
	}
	return nil
}

// isMACInstalled reports whether the machine with a MAC address is recorded as installed, under any node name.
func isMACInstalled(records map[string]installRecord, mac string) bool {
	for key, r := range records {
		if r.Installed && strings.HasSuffix(key, " "+mac) {
			return true
		}
	}
	return false
}
