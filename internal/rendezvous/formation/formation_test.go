package formation_test

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/formation"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
)

// group is one replicated store in memory. It answers a host only if the host reaches a majority of the members.
type group struct {
	store   *rendezvous.MemoryStore
	members map[uint64]string // name by id
}

// world has all machines, and the network between them. mu guards everything in it.
type world struct {
	t      *testing.T
	base   string
	mu     sync.Mutex
	rng    *rand.Rand
	hosts  []*host
	groups []*group
	said   []string
	k      *clustertest.Kubernetes // the running cluster, nil if there is none
}

type host struct {
	w       *world
	name    string
	dir     string
	group   *group // the store on its disk
	id      uint64
	running uint64 // the id of the running member, 0 if none runs
	cut     bool   // it has no network
	retired bool   // its boot config is from before a rotation
	in      bool   // it is a control plane of the running cluster
	live    *formation.Formation
	service *rendezvous.Service
	names   int                           // the number of hosts in its document, 0 for all
	revoked map[string]bool               // the revoked hosts that it knows, which are kept if the store's folder is lost
	faulty  func(engine) formation.Engine // returns an engine that fails, for some tests
	cancel  context.CancelFunc
	ended   chan struct{}
}

var errNoQuorum = errors.New("no leader")

// errDisk is the error of a failing disk. The service may end with it.
var errDisk = errors.New("no space left on device")

func (w *world) intN(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rng.IntN(n)
}

// reach reports whether two hosts reach each other.
func (w *world) reach(a, b *host) bool { return a == b || (!a.cut && !b.cut) }

// quorum returns the store that a host can use now.
func (h *host) quorum() (*group, error) {
	g := h.group
	if g == nil || h.running == 0 || g.members[h.running] != h.name {
		return nil, errNoQuorum
	}
	up := 0
	for id, name := range g.members {
		for _, o := range h.w.hosts {
			if o.name == name && o.running == id && o.group == g && h.w.reach(h, o) {
				up++
			}
		}
	}
	if 2*up <= len(g.members) {
		return nil, errNoQuorum
	}
	return g, nil
}

// engine implements formation.Engine for a host.
type engine struct{ h *host }

const founderID = 1

func (engine) FounderID() uint64 { return founderID }
func (e engine) NewID() uint64 {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	return 2 + e.h.w.rng.Uint64N(1<<40)
}

func (e engine) Exists() (bool, error) {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	return e.h.group != nil, nil
}

func (e engine) Start(id uint64, _ string, _ []string) (rendezvous.Store, error) {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	if e.h.group == nil && id == founderID {
		e.h.group = &group{store: rendezvous.NewMemoryStore(), members: map[uint64]string{founderID: e.h.name}}
		e.h.w.groups = append(e.h.w.groups, e.h.group)
	}
	e.h.id, e.h.running = id, id
	return quorumStore(e), nil
}

func (e engine) Close(context.Context) error {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	if e.h.running == 0 {
		return errors.New("the store does not run here yet")
	}
	e.h.running = 0
	return nil
}

func (e engine) Members(context.Context) ([]formation.Member, error) {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	g, err := e.h.quorum()
	if err != nil {
		return nil, err
	}
	var list []formation.Member
	for id, name := range g.members {
		list = append(list, formation.Member{ID: id, Address: name})
	}
	slices.SortFunc(list, func(a, b formation.Member) int { return int(int64(a.ID) - int64(b.ID)) })
	return list, nil
}

func (e engine) Add(_ context.Context, id uint64, address string) error {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	g, err := e.h.quorum()
	if err != nil {
		return err
	}
	for _, o := range e.h.w.hosts {
		if o.name != address || o.running != id || !e.h.w.reach(e.h, o) {
			continue
		}
		for old, name := range g.members {
			if name == address && old != id {
				delete(g.members, old)
			}
		}
		g.members[id] = address
		if len(g.members) == 2 && e.h.w.rng.IntN(4) == 0 {
			return errors.New("killed when the change was only on this disk") // the new member does not know that it votes
		}
		o.group = g
		return nil
	}
	return errors.New("the node is not running")
}

func (e engine) Remove(_ context.Context, address string) error {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	g, err := e.h.quorum()
	if err != nil {
		return err
	}
	for id, name := range g.members {
		if name == address {
			delete(g.members, id)
		}
	}
	return nil
}

func (e engine) Recover(id uint64) error {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	if len(e.h.group.members) > 2 {
		e.h.w.t.Errorf("%s recovers alone from %v: what others acknowledged may be lost", e.h.name, e.h.group.members)
	}
	for _, o := range e.h.w.hosts {
		if o != e.h && o.group == e.h.group && o.group.members[o.id] == o.name {
			e.h.w.t.Errorf("%s recovers alone while %s holds the store", e.h.name, o.name)
		}
	}
	e.h.group.members = map[uint64]string{id: e.h.name}
	return nil
}

func (e engine) SetAside() error {
	e.h.w.mu.Lock()
	defer e.h.w.mu.Unlock()
	e.h.group = nil
	return nil
}

// quorumStore is the store as one host uses it.
type quorumStore struct{ h *host }

func (q quorumStore) use() (*rendezvous.MemoryStore, error) {
	q.h.w.mu.Lock()
	defer q.h.w.mu.Unlock()
	g, err := q.h.quorum()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rendezvous.ErrStore, err)
	}
	return g.store, nil
}

func (q quorumStore) Get(ctx context.Context, key string) (rendezvous.Record, error) {
	s, err := q.use()
	if err != nil {
		return rendezvous.Record{}, err
	}
	return s.Get(ctx, key)
}

