package rendezvous_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
)

// Whatever machines enrol, leave, change addresses and ask for, no certificate is approved that names another machine,
// the API or a Service. The seed of a failed case is in its name.
func TestNobodyGetsAnothersCertificate(t *testing.T) {
	seeds := uint64(60)
	if clustertest.ManySchedules {
		seeds = 1000
	}
	approved, denied := 0, 0
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newServingWorld(t, seed)
			for range 60 {
				w.step()
			}
			approved, denied = approved+w.approved, denied+w.denied
		})
	}
	if !t.Failed() && (approved < int(seeds) || denied < int(seeds)/5) {
		t.Errorf("only %d requests were approved, and %d denied, so the test proves little", approved, denied)
	}
}

// servingMachine is one machine. It keeps its client certificate, whatever happens to its name.
type servingMachine struct {
	id    rendezvous.Identity
	name  string
	claim rendezvous.Claim
	from  netip.Addr // where it enrolled last
	lost  bool       // its name was reopened or revoked, or went to another machine
}

// servingWorld knows what is true in a cluster: which machines there are, and whose the names and addresses are.
type servingWorld struct {
	*scene
	random   *rand.Rand
	machines []*servingMachine
	given    map[string]netip.Addr // the addresses that the spec gives to nodes
	planes   rendezvous.ControlPlanes
	gone     map[string]bool       // nodes that the operator took out of the cluster
	asked    map[string]servingAsk // by the request's name
	log      []string

	approved, denied int
}

type servingAsk struct {
	by        *servingMachine
	names     []string
	addresses []netip.Addr
}

// The names and addresses that everybody may try to get.
var (
	othersNames = []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "api.k8s.muster", "api.apps.muster", "cp0", "cp3",
		"w1", "w3", "localhost", "metrics.kube-system", "metrics", "metrics.kube-system.svc",
		"web.default.svc.k8s.local", "192.0.2.20", "10.96.0.1"}
	ownNames      = []string{"p1", "p2", "p3", "p4.lan", "metrics.lan"}
	freeAddresses = []string{"192.0.2.22", "192.0.2.23", "192.0.2.24", "fd00::25"}
	apiAddresses  = []string{"10.96.0.1", "192.0.2.200"}
)

func newServingWorld(t *testing.T, seed uint64) *servingWorld {
	w := &servingWorld{scene: withWorkers(t), random: rand.New(rand.NewPCG(seed, 35)), asked: map[string]servingAsk{},
		gone: map[string]bool{}, planes: rendezvous.ControlPlanes{"cp0", "cp1"}}
	w.given = map[string]netip.Addr{"cp0": host("cp0"), "cp1": host("cp1"), "w1": netip.MustParseAddr("192.0.2.20"),
		"w2": netip.MustParseAddr(w2Address)}
	w.Addresses = func() map[string]netip.Addr { return maps.Clone(w.given) }
	w.Service.ControlPlanes = func() rendezvous.ControlPlanes { return w.planes }
	w.k.AddService("kube-system", "metrics")
	for _, m := range []servingMachine{{name: "w1", claim: claim1, from: netip.MustParseAddr(w1Address)},
		{name: "w2", claim: rendezvous.Claim{Machine: machine2}, from: netip.MustParseAddr("198.51.100.1")}} { // see withWorkers
		m.id = worker(m.name)
		w.machines = append(w.machines, &m)
	}
	return w
}

func pick[T any](w *servingWorld, from []T) T { return from[w.random.IntN(len(from))] }

func (w *servingWorld) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

func (w *servingWorld) step() {
	switch n := w.random.IntN(100); {
	case n < 20:
		w.boot()
	case n < 28: // a machine gets another address, and enrols again because it was off in the middle of its join
		if m := pick(w, w.machines); !m.lost {
			w.enrol(m, pick(w, freeAddresses))
		}
	case n < 36:
		m := pick(w, w.machines)
		state := w.node(m.name)
		w.gone[m.name] = w.gone[m.name] || state.State() != "open"
		w.k.SetNode(m.name, rendezvous.NodeObject{})
		w.note("the Node %s is deleted", m.name)
	case n < 44:
		w.operate()
	case n < 46 && len(w.planes) == 2:
		w.planes, w.given["cp3"] = append(w.planes, "cp3"), netip.MustParseAddr("192.0.2.24")
		w.note("the spec gets the control plane cp3 at 192.0.2.24")
	case n < 85:
		w.ask(pick(w, w.machines))
	default:
		w.answer()
	}
}

// boot starts a machine of a pool or a worker of the spec. It may send its request through a pod on any other machine.
func (w *servingWorld) boot() {
	m := &servingMachine{claim: rendezvous.Claim{Machine: fmt.Sprintf("%032x", w.random.Uint64())}}
	if w.random.IntN(3) == 0 {
		m.name = pick(w, []string{"w1", "w2", "w3", "w4"})
		m.id = worker(m.name)
	} else {
		m.name = pick(w, slices.Concat(ownNames, ownNames, othersNames))
		m.id, m.claim.Name = worker("burst"), m.name
		m.id.Pool = &credential.Pool{MaxNodes: 100}
	}
	address := pick(w, freeAddresses)
	if w.random.IntN(4) == 0 {
		address = pick(w, []string{w1Address, w2Address, host("cp0").String(), "192.0.2.200", "127.0.0.1"})
	}
	w.enrol(m, address)
}

