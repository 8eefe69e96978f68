package rendezvous_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
)

func TestWithoutLost(t *testing.T) {
	type m = rendezvous.Membership
	old, blank := m{Holds: true, UID: "old", InCluster: true}, m{}
	marked, restored := m{Restored: 5}, m{Holds: true, UID: "new", Restored: 5}
	later := m{Holds: true, UID: "new", InCluster: true} // it joined the restored cluster with an ordinary document
	for what, c := range map[string]struct {
		self    m
		answers []m
		want    string
	}{
		"no restore":                                    {blank, []m{old, later, blank}, "abc"},
		"a blank machine of the restore":                {marked, []m{old, marked, blank}, "bc"},
		"a member of the restored store":                {restored, []m{old, later}, "b"},
		"a machine that is reinstalled later":           {blank, []m{old, restored, later}, "bc"},
		"the second restore":                            {m{Restored: 6}, []m{old, restored, later}, ""},
		"a restored machine that has lost its store":    {m{Restored: 5, InCluster: true}, []m{later, later}, "ab"},
		"a stray document of a restore changes nothing": {old, []m{old, marked}, "ab"},
	} {
		answers := map[string]m{}
		for i, a := range c.answers {
			answers[string(rune('a'+i))] = a
		}
		rendezvous.DropPreRestoreMembers(c.self, answers)
		if got := strings.Join(slices.Sorted(maps.Keys(answers)), ""); got != c.want {
			t.Errorf("%s: %q count, want %q", what, got, c.want)
		}
	}
}

// The documents of machines that had joined stay worth nothing after a restore.
func TestRestoreClosesEnrolments(t *testing.T) {
	ctx, failure := t.Context(), errors.New("no answer")
	s := &rendezvous.Service{Store: rendezvous.NewMemoryStore(), Cluster: clustertest.Certain(clustertest.New("")),
		Log: slog.New(slog.DiscardHandler), ControlPlanes: func() rendezvous.ControlPlanes { return []string{"cp1", "cp2"} },
		RestoredNodes: func(context.Context, string) (map[string]rendezvous.Role, error) {
			return map[string]rendezvous.Role{"cp1": credential.ControlPlane, "cp2": credential.ControlPlane,
				"gone": credential.ControlPlane,
				"w1":   credential.Worker}, failure
		}, RestoredRevocations: func() (none rendezvous.Revocations, _ error) { return none, nil }}
	id, run := rendezvous.Identity{Role: credential.ControlPlane, Name: "cp1"}, strings.Repeat("a", 32)
	err := s.Form(ctx, "u", "cp1")
	lease, refused := s.AcquireInit(ctx, id, rendezvous.Ask{Machine: run, Run: run, Attempt: 1})
	if err != nil || refused != nil {
		t.Fatal(err, refused)
	}
	held := rendezvous.Held{Run: run, Epoch: lease.Epoch}
	if _, err := s.CommitInit(ctx, id, held); rendezvous.CodeOf(err) != rendezvous.CodeUnavailable {
		t.Errorf("a commit without the nodes: %v", err)
	}
	failure = nil
	_, err = s.CommitInit(ctx, id, held)
	report, unread := s.Status(ctx)
	var states []string
	for _, n := range report.Nodes {
		states = append(states, n.Name+" "+n.State())
	}
	if err != nil || unread != nil || strings.Join(states, ", ") != "cp1 joined, gone joined, w1 joined" {
		t.Errorf("%v, %v, %v", states, err, unread)
	}
}

// Its kubelet registers the Node again, and from then on its user-data has to be worth nothing too.
func TestWorkerThatJoinedAfterTheBackupGetsNoSecondToken(t *testing.T) {
	running := rendezvous.NodeObject{UID: "1", BootID: "b", Ready: true}
	for name, test := range map[string]struct {
		restored, reopened, refused bool
		object                      rendezvous.NodeObject
	}{
		"joined since":           {restored: true, object: running, refused: true},
		"never joined":           {restored: true},
		"Node without a kubelet": {restored: true, object: rendezvous.NodeObject{UID: "1"}},
		"reopened":               {restored: true, object: running, reopened: true},
		"no restore":             {object: running},
	} {
		t.Run(name, func(t *testing.T) {
			k := clustertest.New("")
			s := founded(t, k, test.restored)
			k.SetNode("w2", test.object)
			if test.reopened {
				if err := s.Reopen(t.Context(), rendezvous.Identity{Role: credential.Operator}, "w2", true); err != nil {
					t.Fatal(err)
				}
			}
			worker := rendezvous.Identity{Role: credential.Worker, Name: "w2"}
			_, err := s.Enrol(t.Context(), worker, rendezvous.Claim{Machine: strings.Repeat("b", 32)}, nil)
			refused := err != nil && rendezvous.CodeOf(err) == rendezvous.CodeClosed
			if refused != test.refused || (len(k.Tokens()) == 0) != test.refused {
				t.Errorf("%v, and %d tokens", err, len(k.Tokens()))
			}
		})
	}
}

func TestReopenAdmitsNobodyWhileTheAPIIsSilent(t *testing.T) {
	operator := rendezvous.Identity{Role: credential.Operator}
	for restored, want := range map[bool]rendezvous.Code{true: rendezvous.CodeUnavailable, false: rendezvous.CodeNotFound} {
		k := clustertest.New("")
		s := founded(t, k, restored)
		k.Fail(errors.New("no answer"))
		if err := s.Reopen(t.Context(), operator, "new", false); err == nil || rendezvous.CodeOf(err) != want {
			t.Errorf("restored %t: %v, want %s", restored, err, want)
		}
		k.Fail(nil)
		// This succeeds only for a name that is not admitted yet.
		if err := s.Reopen(t.Context(), operator, "new", false); (err == nil) != restored {
			t.Errorf("restored %t, with the API: %v", restored, err)
		}
	}
}

// founded returns the service of a cluster whose init cp1 has committed.
func founded(t *testing.T, k *clustertest.Kubernetes, restored bool) *rendezvous.Service {
	t.Helper()
	s := &rendezvous.Service{Store: rendezvous.NewMemoryStore(), Cluster: clustertest.Certain(k), Log: slog.New(slog.DiscardHandler),
		ControlPlanes: func() rendezvous.ControlPlanes { return []string{"cp1"} }}
	if restored {
		s.RestoredNodes = func(context.Context, string) (map[string]rendezvous.Role, error) { return nil, nil }
		s.RestoredRevocations = func() (none rendezvous.Revocations, _ error) { return none, nil }
	}
	if err := s.Form(t.Context(), "u", "cp1"); err != nil {
		t.Fatal(err)
	}
	id, run := rendezvous.Identity{Role: credential.ControlPlane, Name: "cp1"}, strings.Repeat("a", 32)
	lease, err := s.AcquireInit(t.Context(), id, rendezvous.Ask{Machine: run, Run: run, Attempt: 1})
	if err != nil {
		t.Fatal(err)
	}
	k.Init("cp1")
	if _, err := s.CommitInit(t.Context(), id, rendezvous.Held{Run: run, Epoch: lease.Epoch}); err != nil {
		t.Fatal(err)
	}
	return s
}
