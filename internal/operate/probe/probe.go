// Package probe tries what no object of the API shows: that a new pod on each node reaches other pods and a new
// Service, and resolves its name.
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

// member is a node with its pod, and what that has found.
type member struct {
	*session.Node
	path string
	pod  kubeapi.Pod
	// failure says why it has no pod, or why the pod could not be asked.
	failure error
	mtu     int
	// peers are the members that it has called, and missed has those that it has not reached, by check.
	peers  []*member
	missed map[string][]*member
	// noUDP is true if large packets cannot be tested.
	noUDP    bool
	passed   []string
	findings []health.Finding
}

// LostFirewall is the message for a machine whose firewall table has disappeared.
const LostFirewall = "its firewall rules were removed, for example by nft flush ruleset; run systemctl reload muster-firewall on it"

type trial struct {
	*session.Session
	// ring are the members that have a pod.
	ring    []*member
	service struct {
		Metadata kubeapi.Metadata
		Spec     struct{ ClusterIP string }
	}
}

// Run takes no Lease, and leaves out the nodes that are not Ready.
func Run(ctx context.Context, config session.Config, cluster *spec.Cluster) ([]health.Finding, error) {
	config.DryRun = true
	config.Show = func(*session.Plan) {}
	var result Result
	_, err := session.Run(ctx, config, cluster, func(ctx context.Context, s *session.Session) (_ session.Work, err error) {
		s.API.Patience = 30 * s.Pause // nothing restarts
		result, err = Test(ctx, s, pick.Where(s.Nodes(), func(n *session.Node) bool { return n.Object.Ready() }))
		return session.Work{Plan: &session.Plan{}}, err
	})
	return result.Findings, err
}

// Test starts a pod on each of the nodes, sends traffic between these pods, and deletes them.
func Test(ctx context.Context, s *session.Session, nodes session.Nodes) (Result, error) {
	var members []*member
	for _, n := range nodes {
		members = append(members, &member{Node: n, missed: map[string][]*member{}})
	}
	err := (&trial{Session: s}).run(ctx, members)
	drop := session.AtOnce(func(ctx context.Context, m *member) error { return s.DropPod(ctx, m.path) })
	return resultOf(members), cmp.Or(err, drop(ctx, pick.Where(members, func(m *member) bool { return m.path != "" })))
}

// each notes a failure at its member, so that the others go on.
func each(ctx context.Context, members []*member, do func(context.Context, *member) error) error {
	return session.AtOnce(func(ctx context.Context, m *member) error {
		if m.failure == nil {
			m.failure = do(ctx, m)
		}
		return nil
	})(ctx, members)
}

func (t *trial) run(ctx context.Context, members []*member) (err error) {
	if err := each(ctx, members, t.startPod); err != nil {
		return err
	}
	t.ring = pick.Where(members, func(m *member) bool { return m.failure == nil })
	if len(t.ring) == 0 {
		return nil
	}
	owner := t.ring[0].pod.Metadata
	path := kubeapi.System + "/services/" + owner.Name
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
	if err := each(ctx, t.ring, t.callPeers); err != nil {
		return err
	}
	if slices.ContainsFunc(t.ring, func(m *member) bool { return len(m.missed[PodTraffic]) > 0 }) {
		return nil // Services and DNS then fail by chance, on any node
	}
	return each(ctx, t.ring, t.callService)
}

func (t *trial) startPod(ctx context.Context, m *member) error {
	path, err := t.StartPod(ctx, m.Node, true)
	if err != nil {
		return err
	}
	m.path = path
	facts, err := t.Exec(ctx, path, "pod_facts", nil)
	if err != nil {
		return err
	}
	if facts.Word("firewall") == "lost" {
		m.report(code.FirewallRulesMissing, health.Risk, "firewall", LostFirewall)
	}
	for directory := range strings.FieldsSeq(facts["missing-mounts"]) {
		m.report(code.MountFailed, health.Broken, "mounts", "%s is not mounted; reconnect or replace its disk: see docs/disk-replace.md",
			directory)
	}
	m.mtu, err = strconv.Atoi(facts.Word("mtu"))
	if err != nil {
		return errors.New("ip link shows no MTU for its interface eth0")
	}
	return t.API.Get(ctx, path, &m.pod)
}

