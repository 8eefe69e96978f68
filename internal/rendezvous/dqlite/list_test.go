//go:build libsqlite3

package dqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/canonical/go-dqlite/v2/driver"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// countingConn adds the bytes in both directions to a counter.
type countingConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countingConn) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// twoClients starts a store with one member. It returns two clients, and counts the traffic of the second one.
func twoClients(t *testing.T, bytes *atomic.Int64) (writer, reader *Store) {
	n, err := Start(Config{Dir: t.TempDir(), ID: FounderID, Address: "127.7.0.1:7444", Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, n.Close(context.Background())) })
	counted, err := driver.New(n.nodes, driver.WithDialFunc(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := n.links.dial(ctx, address)
		return countingConn{conn, bytes}, err
	}))
	must(t, err)
	connector, err := counted.OpenConnector("muster.db")
	must(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { must(t, db.Close()) })
	return n.Store(), &Store{db: db}
}

func putJSON(t *testing.T, s rendezvous.Store, key string, value any) {
	t.Helper()
	old, err := s.Get(t.Context(), key)
	must(t, err)
	data, err := json.Marshal(value)
	must(t, err)
	_, err = s.Put(t.Context(), key, data, old.Version)
	must(t, err)
}

// List returns the same as a store without a cache, whatever another client has written since the last call.
func TestListSeesEveryWrite(t *testing.T) {
	writer, reader := twoClients(t, new(atomic.Int64))
	model := rendezvous.NewMemoryStore()
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		for range random.IntN(12) {
			key := fmt.Sprintf("%s%d", []string{"node/", "node/", "node0", "pool/"}[random.IntN(4)], random.IntN(150))
			putJSON(t, writer, key, round)
			putJSON(t, model, key, round)
		}
		for _, prefix := range []string{"node/", "node/1", ""} {
			got, err := reader.List(t.Context(), prefix)
			must(t, err)
			want, err := model.List(t.Context(), prefix)
			must(t, err)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("round %d: List(%q) returns\n%v\nwant\n%v", round, prefix, got, want)
			}
		}
	}
}

// listCounter counts the calls that transfer all Node objects.
type listCounter struct {
	rendezvous.Cluster
	lists int
}

func (c *listCounter) Marks(ctx context.Context) (map[string]rendezvous.NodeMarks, error) {
	c.lists++
	return c.Cluster.Marks(ctx)
}

// The timers and a scrape of the metrics transfer the same bytes with 10 and with 1,000 node records. After a write they
// transfer much less than the records.
func TestIdleTrafficDoesNotGrow(t *testing.T) {
	var bytes atomic.Int64
	writer, reader := twoClients(t, &bytes)
	kubernetes := clustertest.New("certificates for tests")
	kubernetes.Init("cp0")
	cluster := &listCounter{Cluster: clustertest.Certain(kubernetes)}
	service := &rendezvous.Service{Name: "k8s", Store: reader, Cluster: cluster, Log: slog.New(slog.DiscardHandler)}
	must(t, service.Form(t.Context(), "uid", "cp0"))
	round := func() int64 {
		before := bytes.Load()
		_, err := service.ReadCredentialStatus(t.Context())
		must(t, err)
		_, err = service.NotedMembers(t.Context())
		must(t, err)
		report, err := service.Status(t.Context()) // its lists include those of MaintainPools
		must(t, err)
		service.FindDeletedNodes(t.Context(), report.Nodes)
		return bytes.Load() - before
	}
	pool := rendezvous.PoolRecord{Name: "spot"}
	idle := map[int]int64{}
	for _, size := range []int{10, 1000} {
		for i := len(pool.Members); i < size; i++ {
			name := fmt.Sprintf("ip-10-0-%d-%d.compute.internal", i/250, i%250)
			pool.Members = append(pool.Members, name)
			record := rendezvous.Node{Name: name, Role: credential.Worker, Pool: "spot", Closed: true, Revoked: i%2 == 0}
			putJSON(t, writer, "node/"+name, record)
		}
		putJSON(t, writer, "pool/spot", pool)
		round()
		cluster.lists = 0
		idle[size] = round()
		if cluster.lists > 0 {
			t.Errorf("with %d records, an idle round lists the Node objects", size)
		}
	}
	if idle[10] != idle[1000] {
		t.Errorf("an idle round transfers %d bytes with 10 records, and %d with 1,000", idle[10], idle[1000])
	}
	putJSON(t, writer, "node/"+pool.Members[500], rendezvous.Node{Name: pool.Members[500]})
	if afterWrite := round(); afterWrite > idle[10]+10_000 {
		t.Errorf("after one write, a round transfers %d bytes; an idle one %d", afterWrite, idle[10])
	}
}
