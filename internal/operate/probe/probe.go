// Package probe runs network tests whose results no API object shows. It starts a pod on each node, and tests whether
// the pod reaches other pods, reaches a new Service, and resolves the Service's name. Start reading at TestNodes.
package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
	"muster/internal/spec"
)

// testNode is a node under test, with its test pod and its results.
type testNode struct {
	*session.Node
	path string
	pod  kubeapi.Pod
	// failure is the error from starting the test pod, or from running a command in it.
	failure error
	mtu     int
	// peers are the nodes to which this node has sent traffic. missed lists the unreachable peers, by check name.
	peers  []*testNode
	missed map[string][]*testNode
	// udpUnavailable is true if even a small UDP packet got no reply, so that large packets cannot be tested.
	udpUnavailable bool
	passed         []string
	findings       []health.Finding
}

// FirewallMissingMessage is the message for a machine whose firewall table has disappeared.
const FirewallMissingMessage = "its firewall rules were removed, for example by nft flush ruleset"

type networkTest struct {
	*session.Session
	// ring lists the nodes that have a test pod. Each node tests its two neighbours in the list.
	ring    []*testNode
	service struct {
		Metadata kubeapi.Metadata
		Spec     struct{ ClusterIP string }
	}
}

// Run tests all Ready nodes of a cluster. It does not take the Lease.
func Run(ctx context.Context, config session.Config, cluster *spec.Cluster) ([]health.Finding, error) {
	config.DryRun = true
	config.Show = func(*session.Plan) {}
	var result Result
	_, err := session.Run(ctx, config, cluster, func(ctx context.Context, s *session.Session) (_ session.Work, err error) {
		s.API.RetryTimeout = 30 * s.PollInterval // no API server restarts during the test, so a short timeout is enough
		result, err = TestNodes(ctx, s, pick.Where(s.Nodes(), (*session.Node).IsInService))
		return session.Work{Plan: &session.Plan{}}, err
	})
	return result.Findings, err
}

// TestNodes starts a pod on each of the nodes, sends traffic between these pods, and deletes them.
func TestNodes(ctx context.Context, s *session.Session, nodes session.Nodes) (Result, error) {
	var testNodes []*testNode
	for _, n := range nodes {
		testNodes = append(testNodes, &testNode{Node: n, missed: map[string][]*testNode{}})
	}
	err := (&networkTest{Session: s}).run(ctx, testNodes)
	drop := session.InParallel(func(ctx context.Context, m *testNode) error { return s.DeletePod(ctx, m.path) })
	return buildResult(testNodes), cmp.Or(err, drop(ctx, pick.Where(testNodes, func(m *testNode) bool { return m.path != "" })))
}

// forEachTestNode calls do in parallel for the nodes that have not failed yet. It stores each error in its node, so
// that the other nodes continue.
func forEachTestNode(ctx context.Context, testNodes []*testNode, do func(context.Context, *testNode) error) error {
	return session.InParallel(func(ctx context.Context, m *testNode) error {
		if m.failure == nil {
			m.failure = do(ctx, m)
		}
		return nil
	})(ctx, testNodes)
}

func (t *networkTest) run(ctx context.Context, testNodes []*testNode) (err error) {
	if err := forEachTestNode(ctx, testNodes, t.startPod); err != nil {
		return err
	}
	t.ring = pick.Where(testNodes, func(m *testNode) bool { return m.failure == nil })
	if len(t.ring) == 0 {
		return nil
	}
	owner := t.ring[0].pod.Metadata
	path := kubeapi.KubeSystemPath + "/services/" + owner.Name
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, t.API.Delete(ctx, path))
	}()
	if err := t.createService(ctx, owner); err != nil {
		return fmt.Errorf("the cluster refuses a Service in kube-system: %w", err)
	}
	if err := t.API.Get(ctx, path, &t.service); err != nil {
		return err
	}
	if err := forEachTestNode(ctx, t.ring, t.testPeers); err != nil {
		return err
	}
	if slices.ContainsFunc(t.ring, func(m *testNode) bool { return len(m.missed[CheckPodTraffic]) > 0 }) {
		return nil // without pod traffic, the Service and DNS tests would fail randomly on any node
	}
	return forEachTestNode(ctx, t.ring, t.testServiceAndDNS)
}

