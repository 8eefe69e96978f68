package rendezvous_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

func poolOf(name string, maxNodes int) rendezvous.Identity {
	return rendezvous.Identity{Cluster: "c", Role: credential.Worker, Name: name, Pool: &credential.Pool{MaxNodes: maxNodes}}
}

func claimOf(name string, machine int) rendezvous.Claim {
	return rendezvous.Claim{Name: name, Machine: fmt.Sprintf("%032x", machine)}
}

func (s *scene) deleteNode(name string) {
	s.t.Helper()
	object, err := s.Cluster.Node(s.t.Context(), name)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := s.Cluster.DeleteNode(s.t.Context(), name, object.UID); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) refuses(what string, id rendezvous.Identity, c rendezvous.Claim, code rendezvous.Code) {
	s.t.Helper()
	_, err := s.Enrol(s.t.Context(), id, c, nil)
	wantCode(s.t, what, err, code)
}

// loseStore makes the store again from the cluster. A restore writes the same records.
func (s *scene) loseStore() {
	s.t.Helper()
	s.Store = rendezvous.NewMemoryStore()
	if err := s.Rebuild(s.t.Context(), rendezvous.Commit{Node: "cp0"}); err != nil {
		s.t.Fatal(err)
	}
	if err := s.Form(s.t.Context(), "uid2", "cp0"); err != nil {
		s.t.Fatal(err)
	}
}

// boot does what one try of a worker's first boot does: it asks again after a conflict, and stops at a refusal.
func (s *scene) boot(id rendezvous.Identity, c rendezvous.Claim) {
	data, err := s.Enrol(s.t.Context(), id, c, nil)
	for err != nil && rendezvous.CodeOf(err) == rendezvous.CodeConflict {
		data, err = s.Enrol(s.t.Context(), id, c, nil)
	}
	if err != nil {
		return
	}
	token, secret, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(string(data), "token: ")), ".")
	if err := s.k.JoinWorker(c.Name, token, secret); err != nil {
		s.t.Error(err)
	}
	if err := s.Done(s.t.Context(), id, c); err != nil {
		s.t.Error(err)
	}
}

// openClaims returns the names that machines of a pool have claimed, and neither joined with nor given up.
func (s *scene) openClaims() (names []string) {
	s.t.Helper()
	records, err := s.Store.List(s.t.Context(), "node/")
	if err != nil {
		s.t.Fatal(err)
	}
	for _, r := range records {
		var n rendezvous.Node
		if err := json.Unmarshal(r.Value, &n); err != nil {
			s.t.Fatal(err)
		}
		if n.Pool != "" && !n.Closed {
			names = append(names, n.Name)
		}
	}
	return names
}

// jittery lets the calls of many requests overtake each other.
type jittery struct {
	rendezvous.Store
	mu     sync.Mutex
	random *rand.Rand
}

func (j *jittery) pause() {
	j.mu.Lock()
	pause := time.Duration(j.random.ExpFloat64() * float64(10*time.Millisecond))
	j.mu.Unlock()
	time.Sleep(pause)
}

func (j *jittery) Get(ctx context.Context, key string) (rendezvous.Record, error) {
	defer j.pause()
	return j.Store.Get(ctx, key)
}

func (j *jittery) List(ctx context.Context, prefix string) ([]rendezvous.Record, error) {
	defer j.pause()
	return j.Store.List(ctx, prefix)
}

func (j *jittery) Put(ctx context.Context, key string, value []byte, version int64) (int64, error) {
	j.pause()
	return j.Store.Put(ctx, key, value, version)
}

// In each round 30 machines with 12 names ask for the places of those that were deleted.
func TestPoolNeverRunsDry(t *testing.T) {
	const places = 3
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			s := committed(t)
			random := rand.New(rand.NewPCG(seed, 0))
			pool := poolOf("burst", places)
			s.Listed.Nodes = []string{"m0"}
			if err := s.RevokeNode(t.Context(), operator, "m0"); err != nil {
				t.Fatal(err)
			}
			for round := range 20 {
				if random.IntN(4) == 0 {
					s.loseStore()
				}
				for _, name := range s.k.NodeNames()[1:] {
					if round%2 == 0 || random.IntN(2) == 0 {
						s.deleteNode(name)
					}
				}
				plain := s.Store
				s.Store = &jittery{Store: plain, random: rand.New(rand.NewPCG(seed, uint64(round)))}
				var booting sync.WaitGroup
				var claims []rendezvous.Claim
				for i := range 30 {
					claim := claimOf(fmt.Sprint("m", random.IntN(12)), 100*round+i+1)
					claims = append(claims, claim)
					booting.Go(func() { s.boot(pool, claim) })
				}
				booting.Wait()
				s.Store = plain
				if open := s.openClaims(); len(open) > 0 {
					t.Fatalf("seed %d, round %d: refused machines keep the names %v", seed, round, open)
				}
				// Of two machines with one name, one may get the name and the other the place. Both are refused, and try again.
				for _, claim := range claims {
					if len(s.k.NodeNames()[1:]) < places {
						s.boot(pool, claim)
					}
				}
				names := s.k.NodeNames()[1:]
				if len(names) != places || slices.Contains(names, "m0") || len(s.k.Tokens()) > 0 {
					t.Fatalf("seed %d, round %d: the Nodes %v, and %d tokens", seed, round, names, len(s.k.Tokens()))
				}
			}
		})
	}
}