func (q quorumStore) List(ctx context.Context, prefix string) ([]rendezvous.Record, error) {
	s, err := q.use()
	if err != nil {
		return nil, err
	}
	return s.List(ctx, prefix)
}

func (q quorumStore) Put(ctx context.Context, key string, value []byte, version int64) (int64, error) {
	s, err := q.use()
	if err != nil {
		return 0, err
	}
	return s.Put(ctx, key, value, version)
}

// peer is the connection from one host to another.
type peer struct{ from, to *host }

func (p peer) get() (*formation.Formation, error) {
	p.from.w.mu.Lock()
	defer p.from.w.mu.Unlock()
	if p.to.live == nil || !p.from.w.reach(p.from, p.to) {
		return nil, errors.New("no answer")
	}
	return p.to.live, nil
}

func (p peer) Membership(ctx context.Context) (rendezvous.Membership, error) {
	if p.from.retired != p.to.retired {
		return rendezvous.Membership{}, x509.UnknownAuthorityError{}
	}
	f, err := p.get()
	if err != nil {
		return rendezvous.Membership{}, err
	}
	return f.Membership(ctx)
}

func (p peer) Admit(ctx context.Context, a rendezvous.Admission) error {
	f, err := p.get()
	if err != nil {
		return err
	}
	a.Node = p.from.name
	return f.Admit(ctx, a)
}

func (p peer) Confirm(ctx context.Context, uid string) error {
	f, err := p.get()
	if err != nil {
		return err
	}
	return f.Confirm(ctx, uid)
}

// boot runs the host's service until stop is called. Like systemd, it starts the service again when it ends.
func (h *host) boot() {
	ctx, cancel := context.WithCancel(context.Background())
	h.cancel, h.ended = cancel, make(chan struct{})
	go func() {
		defer close(h.ended)
		for ctx.Err() == nil {
			if err := h.run(ctx); err != nil && !errors.Is(err, formation.ErrRestart) && !errors.Is(err, errDisk) {
				h.w.t.Errorf("%s: %v", h.name, err)
				return
			}
			time.Sleep(time.Second)
		}
	}()
}

func (h *host) run(ctx context.Context) error {
	store := &formation.LateStore{}
	service := &rendezvous.Service{
		Name:    "c",
		Store:   store,
		Cluster: clustertest.View{In: h.kubernetes},
		Log:     slog.New(slog.DiscardHandler),
	}
	cfg := formation.Config{
		Self: h.name, Address: h.name, Reach: h.reach, Dir: filepath.Join(h.dir, "data"),
		Founded: filepath.Join(h.dir, "founded"), Known: filepath.Join(h.dir, "known"),
		Engine: engine{h}, Service: service, Store: store, InCluster: h.inCluster, Log: slog.New(slog.DiscardHandler), Say: h.say,
		Revoked: h.refuses, RevokedFile: filepath.Join(h.dir, "revoked"),
	}
	for i, o := range h.w.all() {
		if h.names == 0 || i < h.names {
			cfg.ControlPlanes = append(cfg.ControlPlanes, formation.ControlPlane{Name: o.name, Address: o.name})
		}
	}
	if h.faulty != nil {
		cfg.Engine = h.faulty(engine{h})
	}
	f, err := formation.New(cfg)
	if err != nil {
		return err
	}
	service.Members = f
	h.w.mu.Lock()
	h.live, h.service = f, service
	h.w.mu.Unlock()
	err = f.Run(ctx)
	h.w.mu.Lock()
	h.live, h.running = nil, 0
	h.w.mu.Unlock()
	return err
}

func (h *host) reach(p formation.ControlPlane) (formation.Peer, error) {
	for _, o := range h.w.all() {
		if o.name == p.Name {
			return peer{h, o}, nil
		}
	}
	return peer{h, &host{w: h.w, name: p.Name}}, nil // a host that was removed, which never answers
}

func (h *host) refuses(name string) bool {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	return h.revoked[name]
}

// serving returns the running service.
func (h *host) serving() *rendezvous.Service {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	return h.service
}

func (h *host) kubernetes() *clustertest.Kubernetes {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	if !h.in {
		return nil
	}
	return h.w.k
}

func (h *host) inCluster() (rendezvous.Commit, bool) {
	return rendezvous.Commit{Node: h.name}, h.kubernetes() != nil
}

// say keeps the lines for people, to show them if a test fails.
func (h *host) say(text string) {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	h.w.said = append(h.w.said, fmt.Sprintf("%s %s: %s", time.Now().Format(time.TimeOnly), h.name, text))
}

func (w *world) allSaid() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.said, "\n")
}

func (h *host) stop() {
	h.cancel()
	<-h.ended
}

// holds returns the store on the host's disk.
func (h *host) holds() *group {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	return h.group
}

// wipe removes the folder of the store. With everything set, it removes all files, so that the host is a new machine.
func (h *host) wipe(everything bool) {
	h.w.mu.Lock()
	h.group, h.in = nil, h.in && !everything
	h.w.mu.Unlock()
	path := filepath.Join(h.dir, "data")
	if everything {
		path = h.dir
	}
	if err := errors.Join(os.RemoveAll(path), os.MkdirAll(h.dir, 0o700)); err != nil {
		h.w.t.Error(err)
	}
}

func newWorld(t *testing.T, size int, seed uint64) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 2)), base: t.TempDir()}
	for range size {
		w.add()
	}
	return w
}

// all returns a copy of hosts, for goroutines that run while the test adds hosts.
func (w *world) all() []*host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.hosts)
}

func (w *world) add() *host {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := fmt.Sprintf("cp%d", len(w.hosts))
	h := &host{w: w, name: name, dir: filepath.Join(w.base, name)}
	w.hosts = append(w.hosts, h)
	return h
}