func (t *networkTest) startPod(ctx context.Context, m *testNode) error {
	path, err := t.StartPod(ctx, m.Node, true)
	if err != nil {
		return err
	}
	m.path = path
	facts, err := t.Exec(ctx, path, "pod_facts", nil)
	if err != nil {
		return err
	}
	if facts.Trimmed("firewall") == "lost" {
		m.addFinding(code.FirewallRulesMissing, health.SeverityRisk, "firewall", "%s; run %s to restore them",
			FirewallMissingMessage, t.Hints.Quoted("apply"))
	}
	for directory := range strings.FieldsSeq(facts["missing-mounts"]) {
		m.addFinding(code.MountFailed, health.SeverityBroken, "mounts",
			"%s is not mounted; reconnect or replace its disk: see docs/operate/disk-replace.md",
			directory)
	}
	m.mtu, err = strconv.Atoi(facts.Trimmed("mtu"))
	if err != nil {
		return errors.New("ip link shows no MTU for its interface eth0")
	}
	return t.API.Get(ctx, path, &m.pod)
}

// createService creates the test Service with a test pod as its owner. If the run is killed, the Service is then
// garbage-collected together with the leftover pods.
func (t *networkTest) createService(ctx context.Context, owner kubeapi.Metadata) error {
	type object = kubeapi.Object
	owners := []object{{"apiVersion": "v1", "kind": "Pod", "name": owner.Name, "uid": owner.UID}}
	err := t.API.Do(ctx, http.MethodPost, kubeapi.KubeSystemPath+"/services", object{
		"metadata": object{"name": owner.Name, "ownerReferences": owners},
		// The port that the shell function pod_network connects to.
		"spec": object{"selector": t.PodLabels(true), "ports": []object{{"port": 9}}},
	}, nil)
	if kubeapi.HasStatusCode(err, http.StatusConflict) {
		return nil
	}
	return err
}

var errNoAnswer = errors.New("no answer")

// canReach reports whether the node's test pod reaches an IP address. It retries until limit, because routes and
// Services take a few seconds to propagate to a node.
func (t *networkTest) canReach(ctx context.Context, m *testNode, address string, limit time.Duration) (bool, error) {
	err := t.Await(ctx, limit, func() error {
		seen, err := t.Exec(ctx, m.path, "pod_network "+shell.Quote(address), nil)
		if err == nil && seen.Trimmed("peer") != "reached" {
			return errNoAnswer
		}
		return err
	})
	if errors.Is(err, errNoAnswer) {
		return false, nil
	}
	return err == nil, err
}

// testPeers sends traffic to both neighbours in the ring. Two peers are needed to distinguish an isolated node from
// its healthy neighbours.
func (t *networkTest) testPeers(ctx context.Context, m *testNode) error {
	i, size := slices.Index(t.ring, m), len(t.ring)
	m.peers = []*testNode{t.ring[(i+1)%size], t.ring[(i+size-1)%size]}[:min(2, size-1)]
	for _, peer := range m.peers {
		reached, err := t.canReach(ctx, m, peer.pod.Status.PodIP, 5*t.PollInterval)
		if err != nil {
			return err
		}
		if !reached {
			m.missed[CheckPodTraffic] = append(m.missed[CheckPodTraffic], peer)
			continue
		}
		if err := t.sendLargePacket(ctx, m, peer); err != nil {
			return err
		}
	}
	return nil
}

// sendLargePacket tests a packet with the smaller MTU of the two pods, which is the size that TCP would use.
func (t *networkTest) sendLargePacket(ctx context.Context, m, peer *testNode) error {
	seen, err := t.Exec(ctx, m.path, fmt.Sprintf("packet_sizes %d %s", min(m.mtu, peer.mtu), shell.Quote(peer.pod.Status.PodIP)), nil)
	switch {
	case err != nil, seen.Trimmed("large") == "reached":
	case seen.Trimmed("small") == "reached":
		m.missed[CheckLargePackets] = append(m.missed[CheckLargePackets], peer)
	default:
		m.udpUnavailable = true
	}
	return err
}

func (t *networkTest) testServiceAndDNS(ctx context.Context, m *testNode) error {
	reached, err := t.canReach(ctx, m, t.service.Spec.ClusterIP, t.ScaleTimeout(20*t.PollInterval))
	if err != nil {
		return err
	}
	if !reached {
		m.addFinding(code.ServiceUnreachable, health.SeverityBroken, CheckServices,
			"a new pod cannot reach a new Service; restart the node's kube-proxy pod, or its CNI pod "+
				"if that replaces kube-proxy")
		return nil
	}
	m.passed = append(m.passed, CheckServices)
	resolves, err := t.CanResolve(ctx, m.path, t.service.Metadata.Name)
	if err != nil {
		return err
	}
	if !resolves {
		m.addFinding(code.DNSUnavailable, health.SeverityBroken, CheckDNS,
			"a new pod cannot resolve names; check the node's firewall and its sysctl "+
				"net.bridge.bridge-nf-call-iptables, and see kubectl -n kube-system logs -l k8s-app=kube-dns")
		return nil
	}
	m.passed = append(m.passed, CheckDNS)
	return nil
}
