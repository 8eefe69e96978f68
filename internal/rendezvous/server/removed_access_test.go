package server_test

import (
	"net/http"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/test/support/planetest"
)

func TestRemovedAccess(t *testing.T) {
	s := open(t)
	plane := planetest.New(t, s.authority, "cp0")
	s.own.ControlPlane = plane.ControlPlane
	poolGrant, err := s.authority.PoolGrant("burst", 1, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	const (
		key      = "key:admin:0a0a0a0a from=\"10.0.0.1\" no-pty\n"
		password = "password:admin 0b0b0b0b\n"
		group    = "group:admin:adm unrestricted\n"
		list     = key + password + "password:admin 0c0c0c0c\n" + group + "key:other:0a0a0a0a unrestricted"
	)
	worker := call{by: s.http(nil, nil), path: "/v1/removed-access", body: list, bearer: s.grant("burst")}
	pool := worker
	pool.bearer = string(poolGrant.Reveal())
	answers := func(c call, want string) {
		t.Helper()
		if a, err := s.ask(c); err != nil || a.status != http.StatusOK || a.body != want {
			t.Errorf("got %d %q, %v, want %q", a.status, a.body, err, want)
		}
	}
	answers(pool, "")

	salt := rendezvous.Salt("only for tests")
	marks := salt.AccessMark(rendezvous.AllMachines, "key:admin:0a0a0a0a", "") + ", " +
		salt.AccessMark(rendezvous.AllMachines, "password:admin", "0b0b0b0b") + ", " + salt.AccessMark("pools/burst", "group:admin:adm", "")
	plane.Applied.Store("configmaps", map[string]string{rendezvous.RemovedAccessKey: "- replaced: [" + marks + "]\n"})
	s.want(pool, http.StatusServiceUnavailable, rendezvous.CodeUnavailable) // without the salt, no answer is true

	plane.Applied.Store("secrets", map[string][]byte{"salt": salt})
	answers(pool, key+password+group)
	answers(worker, key+password)

	plane.Stop()
	s.want(pool, http.StatusServiceUnavailable, rendezvous.CodeUnavailable)
}