// createService gives it a pod as its owner, so that it goes with the pods that a killed run leaves.
func (t *trial) createService(ctx context.Context, owner kubeapi.Metadata) error {
	type object = kubeapi.Object
	owners := []object{{"apiVersion": "v1", "kind": "Pod", "name": owner.Name, "uid": owner.UID}}
	err := t.API.Do(ctx, http.MethodPost, kubeapi.System+"/services", object{
		"metadata": object{"name": owner.Name, "ownerReferences": owners},
		"spec":     object{"selector": t.PodLabels(true), "ports": []object{{"port": 9}}}, // the port of pod_network
	}, nil)
	if kubeapi.Is(err, http.StatusConflict) {
		return nil
	}
	return err
}

var errLost = errors.New("no answer")

// reaches tries for a while, because routes and Services take some seconds to get to a node.
func (t *trial) reaches(ctx context.Context, m *member, address string, limit time.Duration) (bool, error) {
	err := t.Await(ctx, limit, func() error {
		seen, err := t.Exec(ctx, m.path, "pod_network "+shell.Quote(address), nil)
		if err == nil && seen.Word("peer") != "reached" {
			return errLost
		}
		return err
	})
	if errors.Is(err, errLost) {
		return false, nil
	}
	return err == nil, err
}

// callPeers calls both neighbours, which tells a node that is cut off from those next to it.
func (t *trial) callPeers(ctx context.Context, m *member) error {
	i, size := slices.Index(t.ring, m), len(t.ring)
	m.peers = []*member{t.ring[(i+1)%size], t.ring[(i+size-1)%size]}[:min(2, size-1)]
	for _, peer := range m.peers {
		reached, err := t.reaches(ctx, m, peer.pod.Status.PodIP, 5*t.Pause)
		if err != nil {
			return err
		}
		if !reached {
			m.missed[PodTraffic] = append(m.missed[PodTraffic], peer)
			continue
		}
		if err := t.sendLargePacket(ctx, m, peer); err != nil {
			return err
		}
	}
	return nil
}

// sendLargePacket takes the smaller MTU of the two pods, as TCP does.
func (t *trial) sendLargePacket(ctx context.Context, m, peer *member) error {
	seen, err := t.Exec(ctx, m.path, fmt.Sprintf("packet_sizes %d %s", min(m.mtu, peer.mtu), shell.Quote(peer.pod.Status.PodIP)), nil)
	switch {
	case err != nil, seen.Word("large") == "reached":
	case seen.Word("small") == "reached":
		m.missed[LargePackets] = append(m.missed[LargePackets], peer)
	default:
		m.noUDP = true
	}
	return err
}

func (t *trial) callService(ctx context.Context, m *member) error {
	reached, err := t.reaches(ctx, m, t.service.Spec.ClusterIP, t.Stretched(20*t.Pause))
	if err != nil {
		return err
	}
	if !reached {
		m.report(code.ServiceUnreachable, health.Broken, Services,
			"a new pod cannot reach a new Service; restart the node's kube-proxy pod, or its CNI pod "+
				"if that replaces kube-proxy")
		return nil
	}
	m.passed = append(m.passed, Services)
	resolves, err := t.Resolves(ctx, m.path, t.service.Metadata.Name)
	if err != nil {
		return err
	}
	if !resolves {
		m.report(code.DNSUnavailable, health.Broken, DNS, "a new pod cannot resolve names; check the node's firewall and its sysctl "+
			"net.bridge.bridge-nf-call-iptables, and see kubectl -n kube-system logs -l k8s-app=kube-dns")
		return nil
	}
	m.passed = append(m.passed, DNS)
	return nil
}
