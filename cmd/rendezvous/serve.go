package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/agent"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/coredns"
	"muster/internal/rendezvous/formation"
	"muster/internal/rendezvous/server"
)

// revokedSuffix ends the name of the file with the revoked nodes, which is next to the data folder.
const revokedSuffix = ".revoked"

// node is the service of one control plane, put together.
type node struct {
	cfg       config.Config
	log       *slog.Logger
	engine    engine
	service   *rendezvous.Service
	formation *formation.Formation
	server    *server.Server
	revoked   *formation.RevocationTracker
	dns       *coredns.Spreader
}

// serve runs until ctx ends, or until the member of the store has to begin anew. systemd then starts the service
// again.
func serve(ctx context.Context, cfg config.Config, clock clock, stderr io.Writer) error {
	n, err := assemble(cfg, clock, stderr)
	if err != nil {
		return err
	}
	// It listens on every interface, so that /healthz and /metrics can be read on the loopback one.
	listener, err := net.Listen("tcp", net.JoinHostPort("", strconv.Itoa(cfg.Port)))
	if err != nil {
		return fmt.Errorf("the rendezvous' port: %w", err)
	}
	return n.run(ctx, listener)
}

// assemble puts the parts of a control plane's rendezvous together. It starts none of them.
func assemble(cfg config.Config, clock clock, stderr io.Writer) (*node, error) {
	creds, err := load(cfg)
	if err != nil {
		return nil, err
	}
	n := &node{cfg: cfg, log: slog.New(slog.NewTextHandler(stderr, nil))}
	machine := newMachine(cfg, nil, stderr)
	// This comes before anything listens, because the list in the store can be read only when its members have found
	// each other.
	if n.revoked, err = loadRevocations(cfg, n.log); err != nil {
		return nil, err
	}
	if n.engine, err = newEngine(cfg, creds, n.revoked.IsRefused, n.log); err != nil {
		return nil, err
	}
	var planes []formation.ControlPlane
	for _, p := range cfg.ControlPlanes {
		planes = append(planes, formation.ControlPlane{Name: p.Name, Address: cfg.Raft(p)})
	}
	reach := func(p formation.ControlPlane) (formation.Peer, error) {
		host, _, err := net.SplitHostPort(p.Address)
		if err != nil {
			return nil, err
		}
		return creds.peer(cfg, config.ControlPlane{Name: p.Name, Address: host}) // its ports are those of the cluster
	}
	plane := newControlPlaneOperator(cfg, creds, stderr)
	mark, err := plane.RestoreMarker()
	if err != nil {
		return nil, err
	}
	n.dns = coredns.NewSpreader(plane.Cluster, n.log)
	store := &formation.LateStore{}
	n.service = &rendezvous.Service{
		Name: cfg.Cluster, Store: store, Log: n.log, TokenTTL: cfg.TTL(), EnrolEvery: time.Second, Now: clock.now,
		Cluster: plane.Cluster, Joined: n.dns.NotifyJoin,
	}
	if mark.SHA256 != "" {
		n.service.RestoredNodes, n.service.RestoredRevocations = newRestoredNodesLister(cfg), plane.RestoredRevocations
	}
	n.service.Remembered = n.revoked.LastKnown
	if err := durable.ReadJSON(cfg.Beside(config.RevokedPath), &n.service.Listed); err != nil {
		return nil, err
	}
	n.service.Listed.Nodes = slices.DeleteFunc(n.service.Listed.Nodes, func(name string) bool { return name == cfg.Node })
	plane.Revocations = n.revocations
	n.formation, err = formation.New(formation.Config{
		Self: cfg.Node, Address: cfg.Raft(cfg.Self()), ControlPlanes: planes, Reach: reach,
		Dir: cfg.DataDir, Founded: cfg.DataDir + ".founded", Known: cfg.DataDir + ".known", Revoked: n.revoked.IsRefused,
		RevokedFile: cfg.DataDir + revokedSuffix, Restored: mark.Began,
		Engine: n.engine, Service: n.service, Store: store, InCluster: machine.inCluster, Log: n.log, Say: machine.Say,
	})
	if err != nil {
		return nil, err
	}
	n.service.Members, n.service.ControlPlanes = n.formation, n.formation.ControlPlanes
	workers := map[string]netip.Addr{}
	if err := durable.ReadJSON(cfg.Addresses(), &workers); err != nil {
		return nil, err
	}
	n.service.Addresses = func() map[string]netip.Addr {
		addresses := map[string]netip.Addr{}
		for name, address := range workers {
			addresses[name] = address.Unmap()
		}
		maps.Copy(addresses, n.formation.Addresses()) // the file may be older than a control plane
		return addresses
	}
	n.server = server.New(server.Config{
		Cluster: cfg.Cluster, Service: n.service, Formation: n.formation, Revoked: n.revoked.IsRefused, Unadmitted: n.revoked.IsUnadmitted,
		Certificate: creds.pair, CA: creds.ca, Plane: plane, Log: n.log, Scripts: storeScripts(cfg, n.log), Flannel: config.FlannelPath,
		CNIImages: config.CNIImagesPath,
	})
	return n, nil
}

// storePatience is how long a backup waits for the store, which may have no quorum.
const storePatience = 3 * time.Second

// revocations asks the store first, so that a backup has what was revoked a moment before it.
func (n *node) revocations(ctx context.Context) *rendezvous.Revocations {
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	if standing, err := n.service.ReadCredentialStatus(ctx); err == nil {
		return &standing.Revocations
	}
	return n.revoked.LastKnown()
}

// run starts all parts and stops them in order: first no more requests, then the store.
func (n *node) run(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	storeCtx, stopStore := context.WithCancel(context.WithoutCancel(ctx))
	defer stopStore()
	var requests, store sync.WaitGroup
	var served, formed error
	requests.Go(func() {
		defer cancel()
		served = n.server.Serve(ctx, listener)
	})
	requests.Go(func() { n.service.Watch(ctx) })
	requests.Go(func() { n.service.ApplySpecRevocations(ctx) })
	requests.Go(func() { n.service.MaintainPools(ctx) })
	requests.Go(func() { n.dns.Run(ctx) })
	if n.cfg.ApprovesServing() {
		requests.Go(func() { n.service.AnswerServingRequests(ctx) })
	}
	requests.Go(func() { n.revoked.Watch(ctx, n.service, n.engine.DropRefused) })
	requests.Go(func() { n.revoked.RemoveRevokedMembers(ctx, n.formation) })
	store.Go(func() {
		defer cancel()
		formed = n.formation.Run(storeCtx)
	})
	requests.Wait()
	stopStore()
	store.Wait()
	return errors.Join(served, formed)
}

// engine is formation.Engine with what the service itself needs.
type engine interface {
	formation.Engine
	DropRefused()
}

var _ agent.Machine = (*machine)(nil)
