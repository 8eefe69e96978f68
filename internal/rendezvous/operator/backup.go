package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"filippo.io/age"

	"muster/internal/base/version"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/secrets/credential"
)

// Backup streams a new backup to the operator. It writes nothing to w until etcd has started to send its snapshot.
func (p *ControlPlane) Backup(ctx context.Context, asked rendezvous.BackupRequest, w io.Writer) error {
	//lint:ignore SA1019 the secrets file derives an X25519 key for backups
	recipient, err := age.ParseX25519Recipient(asked.Recipient)
	if err != nil {
		return rendezvous.Errorf(rendezvous.CodeInvalid, "recipient: a public key of age is expected, which begins with age1")
	}
	return p.withStreamLock(func() error {
		contents, snapshot, err := p.collectBackupContents(ctx)
		if err != nil {
			return err
		}
		defer snapshot.Close()
		p.Log.Info("backup fetched by the operator", "recipient", recipient, "bytes", snapshot.Size)
		err = backup.Write(w, recipient, p.Credential, contents, snapshot, snapshot.Size)
		if errors.Is(err, backup.ErrDatabaseDamaged) {
			p.Log.Warn("the backup is worthless", "why", err)
			return nil // The backup is complete, so gen finds the same damage and reports it.
		}
		return err
	})
}

// collectBackupContents gathers the contents of a backup, and opens an etcd snapshot. The caller must close the
// snapshot.
func (p *ControlPlane) collectBackupContents(ctx context.Context) (c backup.Contents, snapshot *kubernetes.Snapshot, err error) {
	shared, err := p.Cluster.SharedFiles()
	if err != nil {
		return c, nil, err
	}
	c.PKI = map[string]credential.Secret{}
	for name, data := range shared {
		c.PKI[name] = credential.NewSecret(data)
	}
	c.Cluster = p.Config.Cluster
	c.Node = p.Config.Node
	c.Time = p.Now().UTC().Truncate(time.Second)
	c.Muster = version.Current().Version
	for _, controlPlane := range p.Config.ControlPlanes {
		c.Addresses = append(c.Addresses, controlPlane.Address)
	}
	if c.Endpoint, _, err = p.Cluster.Endpoint(); err != nil {
		return c, nil, err
	}
	manifest, err := p.Cluster.ReadAPIServerManifest()
	if err != nil {
		return c, nil, err
	}
	if c.Kubernetes = manifest.Version; c.Kubernetes == "" {
		if c.Kubernetes, err = p.Cluster.Version(ctx); err != nil {
			return c, nil, fmt.Errorf("the API server's image names no version, and the server does not answer: %w", err)
		}
	}
	if manifest.EncryptionFlag != "" {
		data, err := os.ReadFile(manifest.EncryptionFile)
		if err != nil {
			return c, nil, fmt.Errorf("without the keys of encryption at rest a backup is worthless: %w", err)
		}
		c.Encryption = backup.Encryption{Flag: manifest.EncryptionFlag, Path: manifest.EncryptionFile}
		c.EncryptionFile = credential.NewSecret(data)
	}
	c.Networks.PodSubnet, c.Networks.ServiceSubnet, c.Networks.DNSDomain = p.Cluster.Networks()
	c.Revoked = (*backup.RevokedNames)(p.Revocations(ctx))
	if snapshot, err = p.Cluster.OpenSnapshot(ctx); err != nil {
		return c, nil, err
	}
	c.Etcd, c.Leaderless = snapshot.Etcd.Version, !snapshot.Etcd.HasLeader
	c.Alarms, c.EtcdCluster = snapshot.Etcd.Alarms, snapshot.Etcd.ClusterID
	return c, snapshot, nil
}