// grow boots a control plane that was added to the spec. Its document names all control planes. The other documents do
// not change.
func (w *world) grow() {
	h := w.add()
	h.names = len(w.hosts)
	h.boot()
}

// cluster starts a cluster on these hosts.
func (w *world) cluster(hosts ...int) {
	w.k = clustertest.New("k")
	w.k.Init("cp0")
	for _, i := range hosts {
		w.hosts[i].in = true
	}
}

// check returns how many of all stores that were ever made have been formed. If a cluster runs, each formed one must
// know its init.
func (w *world) check() (formedGroups int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.groups {
		if r, err := g.store.Get(context.Background(), "cluster"); err == nil && r.Version > 0 {
			formedGroups++
			if r, err := g.store.Get(context.Background(), "lease/init"); w.k != nil &&
				(err != nil || !strings.Contains(string(r.Value), `"committed"`)) {
				w.t.Errorf("a cluster runs, and a formed store has no init, so it would grant another one (%v)", err)
			}
		}
	}
	return formedGroups
}

// settled returns an error unless all hosts are members of one formed store that has their addresses, and the founder
// has its file Founded.
func (w *world) settled() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		g, err := h.quorum()
		if err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
		if r, err := g.store.Get(context.Background(), "cluster"); err != nil || r.Version == 0 || g != w.hosts[0].group ||
			len(g.members) != len(w.hosts) {
			return fmt.Errorf("%s: not settled: %v", h.name, g.members)
		}
		if r, err := g.store.Get(context.Background(), "member/"+h.name); err != nil || r.Version == 0 {
			return fmt.Errorf("%s: the store does not have its address, so its member could not be removed (%v)", h.name, err)
		}
		state, err := os.ReadFile(filepath.Join(h.dir, "data/membership.json"))
		if err == nil && strings.Contains(string(state), `"founder":true`) {
			_, err = os.Stat(filepath.Join(h.dir, "founded"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *world) mustSettle(seed uint64) {
	w.t.Helper()
	var err error
	for range 600 {
		if err = w.settled(); err == nil {
			return
		}
		time.Sleep(time.Second)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.t.Errorf("seed %d: %v; the last lines for people:\n%s", seed, err, strings.Join(w.said[max(0, len(w.said)-40):], "\n"))
	for _, h := range w.hosts {
		state, _ := os.ReadFile(filepath.Join(h.dir, "data/membership.json")) // shown as empty if it is missing
		w.t.Logf("%s: running %d, cut %v, group %p, state %s", h.name, h.running, h.cut, h.group, state)
	}
}

// After random restarts, partitions and lost disks, all control planes are in the same store, and no other store was
// formed. Only one disk is lost at a time, and the next one only when the first is back. In some schedules a cluster
// runs already, on so many control planes that every majority has one of them.
func TestFormation(t *testing.T) {
	schedules := uint64(50)
	if clustertest.ManySchedules {
		schedules = 150
	}
	for seed := range schedules {
		synctest.Test(t, func(t *testing.T) {
			size := []int{1, 2, 3, 5}[seed%4]
			w := newWorld(t, size, seed)
			if seed/4%2 == 1 {
				w.cluster(w.rng.Perm(size)[:(size+1)/2]...)
			}
			for _, h := range w.hosts {
				h.boot()
				time.Sleep(time.Duration(w.intN(5000)) * time.Millisecond)
			}
			for range 10 {
				w.disturb()
			}
			w.heal()
			w.mustSettle(seed)
			for range 4 {
				h := w.hosts[w.intN(size)]
				if size > 1 {
					h.stop()
					h.wipe(w.intN(2) == 0)
					h.boot()
				}
				w.disturb()
				w.heal()
				w.mustSettle(seed)
			}
			if n := w.check(); n != 1 {
				t.Errorf("seed %d: %d stores decide", seed, n)
			}
			for _, h := range w.hosts {
				h.stop()
			}
		})
		if t.Failed() {
			return
		}
	}
}

// These random schedules are like those of TestFormation, but control planes are added one after the other, and the
// documents of the first ones do not name them. A control plane that loses its store keeps the files outside of the
// store's folder.
func TestGrownFormation(t *testing.T) {
	schedules := uint64(20)
	if clustertest.ManySchedules {
		schedules = 60
	}
	for seed := range schedules {
		synctest.Test(t, func(t *testing.T) {
			first := []int{1, 2, 1, 3}[seed%4]
			w := newWorld(t, first, seed)
			for _, h := range w.hosts {
				h.names = first
				h.boot()
			}
			w.mustSettle(seed)
			for size := first + 1; size <= 3+int(seed%2); size++ {
				w.grow()
				for range 3 {
					w.disturb()
				}
				w.heal()
				w.mustSettle(seed)
			}
			for range 4 {
				h := w.hosts[w.intN(len(w.hosts))]
				h.stop()
				h.wipe(false)
				h.boot()
				w.disturb()
				w.heal()
				w.mustSettle(seed)
			}
			if n := w.check(); n != 1 {
				t.Errorf("seed %d: %d stores decide", seed, n)
			}
			for _, h := range w.hosts {
				h.stop()
			}
		})
		if t.Failed() {
			return
		}
	}
}

// grown returns a world with size control planes in one store. The first ones boot together, and the others are added
// one after the other. grown calls prepare for each host before it boots.
func grown(t *testing.T, first, size int, prepare func(h *host)) *world {
	w := newWorld(t, first, 2) // with this seed, no admission fails halfway
	for _, h := range w.hosts {
		h.names = first
		prepare(h)
		h.boot()
	}
	w.mustSettle(2)
	for range size - first {
		h := w.add()
		h.names = len(w.hosts)
		prepare(h)
		h.boot()
		w.mustSettle(2)
	}
	return w
}

// knows reports whether a running host lists this control plane.
func (h *host) knows(name string) bool {
	m, err := peer{h, h}.Membership(context.Background())
	if err != nil {
		h.w.t.Error(err)
	}
	return m.Known[name] != ""
}

func (w *world) revoke(by int, name string) {
	operator := rendezvous.Identity{Cluster: "c", Role: credential.Operator, Name: "operator"}
	if err := w.hosts[by].serving().RevokeNode(context.Background(), operator, name); err != nil {
		w.t.Error(err)
	}
	w.refuse(name)
}

// refuse tells all hosts that a control plane is revoked.
func (w *world) refuse(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		h.revoked = map[string]bool{name: true}
	}
}

// A cluster may have more control planes than the documents of the first ones name. They must not take a store for
// lost, or go on alone, because they do not know the others.
func TestGrown(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, size int
		run         func(w *world)
	}{
		{"the other one reboots", 1, 2, func(w *world) {
			w.hosts[1].stop()
			time.Sleep(time.Minute) // the first one must not go on alone; engine.Recover checks that
			w.hosts[1].boot()
		}},
		{"one of the two members in a document loses its disk", 2, 3, func(w *world) {
			w.cut(0, true)
			time.Sleep(time.Minute)
			w.hosts[1].stop()
			w.hosts[2].stop()
			w.hosts[1].wipe(true)
			w.cut(0, false)
			w.hosts[1].boot()
			time.Sleep(time.Minute) // the first one must not go on alone
			w.hosts[2].boot()
		}},
		{"the founder loses its store", 1, 3, func(w *world) {
			w.hosts[0].stop()
			w.hosts[0].wipe(false)
			w.hosts[0].boot()
		}},
		{"the founder loses its store while nobody answers", 1, 3, func(w *world) {
			for _, h := range w.hosts {
				h.stop()
			}
			w.hosts[0].wipe(false)
			w.hosts[0].boot()
			time.Sleep(time.Minute)
			w.hosts[1].boot()
			w.hosts[2].boot()
		}},
		{"a third one is revoked, and nobody waits for it", 1, 3, func(w *world) {
			w.revoke(0, "cp2")
			time.Sleep(5 * time.Second)
			w.remove(2)
			w.hosts[1].stop()
			w.hosts[1].wipe(true)
			w.hosts[1].names = 2
			w.hosts[1].boot()
		}},
		{"a third one is revoked while the first is off", 1, 3, func(w *world) {
			w.hosts[0].stop()
			service := w.hosts[1].serving()
			service.Members = earlierRelease{service.Members}
			w.revoke(1, "cp2")
			w.remove(2)
			w.hosts[0].boot()
			time.Sleep(5 * time.Second)
			if w.hosts[0].knows("cp2") {
				w.t.Error("the one that was off still lists the revoked one")
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := grown(t, c.first, c.size, func(*host) {})
				c.run(w)
				w.mustSettle(2)
				if n := w.check(); n != 1 {
					t.Errorf("%d stores decide", n)
				}
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// remove switches the last host off for good.
func (w *world) remove(host int) {
	w.hosts[host].stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts[host].group = nil
	w.hosts = w.hosts[:host]
}

// A third member is added only when both others know it.
func TestBothKnowTheThirdMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		added := 0
		w := grown(t, 2, 3, func(h *host) {
			h.faulty = func(e engine) formation.Engine {
				return adding{e, func(_ context.Context, address string) error {
					for _, o := range h.w.all()[:2] {
						if address == "cp2" && !o.knows("cp2") {
							t.Errorf("%s adds cp2, of which %s does not know", h.name, o.name)
						}
					}
					added++
					return nil
				}}
			}
		})
		if added < 2 {
			t.Errorf("%d members were added", added)
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// disturb switches a host off for a while, or changes whether it has a network. It also stops or starts the cluster's
// API.
func (w *world) disturb() {
	if w.k != nil {
		w.k.Fail([]error{nil, errDisk}[w.intN(2)])
	}
	h := w.hosts[w.intN(len(w.hosts))]
	long := time.Duration(w.intN(20_000)) * time.Millisecond
	if w.intN(2) == 0 {
		h.stop()
		time.Sleep(long)
		h.boot()
		return
	}
	w.cut(slices.Index(w.hosts, h), !h.cut)
	time.Sleep(long)
}

func (w *world) cut(host int, off bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts[host].cut = off
}

func (w *world) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		h.cut = false
	}
	if w.k != nil {
		w.k.Fail(nil)
	}
}

// The founder loses its disk before a majority has promised to keep the store. Then all begin anew, and nobody waits
// for ever.
func TestFounderLostBeforeTheStoreIsFormed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 1)
		w.hosts[0].boot()
		w.hosts[1].boot()
		time.Sleep(1500 * time.Millisecond)
		w.hosts[0].stop()
		w.hosts[0].wipe(true)
		w.hosts[0].boot()
		w.hosts[2].boot()
		w.mustSettle(1)
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// There is one known way to a second store (DESIGN.md): the founder's disk is lost while the only other member is off,
// and a third control plane answers that was never a member. When the other member is back, it keeps its store, and
// says that there are two clusters.
func TestTwoClustersAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2) // with this seed, no admission fails halfway
		w.hosts[0].boot()
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		if n := w.check(); n != 1 {
			t.Errorf("%d stores are formed after two of three have booted", n)
		}
		w.hosts[1].stop()
		w.hosts[0].stop()
		w.hosts[0].wipe(true)
		w.hosts[0].boot()
		w.hosts[2].boot()
		time.Sleep(time.Minute)
		if n := w.check(); n != 2 {
			t.Errorf("%d stores are formed: DESIGN.md says two", n)
		}
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		said := w.allSaid()
		if !strings.Contains(said, "cp1: there are two clusters") || !strings.Contains(said, "cp0 holds another store") {
			t.Errorf("the machine does not say so:\n%s", said)
		}
		if w.hosts[1].holds() == w.hosts[0].holds() {
			t.Error("the member that came back gave its store up")
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// A founder that lost its disk founds a second store while the only other member is off. If that member is back before
// the second store is confirmed, the second store is given up.
func TestUnconfirmedStoreIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		w.hosts[0].boot()
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		first := w.hosts[1].holds()
		w.hosts[1].stop()
		w.hosts[0].stop()
		w.hosts[0].wipe(true)
		w.hosts[2].boot()
		w.hosts[0].boot()
		for w.stores() < 2 {
			time.Sleep(100 * time.Millisecond)
		}
		w.hosts[2].stop() // before it has joined
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		w.hosts[2].boot()
		w.mustSettle(2)
		if n := w.check(); n != 1 || w.hosts[0].holds() != first {
			t.Errorf("%d stores are formed, and cp0 is in the first one: %v", n, w.hosts[0].holds() == first)
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// settleOnce checks that no store is formed while the cluster's API does not answer, and then one with all hosts.
func (w *world) settleOnce() {
	w.t.Helper()
	time.Sleep(time.Minute)
	if n := w.check(); n != 0 {
		w.t.Errorf("%d stores are formed before they could know the running cluster", n)
	}
	w.heal()
	w.mustSettle(2)
	if n := w.check(); n != 1 {
		w.t.Errorf("%d stores decide", n)
	}
	for _, h := range w.hosts {
		h.stop()
	}
}

// closed is an engine that adds no member until open is set.
type closed struct {
	engine
	open *atomic.Bool
}

func (c closed) Add(ctx context.Context, id uint64, address string) error {
	if !c.open.Load() {
		return errNoQuorum
	}
	return c.engine.Add(ctx, id, address)
}

// founding boots cp0 and cp2. cp0 founds a store, and cp2 waits to be admitted, which happens only when open is set.
func (w *world) founding() (open *atomic.Bool) {
	open = &atomic.Bool{}
	w.hosts[0].faulty = func(e engine) formation.Engine { return closed{e, open} }
	w.hosts[2].boot()
	w.hosts[0].boot()
	time.Sleep(5 * time.Second)
	w.hosts[2].stop()
	return open
}

// The store is made again while the cluster runs, and the cluster's API does not answer at first. No store may be
// formed before it has the cluster's init, because it would grant a second one.
func TestClusterRuns(t *testing.T) {
	for _, c := range []struct {
		name string
		in   int // the control plane that is in the cluster
		run  func(w *world)
	}{
		{"on the founder", 0, func(w *world) {
			for _, h := range w.hosts {
				h.boot()
			}
		}},
		{"on the founder, which loses the store before anybody confirmed it", 0, func(w *world) {
			for _, h := range w.hosts {
				h.boot()
			}
			time.Sleep(5 * time.Second)
			w.hosts[0].stop()
			w.hosts[0].wipe(false)
			w.hosts[0].boot()
		}},
		{"on a member that joins", 1, func(w *world) {
			open := w.founding()
			w.hosts[1].boot()
			w.hosts[2].boot()
			open.Store(true)
		}},
		{"on one that founds another store", 1, func(w *world) {
			open := w.founding()
			w.cut(0, true)
			w.hosts[2].boot()
			w.hosts[1].boot()
			time.Sleep(5 * time.Second)
			if n := w.stores(); n != 2 {
				w.t.Errorf("%d stores are founded, want 2", n)
			}
			w.cut(0, false)
			open.Store(true)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 3, 2)
				w.cluster(c.in)
				w.k.Fail(errDisk)
				c.run(w)
				w.settleOnce()
			})
		})
	}
}

// withoutRecord is the engine of a founder that can write neither the founding record nor, before that record exists,
// its own address.
type withoutRecord struct{ engine }

func (w withoutRecord) Start(id uint64, uid string, peers []string) (rendezvous.Store, error) {
	store, err := w.engine.Start(id, uid, peers)
	return recordless{store}, err
}

type recordless struct{ rendezvous.Store }

func (r recordless) Put(ctx context.Context, key string, value []byte, version int64) (int64, error) {
	record, err := r.Get(ctx, "cluster")
	if key == "cluster" || (key == "member/cp0" && record.Version == 0) {
		return 0, errors.Join(rendezvous.ErrStore, err)
	}
	return r.Store.Put(ctx, key, value, version)
}

// If the founder cannot write the founding record, another member writes it, although it is not in the cluster. The
// founder then notes its own address.
func TestAnotherMemberWritesTheFoundingRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		w.cluster(0)
		w.hosts[0].faulty = func(e engine) formation.Engine { return withoutRecord{e} }
		for _, h := range w.hosts {
			h.boot()
		}
		w.mustSettle(2)
		if n := w.check(); n != 1 {
			t.Errorf("%d stores decide", n)
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// A founder writes its file Founded before it promises to keep the store, also if another member asks for the promise
// or has written the founding record.
func TestFounderWritesItsFile(t *testing.T) {
	for name, promise := range map[string]func(w *world, uid string) error{
		"another member asks it": func(w *world, uid string) error { return peer{w.hosts[0], w.hosts[0]}.Confirm(t.Context(), uid) },
		"another member wrote the record": func(w *world, uid string) error {
			_, err := w.groups[0].store.Put(t.Context(), "cluster", fmt.Appendf(nil, `{"uid":%q,"founder":"cp1"}`, uid), 0)
			time.Sleep(2 * time.Second)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 5, 2)
				w.hosts[1].boot()
				w.hosts[2].boot()
				time.Sleep(500 * time.Millisecond)
				w.hosts[0].boot()
				time.Sleep(100 * time.Millisecond)
				w.cut(0, true) // it has founded a store, and the others have not asked it yet
				founder := peer{w.hosts[0], w.hosts[0]}
				m, err := founder.Membership(t.Context())
				if err != nil || m.Confirmed {
					t.Errorf("%+v, %v: want a store that nobody confirmed", m, err)
				}
				if err := promise(w, m.UID); err != nil {
					t.Error(err)
				}
				m, err = founder.Membership(t.Context())
				if _, missing := os.Stat(filepath.Join(w.hosts[0].dir, "founded")); err != nil || !m.Confirmed || missing != nil {
					t.Errorf("%+v, %v, %v: want a promise and the file", m, err, missing)
				}
				for _, h := range w.hosts[:3] {
					h.stop()
				}
			})
		})
	}
}

