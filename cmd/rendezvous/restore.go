package main

import (
	"context"
	"io"
	"log/slog"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/agent"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/formation"
	"muster/internal/rendezvous/operator"
)

// etcdDataDir is the data directory of kubeadm's etcd. The spec cannot change it.
const etcdDataDir = "/var/lib/etcd"

// runWithAgent creates the agent that runs kubeadm init or join, and passes it to do. If the machine's boot config
// comes from gen restore, runWithAgent first waits for the backup. Before each attempt, it then extracts the files
// that kubeadm needs from the backup.
func runWithAgent(ctx context.Context, cfg config.Config, clock clock, kubeadm []string, joins bool, out io.Writer,
	do func(*agent.Agent) error) error {
	creds, err := load(cfg)
	if err != nil {
		return err
	}
	m := newMachine(cfg, kubeadm, out)
	m.founds = !joins
	api, err := creds.client(cfg)
	if err != nil {
		return err
	}
	a, err := newAgent(cfg, api, clock, m)
	if err != nil {
		return err
	}
	controlPlane := newControlPlaneOperator(cfg, creds, out)
	mark, err := controlPlane.RestoreMarker()
	if err != nil {
		return err
	}
	if mark.SHA256 == "" {
		a.CheckJoin = func(ctx context.Context) error { return m.checkEncryption(ctx, api.Encryption) }
		return do(a)
	}
	if controlPlane.IsWaitingForBackup() {
		m.Say("waiting for gen restore to send the backup; if the cluster runs again, boot this machine blank with its ordinary document")
	}
	for controlPlane.IsWaitingForBackup() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
	m.prepare = controlPlane.VerifyBeforeJoin
	if !joins {
		m.prepare = func() error {
			m.Say("restoring the backup")
			return controlPlane.RestoreBeforeInit(mark, etcdDataDir)
		}
	}
	if err := do(a); err != nil {
		return err
	}
	return controlPlane.RemoveRestoreFiles()
}

// loadRevocations returns the revoked credentials that this machine rejects. During a restore, the machine admits only
// the control planes in its boot config, from the moment it starts.
func loadRevocations(cfg config.Config, log *slog.Logger) (*formation.RevocationTracker, error) {
	revoked, err := formation.LoadRevocationTracker(cfg.DataDir+revokedSuffix, log)
	if err != nil {
		return nil, err
	}
	mark, err := (&operator.ControlPlane{Config: cfg}).RestoreMarker()
	if mark.SHA256 != "" && !newMachine(cfg, nil, io.Discard).joined() {
		var own []string
		for _, p := range cfg.ControlPlanes {
			own = append(own, p.Name)
		}
		revoked.AdmitOnly(own)
	}
	return revoked, err
}

// newRestoredNodesLister returns the function for rendezvous.Service.RestoredNodes. Until kubeadm init is committed to
// the store, only the machine that ran it can query the cluster.
func newRestoredNodesLister(cfg config.Config) func(context.Context, string) (map[string]rendezvous.Role, error) {
	return func(ctx context.Context, restorer string) (map[string]rendezvous.Role, error) {
		return newKubernetesCluster(cfg, func() bool { return restorer == cfg.Node }).Nodes(ctx)
	}
}
