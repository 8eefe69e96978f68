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

// The backup of a restore stays on the disk until kubeadm has ended, so that the machine goes on after a power cut. It
// is encrypted as it came. Its key is written first, so a machine that has the file has both.
func (p *ControlPlane) restoreDir() string        { return p.Config.DataDir + ".restore" }
func (p *ControlPlane) restoreBackupPath() string { return filepath.Join(p.restoreDir(), "backup.age") }
func (p *ControlPlane) restoreKeyPath() string    { return filepath.Join(p.restoreDir(), "key") }

// restoreRevocationsPath has the backup's revocations, so that the commit need not read the whole backup again.
func (p *ControlPlane) restoreRevocationsPath() string {
	return filepath.Join(p.restoreDir(), "revoked.json")
}

// RestoredRevocations returns those of the backup that the machine got.
func (p *ControlPlane) RestoredRevocations() (revoked rendezvous.Revocations, err error) {
	err = durable.ReadJSON(p.restoreRevocationsPath(), &revoked)
	return revoked, err
}

// Probe looks for the API of the lost cluster. It finds nothing once this machine has the backup, because the API that
// answers may then be the restored one.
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

// IsWaitingForBackup reports whether a machine with a Mark still needs its backup.
func (p *ControlPlane) IsWaitingForBackup() bool {
	_, err := os.Stat(p.restoreBackupPath())
	return err != nil && !p.Cluster.Joined()
}

// Restore takes the backup that this machine's document waits for. If the machine has it already, nothing changes.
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

// unpackReceivedBackup reads the backup that the machine got, and writes the file of encryption at rest to its place. That file may be
// newer than the one in the user-data. The place is that of the mark, because the backup's signer could name any.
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
		return c, nil // with the owner and the mode of the spec
	}
	return c, durable.Replace(path, c.EncryptionFile.Reveal())
}

// staleAfterNewCAsPattern matches the objects that a cluster with new CAs has to make anew. A pod that started with the old
// kube-root-ca.crt would never trust the API server. Without it, the pod waits until the controller manager has published
// the new one. The old leaders' Leases would delay that, by minutes if their machines were emulated.
// The API server only adds CAs to extension-apiserver-authentication, so extension API servers would trust the old ones.
var staleAfterNewCAsPattern = regexp.MustCompile(
	`/(configmaps/[^/]+/kube-root-ca\.crt|configmaps/kube-system/extension-apiserver-authentication|` +
		`leases/kube-system/kube-(controller-manager|scheduler))$`)

// RestoreBeforeInit puts the backup where kubeadm init finds it: the shared certificates, and etcd's data.
func (p *ControlPlane) RestoreBeforeInit(marker backup.RestoreMarker, etcdDir string) error {
	var c backup.Contents
	if err := etcddata.Restore(etcdDir, p.Config.Node, marker.PeerURL, marker.Time(), func(w io.Writer) (err error) {
		c, err = p.unpackReceivedBackup(w)
		return err
	}); err != nil {
		return err
	}
	if c.NewCAs {
		if err := etcddata.DeleteKeys(etcdDir, staleAfterNewCAsPattern); err != nil {
			return err
		}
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

// VerifyBeforeJoin makes sure that the cluster whose certificates the machine got is that of the backup. A blank control plane
// with an ordinary document may have made an empty one.
func (p *ControlPlane) VerifyBeforeJoin() error {
	c, err := p.unpackReceivedBackup(io.Discard)
	if err != nil {
		return err
	}
	got, err := os.ReadFile(filepath.Join(p.Config.PKI, "sa.pub")) // the spec may bring the same CA to both clusters
	if err == nil && !bytes.Equal(got, c.PKI["sa.pub"].Reveal()) {
		err = errors.New("the cluster that runs is not that of the backup: switch all control planes off, and boot them blank " +
			"with the documents of gen restore")
	}
	return err
}

// RemoveRestoreFiles removes the backup and its key, when kubeadm has ended.
func (p *ControlPlane) RemoveRestoreFiles() error { return os.RemoveAll(p.restoreDir()) }
