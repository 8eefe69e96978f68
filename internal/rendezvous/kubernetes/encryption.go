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

// EncryptionFile is the file in kubeadm's folder of certificates with which the API server encrypts Secrets at rest. Only
// clusters with kubernetes.encryptSecrets have it. A control plane that joins gets it with the Shared files.
const EncryptionFile = "muster-encryption.yaml"

// encryptionConfigTemplate has the provider identity last, so that the Secrets of a backup without encryption can still be read.
// The key has a line of its own, because kube-bench copies the line after "providers:" into its report.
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

// CreateEncryptionConfig writes EncryptionFile with a new key. It never replaces a file, because that may be the one of a backup.
func CreateEncryptionConfig(pki string) error {
	path := filepath.Join(pki, EncryptionFile)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var key [32]byte
	rand.Read(key[:])
	return durable.Replace(path, fmt.Appendf(nil, encryptionConfigTemplate, base64.StdEncoding.EncodeToString(key[:])))
}
