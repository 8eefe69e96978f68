package main

import (
	"context"
	"fmt"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/kubernetes"
)

// checkEncryption compares this machine's encryption at rest with the cluster's. It runs before kubeadm join, which
// copies the API server's flags from the cluster, but not the files that they refer to.
func (m *machine) checkEncryption(ctx context.Context, ask func(context.Context) (rendezvous.Encryption, error)) error {
	theirs, err := ask(ctx)
	if rendezvous.IsUnknownCall(err) {
		m.Say("encryption at rest is not compared with the cluster's, whose rendezvous is an older release")
		return nil
	}
	if err != nil {
		return fmt.Errorf("asking for the cluster's encryption at rest: %w", err)
	}
	warning, err := kubernetes.CompareEncryption(theirs)
	if warning != "" {
		m.Say(warning)
	}
	return err
}
