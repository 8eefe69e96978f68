package operator

import (
	"context"
	"os"
	"sync"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/health"
)

// healthPatience is how long Health waits for etcd and the API server. People ask when these are in trouble.
const healthPatience = 5 * time.Second

// Health returns what this machine sees.
func (p *Plane) Health(ctx context.Context) rendezvous.Health {
	h := rendezvous.Health{Node: p.Config.Node, InCluster: p.Cluster.Joined(), Readmits: true, Now: p.Now()}
	note := func(errs ...error) {
		for _, err := range errs {
			if err != nil {
				h.Problems = append(h.Problems, err.Error())
			}
		}
	}
	mark, err := p.Mark()
	note(err)
	if mark.SHA256 != "" {
		h.Restore = rendezvous.RestoreHealth{Began: mark.Began, Waits: p.Waits()}
	}
	if !h.InCluster {
		return h
	}
	ctx, cancel := context.WithTimeout(ctx, healthPatience)
	defer cancel()
	var asking sync.WaitGroup
	var ofEtcd, ofAPI, ofBackups, ofCertificates error
	asking.Go(func() { h.Etcd, ofEtcd = p.Cluster.EtcdHealth(ctx) })
	asking.Go(func() { h.Ready, ofAPI = p.ready(ctx, mark) })
	h.Backups, ofBackups = p.backupHealth()
	h.Certificate, h.CA, ofCertificates = p.Cluster.FirstEnding()
	manifest, _ := p.Cluster.Manifest() // without it the version is unknown, and the API server does not answer
	h.Kubernetes = manifest.Version
	asking.Wait()
	note(ofEtcd, ofAPI, ofBackups, ofCertificates)
	return h
}

// Check says whether the cluster works.
func (p *Plane) Check(ctx context.Context, wanted health.Wanted) (health.Report, error) {
	if !p.Cluster.Joined() {
		return health.Report{Node: p.Config.Node}, nil
	}
	report, err := p.Cluster.Check(ctx, p.Config.Node, wanted, p.Now())
	return report, p.unavailable(err)
}

// ready says which nodes are Ready. For a minute after a restore Kubernetes says what the backup says, also of machines
// that are lost. So in a restored cluster a kubelet must have been heard of since.
func (p *Plane) ready(ctx context.Context, mark backup.RestoreMarker) (map[string]bool, error) {
	ready, err := p.Cluster.Ready(ctx)
	if err != nil || mark.SHA256 == "" {
		return ready, err
	}
	silent, err := p.Cluster.SilentSince(ctx, p.began(mark))
	if err != nil {
		return nil, err
	}
	for _, name := range silent {
		if ready[name] {
			ready[name] = false
		}
	}
	return ready, nil
}

// began returns when the restore began. The mark's time is from the operator's clock. If that is ahead, the first boot
// of this machine counts, which wrote the mark's file.
func (p *Plane) began(mark backup.RestoreMarker) time.Time {
	if info, err := os.Stat(p.Config.Beside(backup.MarkPath)); err == nil && mark.Time().After(p.Now()) {
		return info.ModTime()
	}
	return mark.Time()
}