// adding calls before whenever a member is to be added.
type adding struct {
	engine
	before func(ctx context.Context, address string) error
}

func (a adding) Add(ctx context.Context, id uint64, address string) error {
	if err := a.before(ctx, address); err != nil {
		return err
	}
	return a.engine.Add(ctx, id, address)
}

// A control plane that is revoked while it is being admitted is not a member in the end.
func TestRevokedWhileAdmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		revoked := false
		w.hosts[0].faulty = func(e engine) formation.Engine {
			return adding{e, func(_ context.Context, address string) error {
				if address == "cp2" {
					revoked = true
					w.revoke(1, "cp2")
				}
				return nil
			}}
		}
		w.hosts[1].boot()
		w.hosts[0].boot()
		time.Sleep(time.Minute)
		w.hosts[2].boot()
		time.Sleep(time.Minute)
		members, err := engine{w.hosts[0]}.Members(t.Context())
		if err != nil || len(members) != 2 || !revoked {
			t.Errorf("members %v, %v, revoked %v: want two members, and cp2 revoked", members, err, revoked)
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// If the leader stops answering during a change of the members, the change ends at a deadline, so that others can
// follow.
func TestSilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		silent := true
		w.hosts[0].faulty = func(e engine) formation.Engine {
			return adding{e, func(ctx context.Context, address string) error {
				if address == "cp2" && silent {
					silent = false
					deadline, ok := ctx.Deadline()
					if !ok {
						t.Error("there is no deadline, so the driver would wait for ever")
					}
					time.Sleep(time.Until(deadline))
				}
				return nil
			}}
		}
		w.hosts[0].boot()
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		w.hosts[2].boot() // only one, because a goroutine that waits for a mutex stops the time of synctest
		w.mustSettle(2)
		if silent {
			t.Error("cp2 was not added by cp0")
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// brokenOnce is an engine whose first call of Recover or SetAside fails.
type brokenOnce struct {
	engine
	failed *bool
}

func (b brokenOnce) fail() error {
	if *b.failed {
		return nil
	}
	*b.failed = true
	return errDisk
}

func (b brokenOnce) Recover(id uint64) error {
	if err := b.fail(); err != nil {
		return err
	}
	return b.engine.Recover(id)
}

func (b brokenOnce) SetAside() error {
	if err := b.fail(); err != nil {
		return err
	}
	return b.engine.SetAside()
}

// If the disk fails while the member is stopped, the process ends, and systemd starts it again. Otherwise it would go
// on without a member for ever.
func TestDiskFailsWhileTheMemberIsStopped(t *testing.T) {
	for _, c := range []struct {
		name  string
		after time.Duration // when the founder's disk is lost
	}{
		{"the store is given up", 700 * time.Millisecond}, // the other one has joined, and was not asked to confirm yet
		{"the survivor goes on alone", time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 3, 2)
				failed := false
				w.hosts[1].faulty = func(e engine) formation.Engine { return brokenOnce{e, &failed} }
				w.hosts[1].boot()
				time.Sleep(500 * time.Millisecond)
				w.hosts[0].boot()
				time.Sleep(c.after)
				w.hosts[0].stop()
				w.hosts[0].wipe(true)
				w.hosts[0].boot()
				w.hosts[2].boot()
				w.mustSettle(2)
				if !failed {
					t.Error("no disk failed")
				}
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// unreadable is an engine that cannot read a store on its disk.
type unreadable struct{ engine }

func (u unreadable) Start(id uint64, uid string, peers []string) (rendezvous.Store, error) {
	if u.h.holds() != nil {
		return nil, fmt.Errorf("start the store: %w", rendezvous.ErrUnreadable)
	}
	return u.engine.Start(id, uid, peers)
}

// A store that cannot be read is set aside at the next start. The machine then joins the store of the others, or makes
// it again from the running cluster if it is the only control plane. The status has a remark about the disk until the
// service starts once more.
func TestUnreadableStore(t *testing.T) {
	for _, size := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, size, 2)
				w.cluster(0)
				for _, h := range w.hosts {
					h.boot()
				}
				w.mustSettle(2)
				first, h := w.hosts[0].holds(), w.hosts[0]
				h.stop()
				h.faulty = func(e engine) formation.Engine { return unreadable{e} }
				h.boot()
				time.Sleep(time.Minute)
				w.mustSettle(2)
				if (h.holds() == first) != (size > 1) ||
					!strings.Contains(w.allSaid(), "cp0: the store of this control plane cannot be read") {
					t.Errorf("cp0 has the first store: %v; the lines for people:\n%s", h.holds() == first, w.allSaid())
				}
				remark := func() string {
					report, err := h.serving().Status(t.Context())
					if err != nil || report.Trouble != "" {
						t.Errorf("the status is %+v, %v", report, err)
					}
					return report.Remarks["cp0"]
				}
				if got := remark(); !strings.Contains(got, "could not be read") {
					t.Errorf("the remark about cp0 is %q", got)
				}
				h.stop()
				h.faulty = nil
				h.boot()
				time.Sleep(time.Minute)
				if got := remark(); got != "" {
					t.Errorf("after another start, the remark about cp0 is still %q", got)
				}
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// empty removes all records from a host's store, but keeps the store.
func (h *host) empty() {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	h.group.store = rendezvous.NewMemoryStore()
}

// uncommit removes the commit of the init from a host's store, as if the last writes were lost.
func (h *host) uncommit() {
	store := h.holds().store
	record, err := store.Get(context.Background(), "lease/init")
	if err != nil {
		h.w.t.Error(err)
		return
	}
	_, err = store.Put(context.Background(), "lease/init", []byte(`{"epoch":1,"holder":"cp0"}`), record.Version)
	if err != nil {
		h.w.t.Error(err)
	}
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	h.w.groups = nil // otherwise check would complain that this store has no init
}

// damage replaces a host's store by an empty one of which the host is the only member.
func (h *host) damage() {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	h.group = &group{store: rendezvous.NewMemoryStore(), members: map[uint64]string{h.id: h.name}}
	h.w.groups = append(h.w.groups, h.group)
}

// A founder with a damaged disk believes that it is the only member. The others have all data, so it gives its store
// up and joins theirs.
func TestDamagedFounder(t *testing.T) {
	for _, size := range []int{2, 3} {
		for _, runs := range []bool{false, true} {
			t.Run(fmt.Sprint(size, " control planes, in the cluster: ", runs), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t, size, 2)
					if runs {
						w.cluster(0)
					}
					for _, h := range w.hosts {
						h.boot()
					}
					w.mustSettle(2)
					first := w.hosts[0].holds()
					w.hosts[0].stop()
					w.hosts[0].damage()
					w.hosts[0].boot()
					time.Sleep(time.Minute)
					w.mustSettle(2)
					if w.hosts[0].holds() != first || w.check() != 1 {
						t.Errorf("cp0 is in another store; the lines for people:\n%s", w.allSaid())
					}
					for _, h := range w.hosts {
						h.stop()
					}
				})
			})
		}
	}
}

