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

// etcdDataDir is where kubeadm's etcd has its data. The spec cannot change it.
const etcdDataDir = "/var/lib/etcd"

// runWithAgent lets the agent run kubeadm init or join. A machine with a document of gen restore first waits for the
// backup, and takes from it what kubeadm needs before each try.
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

// loadRevocations returns whom this machine refuses. From its first second on, a machine of a restore talks only to the
// control planes of its own user-data.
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

// newRestoredNodesLister returns rendezvous.Service.RestoredNodes. Only the machine that ran kubeadm init can ask its cluster
// before that init is committed.
func newRestoredNodesLister(cfg config.Config) func(context.Context, string) (map[string]rendezvous.Role, error) {
	return func(ctx context.Context, restorer string) (map[string]rendezvous.Role, error) {
		return newKubernetesCluster(cfg, func() bool { return restorer == cfg.Node }).Nodes(ctx)
	}
}
