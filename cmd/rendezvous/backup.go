package main

import (
	"context"
	"io"
	"log/slog"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/rendezvous/operator"
)

// newControlPlaneOperator returns the operations, such as backup and restore, that this control plane performs without
// the store.
func newControlPlaneOperator(cfg config.Config, creds credentials, out io.Writer) *operator.ControlPlane {
	log := slog.New(slog.NewTextHandler(out, nil))
	return &operator.ControlPlane{Config: cfg, Cluster: newKubernetesCluster(cfg, newMachine(cfg, nil, out).joined), CA: creds.ca,
		Credential: creds.pair,
		Log:        log, Now: time.Now, Revocations: func(context.Context) *rendezvous.Revocations {
			revoked, err := loadRevocations(cfg, log)
			if err != nil {
				log.Warn("the backup has no list of what is revoked", "error", err)
				return nil
			}
			return revoked.LastKnown()
		}}
}

func newKubernetesCluster(cfg config.Config, joined func() bool) *kubernetes.Cluster {
	return &kubernetes.Cluster{AdminConf: cfg.AdminConf, PKI: cfg.PKI, Etcd: cfg.Etcd, Joined: joined}
}

// backupCommandTimeout limits the user's command that copies a backup elsewhere. The next backup waits for that
// command.
const backupCommandTimeout = 3 * time.Hour

// createLocalBackup creates a backup on this machine. The rendezvous service need not be running.
func createLocalBackup(ctx context.Context, cfg config.Config, onlyDue bool, out io.Writer) error {
	creds, err := load(cfg)
	if err != nil {
		return err
	}
	return newControlPlaneOperator(cfg, creds, out).RunLocalBackup(ctx, onlyDue, func(ctx context.Context, command string) error {
		ctx, cancel := context.WithTimeout(ctx, backupCommandTimeout)
		defer cancel()
		return newMachine(cfg, nil, out).run(ctx, []string{"/bin/bash", "-ec", "set -o pipefail\n" + command})
	})
}