// If a store has lost data, and its only member is in the running cluster, the store is made again from the cluster.
// Otherwise the store is kept, nothing is decided in it, and the machine says what people can do. The test then does
// that.
func TestStoreLostData(t *testing.T) {
	for _, c := range []struct {
		name    string
		size    int
		runs    bool
		madeNew bool
		lose    func(h *host)
	}{
		{"alone, in the cluster", 1, true, true, (*host).empty}, {"alone, without a cluster", 1, false, false, (*host).empty},
		{"one of three", 3, true, false, (*host).empty}, {"one of three, without a cluster", 3, false, false, (*host).empty},
		{"alone, the init only", 1, true, true, (*host).uncommit}, {"one of three, the init only", 3, true, false, (*host).uncommit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, c.size, 2)
				if c.runs {
					w.cluster(0)
				}
				for _, h := range w.hosts {
					h.boot()
				}
				w.mustSettle(2)
				time.Sleep(5 * time.Second) // the members write down that an init is committed
				first := w.hosts[0].holds()
				for _, h := range w.hosts {
					h.stop()
				}
				c.lose(w.hosts[0])
				for _, h := range w.hosts {
					h.boot()
				}
				time.Sleep(5 * time.Second)
				worker := rendezvous.Identity{Cluster: "c", Role: credential.Worker, Name: "w1"}
				err := w.hosts[0].serving().Progress(t.Context(), worker, rendezvous.Report{Step: "x"})
				if rendezvous.CodeOf(err) != rendezvous.CodeUnavailable || !strings.Contains(err.Error(), "lost data") {
					t.Errorf("a write is answered with %v", err)
				}
				time.Sleep(time.Minute)
				report, err := w.hosts[0].serving().Status(t.Context())
				if err != nil || (report.Trouble == "") != c.madeNew {
					t.Errorf("the status says %q, %v", report.Trouble, err)
				}
				if said := w.allSaid(); !strings.Contains(said, "has lost data, as with a damaged disk") {
					t.Errorf("no machine says so:\n%s", said)
				}
				if now := w.hosts[0].holds(); (now != first) != c.madeNew {
					t.Errorf("the store was given up: %v", now != first)
				}
				if c.madeNew {
					w.mustSettle(2)
					w.check()
				}
				for _, h := range w.hosts {
					h.stop()
				}
				if c.madeNew {
					return
				}
				for _, h := range w.hosts { // what the message tells people to do
					h.wipe(false)
					if err := os.RemoveAll(filepath.Join(h.dir, "founded")); err != nil {
						t.Error(err)
					}
				}
				for _, h := range w.hosts {
					h.boot()
				}
				w.mustSettle(2)
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// stores returns how many stores were ever founded.
func (w *world) stores() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.groups)
}

