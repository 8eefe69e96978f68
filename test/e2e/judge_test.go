//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// The judge is a user with kubectl. It shares no code with gen, and asks gen nothing.

// judgeManifest takes a name, the image, the number of nodes and their names. Control planes get a pod too, so that a
// cluster with one worker has a second node.
const judgeManifest = `
apiVersion: v1
kind: Namespace
metadata: {name: judge, labels: {pod-security.kubernetes.io/enforce: baseline}}
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: judge}
spec: {selector: {app: %[1]s}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: judge}
spec:
  replicas: %[3]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      terminationGracePeriodSeconds: 0
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[4]s]}]}]
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: %[1]s}}}
      containers: [{name: web, image: "%[2]s"}]
`

// trial is one Deployment of the judge.
type trial struct {
	*cluster
	ask  func(args ...string) (string, error)
	name string
	// wanted are the nodes that get a pod, once the Deployment exists.
	wanted []string
}

// judge demands that a new Deployment gets a pod on each schedulable node that is on, and that each pod resolves a
// name, and reaches a Service and a pod on another node. It leaves nothing in the cluster.
func (c *cluster) judge() {
	c.t.Helper()
	c.judgeWith(c.kubectl)
}

func (c *cluster) judgeWith(kubectl func(...string) (string, error)) {
	c.t.Helper()
	c.judgeWithin(soon, kubectl)
}

func (c *cluster) judgeWithin(limit time.Duration, kubectl func(...string) (string, error)) {
	c.t.Helper()
	c.wait(limit, "the cluster works for a user", c.newTrial(kubectl).complaint)
	_, err := kubectl("delete", "namespace", "judge", "--timeout=5m")
	must(c.t, err)
}

// judgeSays returns what still fails for the judge after a time, or "" as soon as all works. Its namespace stays.
func (c *cluster) judgeSays(limit time.Duration) string {
	c.t.Helper()
	t := c.newTrial(c.kubectl)
	end := time.Now().Add(limit)
	complaint := t.complaint()
	for complaint != "" && time.Now().Before(end) {
		time.Sleep(3 * time.Second)
		complaint = t.complaint()
	}
	if t.wanted != nil {
		_, _ = t.ask("-n", "judge", "delete", "deployments,services", "--all", "--wait=false") // or the next trial does it
	}
	return complaint
}

func (c *cluster) newTrial(kubectl func(...string) (string, error)) *trial {
	return &trial{cluster: c, ask: kubectl, name: fmt.Sprint("judge-", time.Now().UnixMilli())}
}

func (t *trial) complaint() string {
	if t.wanted == nil {
		if err := t.deploy(); err != nil {
			return err.Error()
		}
	}
	out, err := t.ask("-n", "judge", "get", "pods", "-l", "app="+t.name, "--field-selector=status.phase=Running", "-o",
		`jsonpath={range .items[*]}{.spec.nodeName} {.metadata.name} {.status.podIP}{"\n"}{end}`)
	if err != nil {
		return err.Error()
	}
	pods, addresses := map[string]string{}, map[string]string{}
	for line := range strings.Lines(out) {
		if words := strings.Fields(line); len(words) == 3 {
			pods[words[0]] = words[1]
			addresses[words[0]] = words[2]
		}
	}
	for _, node := range t.wanted {
		if pods[node] == "" {
			return "no new pod runs on " + node
		}
	}
	for i, node := range t.wanted {
		other := t.wanted[(i+1)%len(t.wanted)]
		const get = "busybox timeout 6 busybox wget -q -O- http://"
		out, err := t.ask("-n", "judge", "exec", pods[node], "--", "busybox", "sh", "-c",
			get+addresses[other]+"/; echo service; "+get+t.name+".judge.svc.cluster.local/; :")
		switch {
		case err != nil:
			return err.Error()
		case !strings.HasPrefix(out, pods[other]+" "): // each answer begins with the name of its pod
			return fmt.Sprintf("the pod on %s does not reach the pod on %s", node, other)
		case !strings.Contains(out, "service\n"+t.name):
			return fmt.Sprintf("the pod on %s does not reach a Service by its name", node)
		}
	}
	return ""
}

func (t *trial) deploy() error {
	nodes, err := t.schedulable()
	if err != nil {
		return err
	}
	file := absolute(t.dir + "/judge.yaml")
	must(t.t, os.WriteFile(file, fmt.Appendf(nil, judgeManifest, t.name, t.system.nginx, len(nodes), strings.Join(nodes, ", ")), 0o644))
	defer os.Remove(file)
	if _, err := t.ask("apply", "--server-side", "--validate=false", "-f", file); err != nil {
		return err
	}
	t.wanted = nodes
	return nil
}

// schedulable leaves out the nodes that people have closed or switched off. Those that Kubernetes has tainted for a
// fault count.
func (t *trial) schedulable() (names []string, err error) {
	out, err := t.ask("get", "nodes", "--field-selector=spec.unschedulable=false", "-o", "json")
	if err != nil {
		return nil, err
	}
	type taint struct{ Key, Effect string }
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Spec     struct{ Taints []taint }
		}
	}
	must(t.t, json.Unmarshal([]byte(out), &list))
	closes := func(t taint) bool {
		return t.Effect != "PreferNoSchedule" && !strings.HasPrefix(t.Key, "node.kubernetes.io/") &&
			t.Key != "node-role.kubernetes.io/control-plane"
	}
	for _, node := range list.Items {
		isOff := func(m *machine) bool { return m.name == node.Metadata.Name && !m.running() }
		if !slices.ContainsFunc(node.Spec.Taints, closes) && !slices.ContainsFunc(t.machines, isOff) {
			names = append(names, node.Metadata.Name)
		}
	}
	if names == nil {
		return nil, fmt.Errorf("none of %d uncordoned nodes takes pods", len(list.Items))
	}
	return names, nil
}
