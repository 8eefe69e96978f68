package apply

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
	"muster/test/support/fake"
)

// The sweeps repeat a command once for each of its events, and let something happen at that event. A seed chooses the
// machine or the read. The fake's rules judge each run too. Each cluster has two unrelated workloads, a pod that only w1
// can run, and a pod that was in a crash loop before the run.

var sweepSeed = flag.Uint64("sweep-seed", 1, "the seed of the sweeps")

const sweptPools = "pools: [{name: p1, role: worker, maxNodes: 2}, {name: p2, role: worker, maxNodes: 2}]"

var (
	sweptNodes = fake.NodesNamed("cp1 cp2 cp3 w1")
	podName    = regexp.MustCompile(`muster-apply-[a-z0-9]{8}`)
	// disturbance matches the events that begin to disturb a machine, and the steps that cannot be undone.
	disturbance = regexp.MustCompile(`(?m)^\w+ (cordoned true|reboot|.*\b(updates|etcd|control-plane|kubelet|retire)\b)`)
)

// sweptCommands are a patch, an upgrade and removals, of all machines, of named nodes and of pools.
var sweptCommands = []string{"patch", "patch w1 p1", "upgrade", "remove w1", "remove cp3", "remove p1"}

// sweep is one run on a fake cluster whose reads can fail.
type sweep struct {
	*fake.Cluster
	command []string
	// web has no readiness probe. db is a StatefulSet.
	web, db *fake.Workload
	random  *rand.Rand
	// reads has the number of events at the last call of each read.
	reads  map[string]int
	events int
	// failing is a read that fails: once with an error that passes, or from then on. failedAt is where Events ended then.
	failing   string
	failsOnce bool
	failedAt  int
	hasFailed bool
	said      strings.Builder
}

func (s *sweep) fails(read string) bool {
	s.Lock()
	defer s.Unlock()
	read = podName.ReplaceAllString(read, "POD")
	s.reads[read] = s.events
	if read != s.failing || (s.failsOnce && s.hasFailed) {
		return false
	}
	if !s.hasFailed {
		s.failedAt = len(s.Events)
	}
	s.hasFailed = true
	return true
}

func (s *sweep) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet || r.URL.Path == fake.Lease || !s.fails("GET "+r.URL.RequestURI()) {
		return s.Cluster.RoundTrip(r)
	}
	return &http.Response{StatusCode: http.StatusInternalServerError, Body: io.NopCloser(strings.NewReader(`{"message": "injected"}`))}, nil
}

func (s *sweep) Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error) {
	script, _, _ := strings.Cut(string(input), "\necho ' end'\n}")
	call, _, _ := strings.Cut(script[strings.LastIndex(script, "\n")+1:], " ")
	isRead := !slices.Contains([]string{"start_job", "confirm_job", "save_record", "restart_machine", "clean_up"}, call)
	if isRead && s.fails("CALL "+call) {
		return nil, errors.New("injected")
	}
	return s.Cluster.Exec(ctx, pod, command, input)
}

func (s *sweep) findings(ctx context.Context) ([]health.Finding, error) {
	if s.fails("HEALTH") {
		return nil, errors.New("injected")
	}
	return s.Findings(ctx)
}

// overview is missing in half of the calls, as if the rendezvous were older.
func (s *sweep) overview(ctx context.Context) *health.Overview {
	if s.random.IntN(2) == 0 {
		return nil
	}
	return s.Overview(ctx)
}