// inStore returns an error unless the first hosts are the members of one formed store.
func (w *world) inStore(first int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts[:first] {
		g, err := h.quorum()
		if err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
		if r, err := g.store.Get(context.Background(), "cluster"); err != nil || r.Version == 0 || len(g.members) != first ||
			g != w.hosts[0].group {
			return fmt.Errorf("%s: %v, %v", h.name, g.members, err)
		}
	}
	return nil
}

// A control plane of the documents is broken for good, and revoked, as docs/operate/troubleshooting.md says. If the others then lose
// their stores, nobody waits for the revoked one.
func TestRevokedOfTheDocument(t *testing.T) {
	for _, c := range []struct {
		name string
		size int
		lose []int
		on   bool // the revoked one still runs, with its store
	}{
		{"one of the two others", 3, []int{1}, false}, {"both others", 3, []int{0, 1}, false}, {"the only other one", 2, []int{0}, false},
		{"one of the two others, and it is on", 3, []int{1}, true}, {"both others, and it is on", 3, []int{0, 1}, true},
		{"the only other one, and it is on", 2, []int{0}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, c.size, 2)
				left := c.size - 1
				for i := range left {
					w.cluster(i)
				}
				for _, h := range w.hosts {
					h.boot()
				}
				w.mustSettle(2)
				w.revoke(0, w.hosts[left].name)
				time.Sleep(5 * time.Second)
				if !c.on {
					w.hosts[left].stop()
				}
				for _, i := range c.lose {
					w.hosts[i].stop()
				}
				for _, i := range c.lose {
					w.hosts[i].wipe(false)
					w.hosts[i].boot()
				}
				var err error
				for range 600 {
					if err = w.inStore(left); err == nil {
						break
					}
					time.Sleep(time.Second)
				}
				if err != nil {
					t.Errorf("%v; the lines for people:\n%s", err, w.allSaid())
				}
				w.check()
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// unremoving is an engine that cannot remove a member.
type unremoving struct{ engine }

func (unremoving) Remove(context.Context, string) error { return errNoQuorum }

// One of two control planes is revoked, and off before it could be removed from the members. The other one has all
// data and goes on alone, also if its document does not name the revoked one.
func TestRevokedBeforeItWasRemoved(t *testing.T) {
	for _, first := range []int{1, 2} {
		t.Run(fmt.Sprint(first, " in the document"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := grown(t, first, 2, func(h *host) { h.faulty = func(e engine) formation.Engine { return unremoving{e} } })
				store := w.hosts[0].holds()
				operator := rendezvous.Identity{Cluster: "c", Role: credential.Operator, Name: "operator"}
				if err := w.hosts[0].serving().RevokeNode(t.Context(), operator, "cp1"); err == nil {
					t.Error("it was removed")
				}
				time.Sleep(5 * time.Second)
				w.refuse("cp1")
				w.remove(1)
				w.mustSettle(2)
				if w.hosts[0].holds() != store {
					t.Error("the store was given up")
				}
				w.hosts[0].stop()
			})
		})
	}
}

