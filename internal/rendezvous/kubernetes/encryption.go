package kubernetes

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"muster/internal/base/durable"
)

// EncryptionFile is the name of Muster's EncryptionConfiguration in kubeadm's PKI directory. It exists only in
// clusters with kubernetes.encryptSecrets. A joining control plane receives it with the Shared files.
const EncryptionFile = "muster-encryption.yaml"

// encryptionConfigTemplate is the format string for EncryptionFile. The identity provider comes last, so that Secrets
// from an unencrypted backup stay readable. The key is on a separate line, because kube-bench copies the line after
// "providers:" into its report.
const encryptionConfigTemplate = `# Made by Muster on the first control plane. Without this key nobody can read the cluster's Secrets.
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers:
      - secretbox:
          keys: [{name: first, secret: "%s"}]
      - identity: {}
`

// CreateEncryptionConfig writes EncryptionFile with a new key. It never replaces an existing file, which may have been
// restored from a backup.
func CreateEncryptionConfig(pki string) error {
	path := filepath.Join(pki, EncryptionFile)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var key [32]byte
	rand.Read(key[:])
	return durable.Replace(path, fmt.Appendf(nil, encryptionConfigTemplate, base64.StdEncoding.EncodeToString(key[:])))
}