// play runs a command in virtual time, and calls happen after the event with a number.
func play(t *testing.T, command string, at int, happen func(*sweep)) (s *sweep, err error) {
	patches := []string{sweptNodes, sweptPools, "controlPlane: null"}
	config := Config{Spec: specWith(t, patches...)}
	s = &sweep{Cluster: fake.New(t, config.Spec), command: strings.Fields(command), reads: map[string]int{},
		random: rand.New(rand.NewPCG(*sweepSeed, uint64(at)))}
	s.Forgets = true
	s.web = s.Start(fake.Workload{Name: "web", Replicas: 3})
	db := fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: 2, HasProbe: true}
	if slices.Contains(s.command, "w1") { // so large that its status could be read in place of its pods, which is slow to sweep
		db.Replicas = 8
	}
	s.db = s.Start(db)
	s.Start(fake.Workload{Name: "meter", Replicas: 1, HasProbe: true, PinnedTo: "w1"})
	s.Start(fake.Workload{Name: "broken", Replicas: 1, ExitsAfter: 45})
	s.OnEvent = func(string) {
		s.events++
		if s.events == at {
			happen(s)
		}
	}
	config.Backup = s.Backup
	config.Common = session.Config{User: session.NewUserName(), Timeout: 30 * time.Second, PollInterval: time.Second, Progress: &s.said,
		Confirm: context.Cause, Show: func(plan *session.Plan) { s.Show(plan.String()) }, Findings: s.findings, Overview: s.overview}
	config.Common.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) {
		access, err := s.Login(ctx)
		access.InProcess = s
		return access, err
	}
	verb, names := s.command[0], s.command[1:]
	switch verb {
	case "patch":
		s.AnswerAll("updates", kernelUpdate)
		config.Patch = true
		config.Reboot = true
		config.Names = names
	case "upgrade":
		config.Spec = specWith(t, append(patches, newer)...)
	}
	s.Begin(fake.Run{User: config.Common.User, NamesMachines: len(names) > 0, Second: time.Second})
	defer s.End()
	synctest.Test(t, func(t *testing.T) {
		if verb != "remove" {
			_, err = Run(t.Context(), config)
			return
		}
		asked := remove.Request{Node: names[0], IsControlPlane: names[0] == "cp3", Rendezvous: fakeRendezvous{s.Cluster, names[0]}}
		_, _, err = remove.Run(t.Context(), remove.Config{Common: config.Common, Spec: config.Spec, Backup: s.Backup}, asked)
	})
	if err == nil {
		s.Succeeded()
	}
	return s, err
}

func (s *sweep) choose(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return names[s.random.IntN(len(names))]
}

// machines returns those that the command does not remove.
func (s *sweep) machines(is func(name string) bool) []string {
	return pick.Where(slices.Sorted(maps.Keys(s.Machines)), func(name string) bool {
		return is(name) && !slices.Equal(s.command, []string{"remove", name})
	})
}

// readsAfter returns the reads that a run without faults makes after an event.
func (s *sweep) readsAfter(event int) []string {
	return pick.Where(slices.Sorted(maps.Keys(s.reads)), func(read string) bool { return s.reads[read] >= event })
}

// atEachEvent runs each command without faults, and then calls try for each of its events.
func atEachEvent(t *testing.T, try func(t *testing.T, command string, clean *sweep, at int)) {
	t.Parallel()
	for _, command := range sweptCommands {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			clean, err := play(t, command, 0, nil)
			must(t, err)
			for at := 1; at <= clean.events; at++ {
				t.Run(fmt.Sprint(at), func(t *testing.T) { try(t, command, clean, at) })
			}
		})
	}
}

// stopped demands an error, and that no machine is disturbed after a place in the events. The machine that was drained by
// then may get its change, and a broken one its cordon.
func (s *sweep) stopped(t *testing.T, accident string, since int, err error) {
	t.Helper()
	if err == nil {
		t.Errorf("%s, and the run succeeds:\n%s", accident, s.Events)
	}
	for _, event := range disturbance.FindAllString(s.Events[since:], -1) {
		name, _, _ := strings.Cut(event, " ")
		isBroken := s.Machines[name] != nil && strings.Contains(fmt.Sprint(s.Machines[name].Node.Metadata.Annotations), `"broken"`)
		before := "\n" + s.Events[:since]
		isBegun := strings.Count(before, "\n"+name+" cordoned true") > strings.Count(before, "\n"+name+" cordoned false")
		if !isBroken && !isBegun {
			t.Errorf("%s, and then follows %q:\n%s%v", accident, event, s.Events, err)
		}
	}
}

