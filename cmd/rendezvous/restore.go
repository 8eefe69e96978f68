package main

import (
	"context"
	"io"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/agent"
	"muster/internal/rendezvous/config"
)

// etcdFolder is where kubeadm's etcd has its data. The spec cannot change it.
const etcdFolder = "/var/lib/etcd"

// withAgent lets the agent run kubeadm init or join. A machine with a document of gen restore first waits for the
// backup, and takes from it what kubeadm needs before each try.
func withAgent(ctx context.Context, cfg config.Config, clock clock, kubeadm []string, joins bool, out io.Writer,
	do func(*agent.Agent) error) error {
	creds, err := load(cfg)
	if err != nil {
		return err
	}
	m := newMachine(cfg, kubeadm, out)
	a, err := newAgent(cfg, creds, clock, m)
	if err != nil {
		return err
	}
	plane := newPlane(cfg, creds, out)
	mark, err := plane.Mark()
	if err != nil {
		return err
	}
	if mark.SHA256 == "" {
		return do(a)
	}
	if plane.Waits() {
		m.Say("waiting for gen restore to send the backup; if the cluster runs again, boot this machine blank with its ordinary document")
	}
	for plane.Waits() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
	m.prepare = plane.BeforeJoin
	if !joins {
		m.prepare = func() error {
			m.Say("restoring the backup")
			return plane.BeforeInit(mark, etcdFolder)
		}
	}
	if err := do(a); err != nil {
		return err
	}
	return plane.Forget()
}

// restoredNodes returns rendezvous.Service.RestoredNodes. Only the machine that ran kubeadm init can ask its cluster
// before that init is committed.
func restoredNodes(cfg config.Config) func(context.Context, string) (map[string]rendezvous.Role, error) {
	return func(ctx context.Context, restorer string) (map[string]rendezvous.Role, error) {
		return clusterOf(cfg, func() bool { return restorer == cfg.Node }).Nodes(ctx)
	}
}