// A machine was revoked, and came back with another name. It stays a member if its first name is revoked again.
func TestRevokedNameOfAMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, 2)
		for _, h := range w.hosts {
			h.boot()
		}
		w.mustSettle(2)
		for _, name := range []string{"before", "cp1"} {
			if err := w.hosts[0].serving().NoteMember(t.Context(), name, "cp1"); err != nil {
				t.Error(err)
			}
		}
		w.revoke(0, "before")
		members, err := engine{w.hosts[0]}.Members(t.Context())
		if err != nil || len(members) != 2 {
			t.Errorf("members %v, %v", members, err)
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

// While a member is being added, it is in the written list of members, although the leader does not list it yet.
func TestAdmittedIsWrittenDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		looked := false
		w.hosts[0].faulty = func(e engine) formation.Engine {
			return adding{e, func(_ context.Context, address string) error {
				if address != "cp2" {
					return nil
				}
				looked = true
				time.Sleep(5 * time.Second)
				state, err := os.ReadFile(filepath.Join(e.h.dir, "data/membership.json"))
				if err != nil || !strings.Contains(string(state), `"address":"cp2"`) {
					t.Errorf("while cp2 is added, the state of cp0 is %s, %v", state, err)
				}
				return nil
			}}
		}
		w.hosts[0].boot()
		w.hosts[1].boot()
		time.Sleep(time.Minute)
		w.hosts[2].boot()
		w.mustSettle(2)
		if !looked {
			t.Error("cp2 was not added by cp0")
		}
		for _, h := range w.hosts {
			h.stop()
		}
	})
}

func TestOldBootConfigIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		w.hosts[2].retired = true
		w.hosts[2].boot()
		defer w.hosts[2].stop()
		time.Sleep(time.Minute)
		if said := w.allSaid(); !strings.Contains(said, "has other secrets: after a rotation") {
			t.Errorf("cp3 does not say so:\n%s", said)
		}
	})
}

// The founder loses its disk before it has admitted the second control plane, which had begun to join its store. Both
// then wait for the third one, because that one might have the store, and say so.
func TestJoinerOfALostStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2)
		open := &atomic.Bool{}
		w.hosts[0].faulty = func(e engine) formation.Engine { return closed{e, open} }
		w.hosts[1].boot()
		w.hosts[0].boot()
		time.Sleep(5 * time.Second)
		w.hosts[0].stop()
		w.hosts[0].wipe(true)
		open.Store(true)
		w.hosts[0].boot()
		time.Sleep(time.Minute)
		if said := w.allSaid(); !strings.Contains(said, "cp1: the store of the control planes waits for cp2: ") {
			t.Errorf("cp1 does not say so:\n%s", said)
		}
		w.hosts[2].boot()
		w.mustSettle(2)
		for _, h := range w.hosts {
			h.stop()
		}
	})
}