// stoppedAtEviction is like stopped, for an accident that shows at the next eviction of one of the workloads. Each of
// them must keep a pod that serves.
func (s *sweep) stoppedAtEviction(t *testing.T, accident string, since int, err error, workloads ...*fake.Workload) {
	t.Helper()
	for _, w := range workloads {
		if evicted := strings.Index(s.Events[since:], "evict "+w.Name); evicted >= 0 {
			s.stopped(t, accident, since+evicted, err)
		}
		if len(s.ServingOf(w)) == 0 {
			t.Errorf("%s, and no replica of %s is left:\n%s", accident, w.Name, s.Events)
		}
	}
}

func TestSweepOfAccidents(t *testing.T) {
	atEachEvent(t, func(t *testing.T, command string, clean *sweep, at int) {
		var victim string
		var since int
		s, err := play(t, command, at, func(s *sweep) {
			// An unchanged pool machine may leave at any time.
			victim = s.choose(s.machines(func(name string) bool {
				return name[0] != 'p' || strings.Contains(s.Events, "\n"+name+" cordoned false")
			}))
			since = len(s.Events)
			if victim[0] == 'p' && s.random.IntN(2) == 0 {
				delete(s.Machines, victim)
			} else {
				s.Machines[victim].SwitchOff()
			}
		})
		s.stopped(t, victim+" dies", since, err)

		s, err = play(t, command, at, func(s *sweep) {
			failures := []*bool{&s.CreatesNoPods, &s.PlacesNoPods, &s.ControllerHangs}
			*failures[s.random.IntN(len(failures))] = true
			since = len(s.Events)
		})
		s.stoppedAtEviction(t, "the workloads stop recovering", since, err, s.web, s.db)

		s, err = play(t, command, at, func(s *sweep) {
			s.web.ExitsAfter = 1 + s.random.IntN(25)
			since = len(s.Events)
		})
		s.stoppedAtEviction(t, "new pods are Ready, and then exit", since, err, s.web)

		s, err = play(t, command, at, func(s *sweep) { s.failing = s.choose(clean.readsAfter(at)) })
		switch node, isOfNode := strings.CutPrefix(s.failing, "GET /api/v1/nodes/"); {
		case !s.hasFailed:
		case s.failing == "CALL plane_ages": // the run waits as if the control plane had just started
		case isOfNode: // as the peer of a pod network test, another node takes its place
			says(t, s.Events[s.failedAt:], `!\b`+node+" cordoned true")
		default:
			s.stopped(t, s.failing+" fails", s.failedAt, err)
		}
	})
}

func TestSweepOfInnocentEvents(t *testing.T) {
	atEachEvent(t, func(t *testing.T, command string, clean *sweep, at int) {
		for name, happen := range map[string]func(*sweep){
			"a scale-down": func(s *sweep) { s.SetReplicas(2 * s.random.IntN(2)) }, // the plan has not named a single replica
			"a scale-in": func(s *sweep) {
				s.ScaleIn(s.choose(s.machines(func(name string) bool { return name[0] == 'p' })))
			},
			"a broken rollout": func(s *sweep) { s.RollOutBroken(s.choose([]string{"w1", "p1"})) },
			"one failed read": func(s *sweep) {
				s.failing = s.choose(clean.readsAfter(at))
				s.failsOnce = true
			},
		} {
			if s, err := play(t, command, at, happen); err != nil {
				t.Errorf("%s %s stops the run: %v\n%s", name, s.failing, err, s.Events)
			}
		}
	})
}

// The removal of a key reaches every machine that is on, whatever happens to the others.
func TestSweepOfKeyRemovals(t *testing.T) {
	t.Parallel()
	all := []string{sweptNodes, sweptPools}
	for at := 1; at <= 6; at++ {
		c := newFake(t, specWith(t, all...))
		c.Deploy(8, 0)
		events := 0
		var config Config
		config.Common.Findings = func(context.Context) ([]health.Finding, error) { return nil, errors.New("injected") }
		c.OnEvent = func(line string) {
			events++
			if name := strings.Fields(line)[0]; events == at && name[0] != 'c' {
				c.CreatesNoPods = true
				c.Machines[name].Answers["problem"] = "it starts no pods"
			}
		}
		c.to(config, append(all, onlyAlice)...)
		says(t, fmt.Sprint(c.withBobsKey()), `^\[]$`)
	}
}
