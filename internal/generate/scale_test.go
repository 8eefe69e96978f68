package generate

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

func withWorkers(workers int) string {
	var text strings.Builder
	text.WriteString("apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  profile: debian12-containerd\n" +
		"  nodes:\n    - {name: cp, role: control-plane, address: 10.0.0.1}\n")
	for i := range workers {
		fmt.Fprintf(&text, "    - {name: n%d, role: worker}\n", i)
	}
	return text.String()
}

func TestTooManyNodesAreRefusedBeforeTheRules(t *testing.T) {
	_, problems := run(t, withWorkers(5001))
	if len(problems) != 1 || problems[0].Severity != problem.Error || !strings.Contains(problems[0].Message, "supports 5000 workers") {
		t.Errorf("problems are %v", problems)
	}
}

func TestLargeClustersThatAreNotTooLarge(t *testing.T) {
	for name, text := range map[string]string{
		"control planes on top": withWorkers(5000),
		"accepted":              withWorkers(5001) + "  check: {accept: [spec.nodes]}\n",
		"pools": withWorkers(1) +
			"  pools: [{name: a, role: worker, maxNodes: 5000}, {name: b, role: worker, maxNodes: 5000}]\n",
	} {
		g := &generator{Result: Result{Cluster: &spec.Cluster{}}, problems: &problem.List{}}
		decode.Into(g.Cluster, []byte(text), g.problems)
		g.Cluster.ApplyAcceptList(g.problems)
		if g.refuseTooManyNodes() || g.problems.Failed() {
			t.Errorf("%s: %v", name, g.problems.Sorted())
		}
	}
}

func TestNoticeOfManyCopies(t *testing.T) {
	files := []node.File{{Path: "/opt/large", Source: "large", Contents: make([]byte, 16<<20)}}
	for machines, want := range map[int]int{63: 0, 64: 1} {
		g := &generator{problems: &problem.List{}}
		for range machines {
			g.Machines = append(g.Machines, plan.Machine{Config: node.Config{Files: files}})
		}
		g.reportLargeFileCopies()
		if got := g.problems.Count(problem.Notice); got != want {
			t.Errorf("%d machines: %d notices", machines, got)
		}
	}
}

func TestOnlyTheFirstUnknownKeysAreLookedFor(t *testing.T) {
	for others, want := range map[int]string{0: "move it under", 50: "the keys here are"} {
		text := withWorkers(1)
		for i := range others {
			text += fmt.Sprintf("  zzzz%d: 1\n", i)
		}
		_, problems := run(t, text+"  podSubnet: 10.244.0.0/16\n")
		if got := errorsOf(problems); len(got) != others+1 || !strings.Contains(got[others].Instead, want) {
			t.Errorf("after %d other keys: %v", others, got[len(got)-1])
		}
	}
}
