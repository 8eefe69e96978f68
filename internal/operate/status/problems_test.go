package status

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/code"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/secrets/credential"
)

// site is a sound cluster with three control planes, the worker w1, and p1 of the pool burst.
type site struct {
	ClusterView
	expected ExpectedCluster
	ready    map[string]bool
}

func soundSite() *site {
	planes := []string{"cp1", "cp2", "cp3"}
	s := &site{ready: map[string]bool{}, expected: ExpectedCluster{Nodes: append(slices.Clone(planes), "w1"), ControlPlanes: planes,
		Pools: []ExpectedPool{{Name: "burst"}}, Version: "v1.37.0", Now: now,
		BootDigests: map[string]string{"w1": "1", "burst": "2"}}}
	s.Cluster, s.Store.UID, s.Init.Committed = "k8s", "u", &rendezvous.Commit{Node: "cp1"}
	s.Silent = map[string]string{}
	s.Marks = map[string]rendezvous.NodeMarks{"w1": {BootConfig: "1"}, "p1": {BootConfig: "2"}}
	s.Pools = []rendezvous.PoolRecord{{Name: "burst", Members: []string{"p1"}}}
	for _, name := range planes {
		s.join(rendezvous.Node{Name: name, Role: credential.ControlPlane, Machine: name})
		s.ControlPlanes = append(s.ControlPlanes, rendezvous.Health{Node: name, InCluster: true, Now: now, Ready: s.ready,
			Etcd: rendezvous.EtcdHealth{Version: "3.6.5", HasLeader: true, Size: 80 << 20, Quota: 100 << 20, DiskFree: 399 << 20,
				DiskSize: 3990 << 20, Members: []rendezvous.EtcdMemberHealth{{Name: "cp1"}, {Name: "cp2"}, {Name: "cp3"}}}})
	}
	s.join(rendezvous.Node{Name: "w1", Role: credential.Worker, Machine: "w1"})
	s.join(rendezvous.Node{Name: "p1", Role: credential.Worker, Machine: "p1", Pool: "burst"})
	return s
}

func (s *site) join(n rendezvous.Node) {
	n.Closed, n.Step = true, "joined"
	s.Nodes = append(s.Nodes, n)
	s.ready[n.Name] = true
}

func (s *site) onAll(change func(*rendezvous.Health)) {
	for i := range s.ControlPlanes {
		change(&s.ControlPlanes[i])
	}
}

func (s *site) kill(name string) {
	s.ControlPlanes = slices.DeleteFunc(s.ControlPlanes, func(h rendezvous.Health) bool { return h.Node == name })
	s.Silent[name] = "timeout"
	s.ready[name] = false
}

// fail makes a worker NotReady, with the finding that a rendezvous reports for it.
func (s *site) fail(name string, fault health.NodeFault) {
	s.ready[name] = false
	s.Checks.Reports = []health.Report{{Node: "cp1", Read: true, Checks: health.OptionalChecks, Cluster: []health.Finding{{
		Code: code.NodeNotReady, Level: health.SeverityBroken, Machine: name, About: health.AboutNode, Text: "NotReady: why",
		Fault: fault}}}}
}

func TestNotReadyMachineGetsOnlyCommandsThatWork(t *testing.T) {
	for fault, want := range map[health.NodeFault]struct{ inSpec, notInSpec string }{
		health.FaultSilent:  {"; run `gen remove -off w1` if it is permanently lost", "`gen remove -off w1`"},
		health.FaultRuntime: {"", "`gen remove -off w1` after you have powered it off"},
		health.FaultCNI:     {"", "`gen remove w1`"},
		health.FaultOther:   {"", "`gen remove w1`"},
	} {
		s := soundSite()
		s.fail("w1", fault)
		s.expected.BootDigests["w1"] = "newer"
		if got := FormatProblems(s.Problems(s.expected)); !slices.Equal(got, []string{"w1: NotReady: why" + want.inSpec}) {
			t.Errorf("%s: -check prints %q", fault, got)
		}
		if got := FormatProblems(s.ProblemsNotInTables(s.expected)); !slices.Equal(got, []string{"w1: NotReady: why"}) {
			t.Errorf("%s: the tables are followed by %q", fault, got)
		}
		s.expected.Nodes = s.expected.ControlPlanes
		if got := s.Problems(s.expected); len(got) != 1 || !strings.HasSuffix(got[0].Text, want.notInSpec) {
			t.Errorf("%s: outside of the spec: %v", fault, got)
		}
	}
}

