// Package operator implements the requests that gen sends to one control plane with the operator credential: user
// access, backup, restore and health. The backup timer and the first boot also use it. Nothing in it needs the store,
// so it works while the store has no quorum. Package server authorizes the callers. Start reading at ControlPlane.
package operator

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"sync"
	"time"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/kubernetes"
)

// ControlPlane performs operator requests on the local control plane.
type ControlPlane struct {
	Config  config.Config
	Cluster *kubernetes.Cluster
	// CA is the rendezvous CA. Credential is this machine's certificate and key.
	CA         *x509.Certificate
	Credential tls.Certificate
	Log        *slog.Logger
	Now        func() time.Time
	// Revocations returns the revoked nodes and pools, or nil if they are unknown.
	Revocations func(context.Context) *rendezvous.Revocations

	// streaming is held while a backup is sent or received.
	streaming sync.Mutex
}

// RestoreMarker returns the restore marker from this machine's boot config, or the zero value if the boot config is
// not for a restore.
func (p *ControlPlane) RestoreMarker() (backup.RestoreMarker, error) {
	var marker backup.RestoreMarker
	err := durable.ReadJSON(p.Config.Beside(backup.RestoreMarkerPath), &marker)
	return marker, err
}

// wrapUnavailable converts an error to CodeUnavailable, so that the client may try another control plane. A
// rendezvous.Error is returned unchanged.
func (p *ControlPlane) wrapUnavailable(err error) error {
	var e *rendezvous.Error
	switch {
	case err == nil, errors.As(err, &e):
		return err
	case errors.Is(err, rendezvous.ErrNoCluster):
		return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s has not joined the cluster yet", p.Config.Node)
	}
	return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s: %v", p.Config.Node, err)
}

// withStreamLock runs a backup transfer. It fails immediately if another transfer is in progress.
func (p *ControlPlane) withStreamLock(do func() error) error {
	if !p.streaming.TryLock() {
		return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s is busy with another backup: ask again", p.Config.Node)
	}
	defer p.streaming.Unlock()
	return p.wrapUnavailable(do())
}
