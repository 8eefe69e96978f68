// Package operator does on one control plane what the operator's computer asks for: rights for a person, a backup, a
// restore, and the machine's health. The timer for backups and the first boot use it too. None of it needs the store, so
// it all works when the store has no majority. Package server decides who may call it.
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

// ControlPlane is this control plane.
type ControlPlane struct {
	Config  config.Config
	Cluster *kubernetes.Cluster
	// CA is the rendezvous CA, and Credential this machine's own.
	CA         *x509.Certificate
	Credential tls.Certificate
	Log        *slog.Logger
	Now        func() time.Time
	// Revocations returns what is revoked, or nil if this machine does not know.
	Revocations func(context.Context) *rendezvous.Revocations

	// streaming is held while a backup is sent or received.
	streaming sync.Mutex
}

// RestoreMarker returns the mark of a restore in this machine's document, or the zero value.
func (p *ControlPlane) RestoreMarker() (backup.RestoreMarker, error) {
	var marker backup.RestoreMarker
	err := durable.ReadJSON(p.Config.Beside(backup.RestoreMarkerPath), &marker)
	return marker, err
}

// wrapUnavailable tells the operator why this control plane cannot do something. Another one may.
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

// withStreamLock lets one backup be sent or received at a time.
func (p *ControlPlane) withStreamLock(do func() error) error {
	if !p.streaming.TryLock() {
		return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s is busy with another backup: ask again", p.Config.Node)
	}
	defer p.streaming.Unlock()
	return p.wrapUnavailable(do())
}
