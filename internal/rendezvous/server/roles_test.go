package server_test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/client"
	"muster/internal/rendezvous/server"
	"muster/test/support/planetest"
)

const (
	leaseRequest = `{"machine":"` + machine + `","run":"` + run + `","attempt":1,"seen":0}`
	heldLease    = `{"run":"` + run + `","epoch":1}`
	everyRole    = "worker pool plane operator reader"
)

type permission struct{ method, path, body, allowed string }

// permissions lists the roles that may call each route. "anonymous" is a caller on the same machine.
var permissions = []permission{
	{"GET", "/healthz", "", everyRole + " anonymous"},
	{"GET", "/metrics", "", everyRole + " anonymous"},
	{"GET", "/v1/scripts/{digest}", "", everyRole},
	{"POST", "/v1/images", "", everyRole},
	{"POST", "/v1/removed-access", "", "worker pool plane"},
	{"GET", "/v1/status?of=nodes", "", "plane operator reader"},
	{"GET", "/v1/status?of=cluster", "", "operator reader"},
	{"POST", "/v1/enrol", claim, "worker pool"},
	{"POST", "/v1/progress", `{"machine":"` + machine + `","step":"x"}`, "worker pool plane"},
	{"POST", "/v1/done", claim, "worker pool"},
	{"GET", "/v1/status", "", "plane operator reader"},
	{"POST", "/v1/leases/init/acquire", leaseRequest, "plane"},
	{"POST", "/v1/leases/init/renew", heldLease, "plane"},
	{"POST", "/v1/leases/init/commit", heldLease, "plane"},
	{"POST", "/v1/leases/init/release", heldLease, "plane"},
	{"POST", "/v1/leases/join/acquire", leaseRequest, "plane"},
	{"POST", "/v1/leases/join/renew", heldLease, "plane"},
	{"POST", "/v1/leases/join/release", heldLease, "plane"},
	{"POST", "/v1/certificates", heldLease, "plane"},
	{"GET", "/v1/encryption", "", "plane"},
	{"GET", "/v1/membership", "", "plane"},
	{"POST", "/v1/membership/admit", `{"uid":"u","id":1,"address":"a:1"}`, "plane"},
	{"POST", "/v1/membership/confirm", `{"uid":"u"}`, "plane"},
	{"POST", "/v1/operator/reopen", `{"node":"nobody"}`, "operator"},
	{"POST", "/v1/operator/reopen", `{"pool":"none"}`, "operator"},
	{"POST", "/v1/operator/revoke", `{"node":"somebody"}`, "operator"},
	{"POST", "/v1/operator/revoke", `{"pool":"some"}`, "operator"},
	{"GET", "/v1/status?of=machine", "", "plane operator reader"},
	{"POST", "/v1/operator/access", `{"user":"alice"}`, "operator"},
	{"POST", "/v1/operator/backup", `{"recipient":"none"}`, "operator"},
	{"POST", "/v1/operator/restore", "", "operator"},
	{"POST", "/v1/operator/probe", "{}", "operator"},
}

func TestEveryRouteHasPermissions(t *testing.T) {
	for route := range server.Routes(server.New(server.Config{})) {
		if !slices.ContainsFunc(permissions, func(p permission) bool { return p.method+" "+p.path == route }) {
			t.Errorf("add %s to permissions", route)
		}
	}
}

func TestWhoMayCallWhat(t *testing.T) {
	s := open(t)
	s.own.ControlPlane = planetest.New(t, s.authority, "cp0").ControlPlane
	reader, err := s.authority.ReaderCredential()
	if err != nil {
		t.Fatal(err)
	}
	pool, err := s.authority.PoolGrant("burst", 1, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	callers := map[string]struct {
		http   *http.Client
		bearer string
	}{
		"anonymous": {s.http(nil, nil), ""},
		"worker":    {s.http(nil, nil), s.grant("w1")},
		"pool":      {s.http(nil, nil), string(pool.Reveal())},
		"plane":     {s.http(new(s.plane("cp1")), nil), ""},
		"operator":  {s.http(new(s.operator()), nil), ""},
		"reader":    {s.http(new(pair(t, reader.Pair, nil)), nil), ""},
	}
	for _, p := range permissions {
		path := strings.ReplaceAll(p.path, "{digest}", strings.Repeat("0", 64))
		for role, caller := range callers {
			a, err := s.ask(call{by: caller.http, method: p.method, path: path, bearer: caller.bearer, body: p.body})
			if err != nil {
				t.Fatal(err)
			}
			refused := a.code == rendezvous.CodeForbidden || a.code == rendezvous.CodeUnauthenticated
			if refused == strings.Contains(p.allowed, role) {
				t.Errorf("%s: %s %s: %d %s", role, p.method, path, a.status, a.body)
			}
		}
	}
	if len(s.formation.admitted) != 1 || s.formation.admitted[0].Node != "cp1" {
		t.Errorf("admitted are %+v: want cp1, the name in the credential", s.formation.admitted)
	}
}

func TestLogIdentifiesTheOperator(t *testing.T) {
	s := open(t)
	s.own.ControlPlane = planetest.New(t, s.authority, "cp0").ControlPlane
	operator, err := client.New(client.Config{Servers: []string{s.address}, Cluster: "k8s", CA: s.ca, Certificate: s.operator(),
		UserAgent: "muster-gen/alice@laptop"})
	if err != nil {
		t.Fatal(err)
	}
	defer operator.Close()
	if _, err := operator.Access(t.Context(), rendezvous.AccessRequest{User: "bob"}); err != nil {
		t.Fatal(err)
	}
	if err := operator.Backup(t.Context(), rendezvous.BackupRequest{}, io.Discard); err == nil {
		t.Error("a backup without a recipient was accepted")
	}
	for _, name := range []string{"access", "backup"} {
		if want := "call=/v1/operator/" + name + " from=127.0.0.1 agent=muster-gen/alice@laptop"; !strings.Contains(s.log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, s.log)
		}
	}
}