func TestRevokedNameGivesUpOnlyItsPlace(t *testing.T) {
	s := committed(t)
	pool := poolOf("burst", 1)
	s.join(pool, "a", claimOf("a", 1))
	if err := s.RevokeNode(t.Context(), operator, "a"); err != nil {
		t.Fatal(err)
	}
	s.refuses("while its Node exists", pool, claimOf("b", 2), rendezvous.CodeForbidden)
	s.deleteNode("a")
	s.refuses("the revoked name", pool, claimOf("a", 3), rendezvous.CodeRevoked)
	s.join(pool, "b", claimOf("b", 2))
}

func TestTakeover(t *testing.T) {
	s := committed(t)
	first, second := poolOf("first", 1), poolOf("second", 1)
	first.Pool.JoinUntil = s.clock.Add(time.Hour)
	s.join(first, "a", claimOf("a", 1))
	s.refuses("a name whose Node exists", second, claimOf("a", 2), rendezvous.CodeClosed)
	s.deleteNode("a")
	s.clock = s.clock.Add(2 * time.Hour)
	s.refuses("after joinUntil", first, claimOf("a", 2), rendezvous.CodeForbidden)
	s.k.AskServing(rendezvous.ServingRequest{Name: "old", User: "system:node:a"})
	s.join(second, "a", claimOf("a", 2))
	if _, denied := s.k.Serving(); len(denied) != 1 {
		t.Errorf("the earlier machine's request for a certificate still waits")
	}
	s.join(poolOf("first", 1), "b", claimOf("b", 3)) // the name counts in its new pool alone
}

func TestNameOfTheSpecIsNotTakenOver(t *testing.T) {
	s := committed(t)
	s.Addresses = func() map[string]netip.Addr { return map[string]netip.Addr{"w": {}} }
	pool := poolOf("burst", 5)
	for _, name := range []string{"w", "former", "plain"} {
		s.join(worker(name), name, claim1)
	}
	s.deleteNode("plain")
	s.refuses("a worker's name", pool, claimOf("plain", 1), rendezvous.CodeClosed)
	s.loseStore()
	s.deleteNode("w")
	s.deleteNode("former")
	s.refuses("a restored name of the spec", pool, claimOf("w", 1), rendezvous.CodeClosed)
	s.refuses("its own credential", worker("w"), claim1, rendezvous.CodeClosed)
	s.enrol(pool, claimOf("former", 1))
	s.refuses("the credential of a name that was taken over", worker("former"), claim1, rendezvous.CodeForbidden)
}

func TestAbandonedClaims(t *testing.T) {
	for _, next := range []string{"a", "b"} {
		synctest.Test(t, func(t *testing.T) {
			s := committed(t)
			s.Now = nil
			pool := poolOf("burst", 1)
			s.enrol(pool, claimOf("a", 1))
			go s.MaintainPools(t.Context())
			time.Sleep(29 * time.Minute)
			s.refuses("after 29 minutes", pool, claimOf("c", 3), rendezvous.CodeForbidden)
			time.Sleep(2 * time.Minute)
			s.join(pool, next, claimOf(next, 2))
			if _, err := s.Enrol(t.Context(), pool, claimOf("a", 1), nil); err == nil {
				t.Errorf("the first machine got a token although %s has its place", next)
			}
		})
	}
}

func TestMachinesOfEarlierReleasesAreLabelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := committed(t)
		pool := poolOf("burst", 1)
		s.join(pool, "a", claimOf("a", 1))
		if err := s.Cluster.Label(t.Context(), "a", map[string]string{rendezvous.PoolLabel: ""}); err != nil {
			t.Fatal(err)
		}
		go s.MaintainPools(t.Context())
		synctest.Wait()
		s.loseStore()
		s.refuses("in a new store", pool, claimOf("b", 2), rendezvous.CodeForbidden)
	})
}
