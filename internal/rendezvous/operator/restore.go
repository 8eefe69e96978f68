package operator

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/client"
	"muster/internal/rendezvous/etcddata"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/secrets/credential"
)

// restoreDir returns the directory that holds the uploaded backup, still encrypted, and its key. The files stay until
// kubeadm has finished, so that the restore can resume after a power cut. The key is written first, so it exists
// whenever the backup does.
func (p *ControlPlane) restoreDir() string        { return p.Config.DataDir + ".restore" }
func (p *ControlPlane) restoreBackupPath() string { return filepath.Join(p.restoreDir(), "backup.age") }
func (p *ControlPlane) restoreKeyPath() string    { return filepath.Join(p.restoreDir(), "key") }

// restoreRevocationsPath returns the file with a copy of the backup's revocations, so that committing kubeadm init
// does not need to read the whole backup again.
func (p *ControlPlane) restoreRevocationsPath() string {
	return filepath.Join(p.restoreDir(), "revoked.json")
}

// RestoredRevocations returns the revocations in the uploaded backup.
func (p *ControlPlane) RestoredRevocations() (revoked rendezvous.Revocations, err error) {
	err = durable.ReadJSON(p.restoreRevocationsPath(), &revoked)
	return revoked, err
}

// Probe searches for a running API server of the lost cluster. It finds nothing once this machine has the backup,
// because a responding API server may then belong to the restored cluster.
func (p *ControlPlane) Probe(ctx context.Context, asked rendezvous.ProbeRequest) (rendezvous.ProbeResponse, error) {
	if marker, err := p.RestoreMarker(); err != nil || marker.SHA256 == "" || !p.IsWaitingForBackup() {
		return rendezvous.ProbeResponse{}, p.wrapUnavailable(err)
	}
	addresses := asked.Addresses
	for _, port := range asked.Ports {
		for _, controlPlane := range p.Config.ControlPlanes {
			addresses = append(addresses, net.JoinHostPort(controlPlane.Address, strconv.Itoa(port)))
		}
	}
	return rendezvous.ProbeResponse{Found: client.FindAPIServer(ctx, addresses, []byte(asked.CA))}, nil
}

// IsWaitingForBackup reports whether this machine has neither received a backup nor joined. The result is meaningful
// only on a machine with a restore marker.
func (p *ControlPlane) IsWaitingForBackup() bool {
	_, err := os.Stat(p.restoreBackupPath())
	return err != nil && !p.Cluster.Joined()
}

// Restore receives and verifies the backup that the restore marker names. It does nothing if the machine already has
// the backup.
func (p *ControlPlane) Restore(key credential.Secret, r io.Reader) error {
	return p.withStreamLock(func() error {
		marker, err := p.RestoreMarker()
		switch {
		case err != nil:
			return err
		case marker.SHA256 == "" || p.Cluster.Joined():
			return rendezvous.Errorf(rendezvous.CodeForbidden, "%s waits for no backup: only a blank machine with a document of "+
				"gen restore does", p.Config.Node)
		case !p.IsWaitingForBackup():
			return nil
		}
		return durable.Write(p.restoreBackupPath(), func(file *os.File) error {
			sum := sha256.New()
			c, err := backup.Read(io.TeeReader(io.LimitReader(r, marker.Size), io.MultiWriter(file, sum)), backup.IdentityFromFileKey(key),
				p.trustAnchor(),
				io.Discard)
			if errors.As(err, new(*os.PathError)) {
				return err
			}
			if err != nil || hex.EncodeToString(sum.Sum(nil)) != marker.SHA256 {
				return rendezvous.Errorf(rendezvous.CodeInvalid, "this is not the whole backup that %s waits for", p.Config.Node)
			}
			p.Log.Info("backup sent by the operator", "sha256", marker.SHA256)
			return errors.Join(durable.WriteJSON(p.restoreRevocationsPath(), c.Revoked), durable.Replace(p.restoreKeyPath(), key.Reveal()))
		})
	})
}

func (p *ControlPlane) trustAnchor() backup.TrustAnchor {
	return backup.TrustAnchor{Cluster: p.Config.Cluster, CA: p.CA}
}