func TestOneLineForEachCause(t *testing.T) {
	worker := credential.Worker
	for name, c := range map[string]struct {
		cause func(*site)
		want  string // a pattern for each line
	}{
		"sound":                     {func(*site) {}, ""},
		"stopped worker":            {func(s *site) { s.ready["w1"] = false }, "w1: NotReady; see kubectl describe node w1"},
		"stopped machine of a pool": {func(s *site) { s.ready["p1"] = false }, "p1: NotReady.*remove -off p1"},
		"deleted Node": {func(s *site) { delete(s.ready, "w1") },
			"w1: it is in the spec and not in the cluster; its Node was"},
		"machine that left a pool": {func(s *site) { delete(s.ready, "p1") }, ""},
		"worker left the spec": {func(s *site) { s.expected.Nodes = s.expected.ControlPlanes },
			"w1: .*not in the spec.*`gen remove w1`"},
		"control plane that has never booted": {func(s *site) {
			s.expected.Nodes, s.expected.ControlPlanes = append(s.expected.Nodes, "cp4"), append(s.expected.ControlPlanes, "cp4")
			s.Silent["cp4"] = "timeout"
		}, "cp4: timeout; it has never joined: boot it"},
		"left cordoned": {func(s *site) { s.Marks["w1"] = rendezvous.NodeMarks{BootConfig: "1", Cordoned: true} },
			"w1: .* has cordoned it and not finished"},
		"pool left the spec":       {func(s *site) { s.expected.Pools = nil }, "p1: .*not in the spec"},
		"restored without a label": {func(s *site) { s.join(rendezvous.Node{Name: "p2", Role: worker}) }, ""},
		"restored with a label": {func(s *site) {
			s.join(rendezvous.Node{Name: "p2", Role: worker})
			s.Marks["p2"] = rendezvous.NodeMarks{Pool: "burst"}
		}, ""},
		"dead control plane left the spec": {func(s *site) {
			s.kill("cp3")
			delete(s.Silent, "cp3")
			s.expected.Nodes, s.expected.ControlPlanes = []string{"cp1", "cp2", "w1"}, []string{"cp1", "cp2"}
		}, "cp3: .*not in the spec.*`gen remove -off cp3`"},
		"revoked with a Node": {func(s *site) { s.Nodes[3].Revoked = true }, "w1: its credential is revoked, but"},
		"dead control plane": {func(s *site) {
			s.kill("cp3")
			s.StoreProblems = map[string]string{"cp3": "timeout"}
			s.onAll(func(h *rendezvous.Health) { h.Etcd.Members = h.Etcd.Members[:2] })
		}, "cp3: timeout; power it on"},
		"dead at an address of -via": {func(s *site) {
			s.kill("cp3")
			s.Silent = map[string]string{"203.0.113.7": "timeout"}
		}, "203.0.113.7: timeout"},
		"learner": {func(s *site) { s.onAll(func(h *rendezvous.Health) { h.Etcd.Members[2].Learner = true }) },
			"cp3: it is not a voting member of etcd"},
		"-via asks one": {func(s *site) { s.ControlPlanes = s.ControlPlanes[:1] }, ""},
		"no quorum": {func(s *site) {
			s.kill("cp2")
			s.kill("cp3")
			s.Failure = errors.New("timeout")
			s.ControlPlanes[0] = rendezvous.Health{Node: "cp1", InCluster: true, Etcd: rendezvous.EtcdHealth{Version: "3.6.5"},
				Problems: []string{rendezvous.APIUnreachablePrefix + ": timeout"}}
		}, "cp2: timeout\ncp3: timeout\ncluster: etcd has no quorum"},
		"store alone": {func(s *site) { s.Failure, s.Nodes = errors.New("timeout"), nil },
			"cluster: the store of the rendezvous does not"},
		"one member of the store": {func(s *site) { s.StoreProblems = map[string]string{"cp2": "lost"} }, "cp2: its member .*: lost"},
		"etcd is down": {func(s *site) {
			s.ControlPlanes[1].Etcd = rendezvous.EtcdHealth{}
			s.ControlPlanes[1].Problems = []string{rendezvous.EtcdUnreachablePrefix + ": refused",
				rendezvous.APIUnreachablePrefix + ": refused"}
		}, "cp2: etcd does not answer: refused; see"},
		"external etcd": {func(s *site) {
			s.onAll(func(h *rendezvous.Health) { h.Etcd = rendezvous.EtcdHealth{External: true} })
		}, ""},
		"other members": {func(s *site) {
			s.onAll(func(h *rendezvous.Health) { h.Etcd.Members[2].Name = "old" })
		}, "old: it is an etcd member\ncp3: it is not a voting member"},
		"two clusters": {func(s *site) { s.ControlPlanes[2].Etcd.ClusterID = "2" }, "cp3: its etcd and that of"},
		"quota":        {func(s *site) { s.ControlPlanes[1].Etcd.Size++ }, "cp2: etcd uses 80.0 MiB of 100.0 MiB"},
		"alarm": {func(s *site) {
			s.onAll(func(h *rendezvous.Health) { h.Etcd.Size, h.Etcd.Alarms = h.Etcd.Quota, []string{"NOSPACE"} })
		}, "cp1, cp2 and cp3: etcd refuses writes"},
		"disk": {func(s *site) { s.ControlPlanes[0].Etcd.DiskFree-- }, "cp1: the disk of etcd has only"},
		"large disk, with room for four quotas": {func(s *site) {
			s.ControlPlanes[0].Etcd.DiskSize = 1 << 40
			s.ControlPlanes[0].Etcd.DiskFree = 400 << 20
		}, ""},
		"large disk, with less": {func(s *site) { s.ControlPlanes[0].Etcd.DiskSize = 1 << 40 }, "cp1: the disk of etcd has only"},
		"backup":                {func(s *site) { s.ControlPlanes[0].Backups.Failure = "no" }, "cp1: the last run for backups failed"},
		"releases without the new keys": {func(s *site) {
			s.onAll(func(h *rendezvous.Health) {
				h.Etcd = rendezvous.EtcdHealth{Version: "3.5.1", HasLeader: true, Size: 1 << 30}
			})
			s.ControlPlanes = s.ControlPlanes[:2]
			s.Checks.OutdatedControlPlanes = []string{"cp3"}
		}, ""},
		"only releases without health": {func(s *site) {
			s.ControlPlanes = nil
			s.Checks.OutdatedControlPlanes = []string{"cp1"}
		}, "cluster: the rendezvous of cp1 is outdated"},
		"joinUntil is far": {func(s *site) { s.expected.Pools[0].JoinUntil = now.AddDate(0, 0, 30) }, ""},
		"joinUntil is near": {func(s *site) { s.expected.Pools[0].JoinUntil = now.AddDate(0, 0, 29) },
			"burst: .*joinUntil is on 2027-01-31"},
		"joinUntil is past": {func(s *site) { s.expected.Pools[0].JoinUntil = now.AddDate(0, 0, -1) },
			"burst: .*has passed.*revoke burst"},
		"closed on purpose": {func(s *site) {
			s.expected.Pools[0] = ExpectedPool{Name: "burst", JoinUntil: now}
			s.Pools[0].Revoked = true
		}, ""},
		"old version":      {func(s *site) { s.ControlPlanes[1].Kubernetes = "v1.30.1" }, "cluster: Kubernetes 1.30 has had no security"},
		"accepted version": {func(s *site) { s.expected.Version, s.expected.AllowsUnsupportedVersion = "v1.30.1", true }, ""},
		"outdated": {func(s *site) {
			s.expected.BootDigests = map[string]string{"w1": "3", "burst": "4", "cp1": "5"}
		}, "p1 and w1: the spec has changed since its boot config"},
	} {
		s := soundSite()
		c.cause(s)
		got := strings.Join(FormatProblems(s.Problems(s.expected)), "\n")
		pattern := "^$"
		if c.want != "" {
			pattern = "^" + strings.ReplaceAll(c.want, "\n", ".*\n") + ".*$"
		}
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s: the lines are\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

func TestOnlyControlPlaneIsNotToBeRemoved(t *testing.T) {
	for _, cause := range []func(*site){func(s *site) { s.ready["cp1"] = false }, func(s *site) { s.kill("cp1") }} {
		s := soundSite()
		s.expected.ControlPlanes = []string{"cp1"}
		s.ControlPlanes = s.ControlPlanes[:1]
		cause(s)
		got := strings.Join(FormatProblems(s.Problems(s.expected)), "\n")
		if strings.Contains(got, "-off cp1") || !strings.Contains(got, "or restore a backup") {
			t.Errorf("the lines are\n%s", got)
		}
	}
}

func TestTableLeavesOutWhatHasLeft(t *testing.T) {
	s := soundSite()
	s.ready["w1"] = false
	s.Pools[0].Members = []string{"p1", "gone", "new"}
	s.Nodes = append(s.Nodes[3:],
		rendezvous.Node{Name: "gone", Role: credential.Worker, Pool: "burst", Machine: "1", Closed: true},
		rendezvous.Node{Name: "new", Role: credential.Worker, Pool: "burst", Machine: "2", Step: "joining"},
		rendezvous.Node{Name: "reopened", Role: credential.Worker, Reopened: 1},
		rendezvous.Node{Name: "leaked", Role: credential.Worker, Revoked: true, Step: "revoked"})
	table := func() string {
		var text strings.Builder
		if err := s.WithoutDepartedMachines(s.expected).WriteTable(&text); err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(" +\n").ReplaceAllString(text.String(), "\n")
	}
	const want = `cluster k8s: made by cp1
NAME    ROLE    STATE    READY  STEP         SINCE  NOTE
w1      worker  joined   no     joined
p1      worker  joined   yes    joined
new     worker  open     no     joining
leaked  worker  revoked  no     revoked
burst   pool    open            machines: 1
`
	if diff := cmp.Diff(want, table()); diff != "" {
		t.Error(diff)
	}
	s.ControlPlanes = nil
	if text := table(); !regexp.MustCompile(`gone +worker +joined +\?`).MatchString(text) {
		t.Errorf("without an API server:\n%s", text)
	}
}
