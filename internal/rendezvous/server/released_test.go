package server_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
)

// releases are the commits that were released.
var releases = []string{"adb4383", "9495d7a0"}

// released returns the lines of a file that the program of a released commit wrote.
func released(t *testing.T, commit, name string) []string {
	t.Helper()
	data, err := os.ReadFile("../testdata/" + commit + "/" + name)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")[1:]
	if len(lines) < 10 {
		t.Fatalf("%s has %d lines", name, len(lines))
	}
	return lines
}

// Requests of earlier releases, from their documents and their control planes, get the same answers as from their own
// servers.
func TestReleasedRequests(t *testing.T) {
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) { testReleasedRequests(t, released(t, commit, "requests.txt")) })
	}
}

func testReleasedRequests(t *testing.T, lines []string) {
	s := open(t)
	pool, err := s.authority.PoolGrant("burst", 3, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		if name, ok := strings.CutPrefix(line, "the cluster has "); ok {
			s.k.SetNode(name, rendezvous.NodeObject{UID: "uid-" + name, BootID: "boot-" + name})
			continue
		}
		words := append(strings.SplitN(line, " ", 5), "")
		who := words[0]
		request := call{method: words[1], path: words[2], body: words[4]}
		status := words[3]
		switch {
		case who == "operator":
			certificate := s.operator()
			request.by = s.http(&certificate, nil)
		case strings.HasPrefix(who, "cp"):
			certificate := s.plane(who)
			request.by = s.http(&certificate, nil)
		case who == "pool-burst":
			request.by, request.bearer = s.http(nil, nil), string(pool.Reveal())
		default:
			request.by, request.bearer = s.http(nil, nil), s.grant(who)
		}
		if a, err := s.ask(request); err != nil || fmt.Sprint(a.status) != status {
			t.Errorf("%s\nis answered with %d %s, %v", line, a.status, a.body, err)
		}
	}
}

// This release can use a store that an earlier release wrote.
func TestReleasedRecords(t *testing.T) {
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) { testReleasedRecords(t, released(t, commit, "records.txt")) })
	}
}

func testReleasedRecords(t *testing.T, lines []string) {
	store := rendezvous.NewMemoryStore()
	for _, line := range lines {
		key, value, _ := strings.Cut(line, " ")
		if _, err := store.Put(t.Context(), key, []byte(value), 0); err != nil {
			t.Fatal(err)
		}
	}
	k := clustertest.New("k8s")
	k.Init("cp0")
	k.SetNode("p1", rendezvous.NodeObject{UID: "p1"})
	s := &rendezvous.Service{
		Name:    "k8s",
		Store:   store,
		Cluster: clustertest.Certain(k),
		Members: noMembers{},
		Log:     slog.New(slog.DiscardHandler),
	}
	report, err := s.Status(t.Context())
	if err != nil || report.Store.UID != "u" || report.Init.Committed == nil || len(report.Nodes) != 6 || len(report.Pools) != 2 {
		t.Fatalf("the status is %+v, %v", report, err)
	}
	worker := func(name string, pool *credential.Pool) rendezvous.Identity {
		return rendezvous.Identity{Cluster: "k8s", Role: credential.Worker, Name: name, Pool: pool}
	}
	small := &credential.Pool{MaxNodes: 1}
	for _, c := range []struct {
		id   rendezvous.Identity
		name string
		want rendezvous.Code
	}{
		{worker("w1", nil), "", rendezvous.CodeClosed},
		{worker("w3", nil), "", rendezvous.CodeRevoked},
		{worker("burst", small), "p1", rendezvous.CodeClosed},
		{worker("burst", small), "p2", rendezvous.CodeForbidden}, // p1 has the only place
		{worker("spot", small), "p3", rendezvous.CodeRevoked},
	} {
		if _, err := s.Enrol(t.Context(), c.id, rendezvous.Claim{Name: c.name, Machine: machine}, nil); err == nil ||
			rendezvous.CodeOf(err) != c.want {
			t.Errorf("%s %s is answered with %v, want %s", c.id.Name, c.name, err, c.want)
		}
	}
	k.SetNode("p1", rendezvous.NodeObject{})
	if _, err := s.Enrol(t.Context(), worker("burst", small), rendezvous.Claim{Name: "p2", Machine: machine}, nil); err != nil {
		t.Errorf("the place of a machine whose Node is deleted: %v", err)
	}
	if _, err := s.Enrol(t.Context(), worker("w2", nil), rendezvous.Claim{Machine: machine}, nil); err != nil {
		t.Errorf("a worker that was about to join: %v", err)
	}
	plane := rendezvous.Identity{Cluster: "k8s", Role: credential.ControlPlane, Name: "cp2"}
	lease, err := s.AcquireJoin(t.Context(), plane, rendezvous.Ask{Machine: machine, Run: run, Attempt: 1, Seen: 1})
	if err != nil || lease.Epoch != 2 {
		t.Errorf("the next control plane gets %+v, %v", lease, err)
	}
}

// If a control plane of another release does not know a call, the message names both releases.
func TestRefusalNamesReleases(t *testing.T) {
	const noCall = "there is no such call: see docs/rendezvous-api.md" // as earlier releases answer
	for _, c := range []struct{ theirs, ours, message, want string }{
		{"", "v1.2.0", noCall, "cp0:7443 runs Muster " + rendezvous.FirstRelease + ", and this is Muster v1.2.0"},
		{"v1.3.0", "v1.2.0", "the body is wrong" + rendezvous.APIDocsSuffix, "cp0:7443 runs Muster v1.3.0, and this is Muster v1.2.0"},
		{"v1.2.0", "v1.2.0", noCall, ""},
		{"", "v1.2.0", "w1 is another machine's", ""},
	} {
		e := rendezvous.Errorf(rendezvous.CodeInvalid, "%s", c.message)
		e.AddVersionSkewHint("cp0:7443", c.theirs, c.ours)
		if (c.want == "" && e.Message != c.message) || !strings.Contains(e.Message, c.want) {
			t.Errorf("%+v: %s", c, e.Message)
		}
	}
	s := open(t)
	if a, err := s.ask(call{by: s.http(nil, nil), path: "/v1/later"}); err != nil || a.status != http.StatusNotFound ||
		a.header.Get(rendezvous.ReleaseHeader) == "" {
		t.Errorf("the answer does not name its release: %+v, %v", a, err)
	}
}