// unpackReceivedBackup reads the uploaded backup, and installs its EncryptionConfiguration, which may be newer than
// the copy in the boot config. The destination path comes from the restore marker, because the backup's signer could
// name any path.
func (p *ControlPlane) unpackReceivedBackup(snapshot io.Writer) (backup.Contents, error) {
	marker, err := p.RestoreMarker()
	if err != nil {
		return backup.Contents{}, err
	}
	key, err := os.ReadFile(p.restoreKeyPath())
	if err != nil {
		return backup.Contents{}, err
	}
	file, err := os.Open(p.restoreBackupPath())
	if err != nil {
		return backup.Contents{}, err
	}
	defer file.Close()
	c, err := backup.Read(file, backup.IdentityFromFileKey(credential.NewSecret(key)), p.trustAnchor(), snapshot)
	if err != nil {
		return c, fmt.Errorf("%s: %w", file.Name(), err)
	}
	path := marker.Encryption.Path
	if path == "" {
		return c, nil
	}
	if have, _ := os.ReadFile(path); bytes.Equal(have, c.EncryptionFile.Reveal()) {
		return c, nil // keep the owner and mode that the spec has set
	}
	return c, durable.Replace(path, c.EncryptionFile.Reveal())
}

// staleAfterNewCAsPattern matches the etcd keys that a restore with new CAs must delete, so that Kubernetes recreates
// them:
//
//   - kube-root-ca.crt: a pod that starts with the old CA never trusts the API server. Without the ConfigMap, the pod
//     waits until the controller manager publishes the new CA.
//   - The leader election Leases: the old Leases would delay that publication, by minutes if their holders were
//     emulated machines.
//   - extension-apiserver-authentication: the API server only adds CAs to it, so extension API servers would still
//     trust the old CAs.
var staleAfterNewCAsPattern = regexp.MustCompile(
	`/(configmaps/[^/]+/kube-root-ca\.crt|configmaps/kube-system/extension-apiserver-authentication|` +
		`leases/kube-system/kube-(controller-manager|scheduler))$`)

var userBindingPattern = regexp.MustCompile(`/clusterrolebindings/(` + rendezvous.UserNamePrefix + `[^/]+)$`)

// roleRefPattern matches the start of the role's name in a binding: in protobuf, and in JSON such as the annotation of
// kubectl apply.
var roleRefPattern = regexp.MustCompile(`(?s)ClusterRole(\x1a..?|","name":")` + rendezvous.UserNamePrefix)

// isKubeconfigBinding reports whether a record of etcd is a ClusterRoleBinding from grantAccess, whose group begins
// with the binding's name. If the record is encrypted at rest, the name alone decides.
func isKubeconfigBinding(key, record []byte) bool {
	found := userBindingPattern.FindSubmatch(key)
	if found == nil {
		return false
	}
	record = roleRefPattern.ReplaceAll(record, nil) // the role's name may begin with the binding's name too
	return bytes.Contains(record, fmt.Appendf(nil, "%s:", found[1])) || bytes.Contains(record, []byte("k8s:enc:"))
}

// RestoreBeforeInit installs the backup's shared certificates and etcd data at the paths where kubeadm init uses them.
// It revokes every kubeconfig before an API server starts, because the backup cannot know which ones were revoked later.
func (p *ControlPlane) RestoreBeforeInit(marker backup.RestoreMarker, etcdDir string) error {
	var c backup.Contents
	if err := etcddata.Restore(etcdDir, p.Config.Node, marker.PeerURL, marker.Time(), func(w io.Writer) (err error) {
		c, err = p.unpackReceivedBackup(w)
		return err
	}); err != nil {
		return err
	}
	isStale := func(key, record []byte) bool {
		return isKubeconfigBinding(key, record) || (c.NewCAs && staleAfterNewCAsPattern.Match(key))
	}
	if err := etcddata.DeleteKeys(etcdDir, isStale); err != nil {
		return err
	}
	for _, name := range kubernetes.Shared {
		data := c.PKI[name].Reveal()
		if len(data) == 0 {
			return fmt.Errorf("the backup has no %s", name)
		}
		if err := kubernetes.WritePKIFile(p.Config.PKI, name, data); err != nil {
			return err
		}
	}
	return nil
}

// VerifyBeforeJoin verifies that this machine is about to join the restored cluster. A blank control plane with an
// ordinary boot config may have created an empty cluster instead.
func (p *ControlPlane) VerifyBeforeJoin() error {
	c, err := p.unpackReceivedBackup(io.Discard)
	if err != nil {
		return err
	}
	// Compare sa.pub, because the spec may give both clusters the same CA.
	got, err := os.ReadFile(filepath.Join(p.Config.PKI, "sa.pub"))
	if err == nil && !bytes.Equal(got, c.PKI["sa.pub"].Reveal()) {
		err = errors.New("the cluster that runs is not that of the backup: switch all control planes off, and boot them blank " +
			"with the documents of gen restore")
	}
	return err
}

// RemoveRestoreFiles deletes the uploaded backup and its key. Call it after kubeadm has finished.
func (p *ControlPlane) RemoveRestoreFiles() error { return os.RemoveAll(p.restoreDir()) }
