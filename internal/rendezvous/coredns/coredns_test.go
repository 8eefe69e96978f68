package coredns

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// testCluster has the pods a and b on w1, and an empty w2. change is JSON that is read over each of them.
type testCluster struct {
	sync.Mutex
	change            map[string]string
	selector, evicted string
	reads             int
}

func (c *testCluster) Get(_ context.Context, path string, into any) error {
	c.Lock()
	defer c.Unlock()
	c.reads++
	names := []string{"b", "a"}
	if query, isNodes := strings.CutPrefix(path, "/api/v1/nodes?labelSelector="); isNodes {
		names = []string{"w1", "w2"}
		c.selector, _ = url.QueryUnescape(query)
	}
	var items []string
	for _, name := range names {
		item := fmt.Sprintf(`"metadata": {"name": %q, "ownerReferences": [{"kind": "ReplicaSet", "name": "coredns-1"}]},
			"spec": {"nodeName": "w1", "tolerations": [{"key": "plane", "effect": "NoSchedule"}]},
			"status": {"conditions": [{"type": "Ready", "status": "True"}]},%s`, name, c.change[name])
		items = append(items, "{"+strings.TrimSuffix(item, ",")+"}")
	}
	return json.Unmarshal([]byte(`{"items": [`+strings.Join(items, ",")+`]}`), into)
}

func (c *testCluster) EvictSystemPod(_ context.Context, name, _ string) error {
	c.Lock()
	defer c.Unlock()
	c.evicted += name
	return nil
}

const unready = `"status": {"conditions": []}`

func TestWhichPodMoves(t *testing.T) {
	for _, test := range []struct{ object, change, want string }{
		{"b", "", "a"},
		{"b", unready, "b"},
		{"b", `"spec": {"nodeName": "w2"}`, "spread"},
		{"b", `"spec": {"nodeName": ""}`, ""},
		{"b", `"status": {"phase": "Failed"}`, ""},
		{"b", `"metadata": {"deletionTimestamp": "now"}`, ""},
		{"b", `"metadata": {"ownerReferences": []}`, ""},
		{"b", `"metadata": {"ownerReferences": [{"kind": "ReplicaSet", "name": "coredns-2"}]}`, ""},
		{"w1", `"spec": {"unschedulable": true}`, ""},
		{"w2", `"spec": {"unschedulable": true}`, ""},
		{"w2", unready, ""},
		{"w2", `"spec": {"taints": [{"key": "plane", "effect": "NoSchedule"}]}`, "a"},
		{"w2", `"spec": {"taints": [{"key": "plane", "effect": "NoExecute"}]}`, ""},
		{"w2", `"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}`, ""},
	} {
		c := &testCluster{change: map[string]string{test.object: test.change}}
		placement, err := InspectPlacement(t.Context(), c.Get)
		got := ""
		if placement.Movable != nil {
			got = placement.Movable.Metadata.Name
		} else if placement.Spread {
			got = "spread"
		}
		if err != nil || got != test.want {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}

func TestOnlyNodesThatThePodAllowsCount(t *testing.T) {
	c := &testCluster{change: map[string]string{"a": `"spec": {"nodeSelector": {"os": "linux"}, "affinity": {"nodeAffinity":
		{"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [
		{"key": "zone", "operator": "NotIn", "values": ["x", "y"]}, {"key": "spot", "operator": "DoesNotExist"}]}]}}}}`}}
	if _, err := InspectPlacement(t.Context(), c.Get); err != nil || c.selector != "os=linux,zone notin (x,y),!spot" {
		t.Errorf("the selector is %q: %v", c.selector, err)
	}
}

// The new pod comes back to the same node here.
func TestOnePodMovesForEachJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{change: map[string]string{}}
		s := NewSpreader(c, slog.New(slog.DiscardHandler))
		go s.Run(t.Context())
		for i, step := range []struct {
			w2      string
			joins   bool
			lasts   time.Duration
			evicted string
			reads   bool
		}{
			{lasts: time.Hour},
			{w2: unready, joins: true, lasts: 20 * time.Minute, reads: true},
			{lasts: time.Hour, evicted: "a", reads: true},
			{w2: unready, joins: true, lasts: 2 * time.Hour, evicted: "a", reads: true},
			{lasts: time.Hour, evicted: "a"},
		} {
			c.Lock()
			c.change["w2"] = step.w2
			c.reads = 0
			c.Unlock()
			if step.joins {
				s.NotifyJoin()
			}
			time.Sleep(step.lasts)
			c.Lock()
			if c.evicted != step.evicted || (c.reads > 0) != step.reads {
				t.Errorf("step %d: evicted %q after %d reads", i, c.evicted, c.reads)
			}
			c.Unlock()
		}
	})
}

func TestPodsMayStartBeforeOneMoves(t *testing.T) {
	for later, within := range map[string]time.Duration{"": 3 * time.Second, unready: podStartGracePeriod} {
		synctest.Test(t, func(t *testing.T) {
			c := &testCluster{change: map[string]string{"a": unready, "b": unready}}
			s := NewSpreader(c, slog.New(slog.DiscardHandler))
			go s.Run(t.Context())
			s.NotifyJoin()
			time.Sleep(10 * time.Second)
			c.Lock()
			early := c.evicted
			c.change = map[string]string{"a": later, "b": later}
			c.Unlock()
			time.Sleep(within)
			c.Lock()
			defer c.Unlock()
			if early != "" || c.evicted != "a" {
				t.Errorf("evicted %q while the pods started, and %q after the change {%s}", early, c.evicted, later)
			}
		})
	}
}