func (w *servingWorld) enrol(m *servingMachine, address string) {
	m.id.Addresses = []netip.Addr{netip.MustParseAddr(address)}
	data, err := w.Enrol(w.t.Context(), m.id, m.claim, nil)
	w.note("%s (pool %v) enrols from %s: %v", m.name, m.id.Pool != nil, address, err)
	if err != nil {
		return
	}
	delete(w.gone, m.name)
	for _, other := range w.machines {
		other.lost = other.lost || (other != m && other.name == m.name)
	}
	if !slices.Contains(w.machines, m) {
		w.machines = append(w.machines, m)
	}
	m.from = m.id.Addresses[0]
	id, secret, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(string(data), "token: ")), ".")
	if w.random.IntN(4) > 0 {
		if err := w.k.JoinWorker(m.name, id, secret); err != nil {
			w.t.Error(err)
		}
		if err := w.Done(w.t.Context(), m.id, m.claim); err != nil {
			w.t.Error(err)
		}
	}
}

func (w *servingWorld) operate() {
	m := pick(w, w.machines)
	if w.random.IntN(2) == 0 {
		w.note("revoke %s: %v", m.name, w.RevokeNode(w.t.Context(), operator, m.name))
		w.gone[m.name] = !slices.Contains(w.k.NodeNames(), m.name)
	} else {
		w.note("reopen %s: %v", m.name, w.Reopen(w.t.Context(), operator, m.name, true))
		delete(w.gone, m.name) // it is expected again
	}
	for _, other := range w.machines {
		other.lost = other.lost || other.name == m.name
	}
}

// ask sends a request of a machine that still has its name. A machine that lost it may have requests that wait.
func (w *servingWorld) ask(m *servingMachine) {
	if m.lost {
		return
	}
	a := servingAsk{by: m, names: []string{m.name}, addresses: []netip.Addr{m.from}}
	if given, ok := w.given[m.name]; ok && w.random.IntN(2) == 0 {
		a.addresses = []netip.Addr{given}
	}
	if w.random.IntN(3) == 0 {
		texts := slices.Concat(freeAddresses, apiAddresses, []string{w1Address, w2Address, host("cp0").String(), "127.0.0.1"})
		a.addresses = append(a.addresses, netip.MustParseAddr(pick(w, texts)))
		a.addresses = a.addresses[w.random.IntN(2):]
	}
	if w.random.IntN(6) == 0 {
		a.names = append(a.names, pick(w, othersNames))[w.random.IntN(2):]
	}
	r := newServingRequest(m.name, "127.0.0.1")
	r.Name = fmt.Sprint("csr-", len(w.asked))
	r.template.DNSNames, r.template.IPAddresses = a.names, nil
	for _, address := range a.addresses {
		r.template.IPAddresses = append(r.template.IPAddresses, net.IP(address.AsSlice()))
	}
	r.ask(w.t, w.scene)
	w.asked[r.Name] = a
	w.note("%s asks for %v %v: %s", m.name, a.names, a.addresses, r.Name)
}

// answer lets two control planes decide at the same time, and checks what they approved.
func (w *servingWorld) answer() {
	before, _ := w.k.Serving()
	other := &rendezvous.Service{Name: w.Name, Store: w.Store, Cluster: w.Cluster, Members: w.Members, Log: w.Log,
		ControlPlanes: w.Service.ControlPlanes, Addresses: w.Addresses}
	synctest.Test(w.t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go other.AnswerServingRequests(ctx)
		w.AnswerServingRequests(ctx)
	})
	approved, denied := w.k.Serving()
	w.denied = len(denied)
	for _, name := range approved[len(before):] {
		w.approved++
		if wrong := w.wrong(w.asked[name]); wrong != "" {
			w.t.Fatalf("%s was approved, although %s:\n%s", name, wrong, strings.Join(w.log, "\n"))
		}
	}
}

// wrong says what a certificate would name besides its own machine.
func (w *servingWorld) wrong(a servingAsk) string {
	m := a.by
	pool := m.id.Pool != nil
	switch {
	case m.lost:
		return "the machine lost its name"
	case !slices.Equal(a.names, []string{m.name}):
		return "it has another machine's name"
	case slices.Contains(w.planes, m.name) || (pool && (slices.Contains(othersNames, m.name) && m.name != "w3" && m.name != "cp3")):
		return "its name is not its own"
	case pool && w.given[m.name].IsValid():
		return "the spec gives its name to another machine"
	}
	for _, address := range a.addresses {
		for name, given := range w.given {
			if given == address && (name != m.name || pool) && !w.gone[name] {
				return fmt.Sprintf("%s is %s's", address, name)
			}
		}
		if w.given[m.name] == address {
			continue
		}
		if address != m.from || slices.Contains(apiAddresses, address.String()) || address.IsLoopback() {
			return fmt.Sprintf("%s is not its address", address)
		}
		for _, other := range w.machines {
			object, err := w.Cluster.Node(w.t.Context(), other.name)
			if err != nil {
				w.t.Fatal(err)
			}
			if other != m && !other.lost && other.from == address && object.UID != "" {
				return fmt.Sprintf("%s enrolled from %s too", other.name, address)
			}
		}
	}
	return ""
}
