// Package probe tries what no object of the API shows: that a new pod on each node reaches other pods and a new
// Service, and resolves its name.
package probe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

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
	// missed are the nodes whose pods it has not reached. isolated is true if it has reached none.
	missed                        []*member
	isolated, noService, noLookup bool
}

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
	var members []*member
	_, err := session.Run(ctx, config, cluster, func(ctx context.Context, s *session.Session) (session.Work, error) {
		for _, n := range s.Nodes() {
			if n.Object.Ready() {
				members = append(members, &member{Node: n})
			}
		}
		s.API.Patience = 30 * s.Pause // nothing restarts
		return session.Work{Plan: &session.Plan{}}, (&trial{Session: s}).run(ctx, members)
	})
	return findings(members), err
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
	if slices.ContainsFunc(t.ring, func(m *member) bool { return len(m.missed) > 0 }) {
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
	return t.API.Get(ctx, path, &m.pod)
}

// createService gives it a pod as its owner, so that it goes with the pods that a killed run leaves.
func (t *trial) createService(ctx context.Context, owner kubeapi.Metadata) error {
	type object = kubeapi.Object
	owners := []object{{"apiVersion": "v1", "kind": "Pod", "name": owner.Name, "uid": owner.UID}}
	err := t.API.Do(ctx, http.MethodPost, kubeapi.System+"/services", object{
		"metadata": object{"name": owner.Name, "ownerReferences": owners},
		"spec":     object{"selector": t.PodLabels(), "ports": []object{{"port": 9}}}, // the port of pod_network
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
	peers := []*member{t.ring[(i+1)%size], t.ring[(i+size-1)%size]}[:min(2, size-1)]
	for _, peer := range peers {
		reached, err := t.reaches(ctx, m, peer.pod.Status.PodIP, 5*t.Pause)
		if err != nil {
			return err
		}
		if !reached {
			m.missed = append(m.missed, peer)
		}
	}
	m.isolated = len(peers) > 0 && len(m.missed) == len(peers)
	return nil
}

func (t *trial) callService(ctx context.Context, m *member) error {
	reached, err := t.reaches(ctx, m, t.service.Spec.ClusterIP, t.Stretched(20*t.Pause))
	if err != nil {
		return err
	}
	m.noService = !reached
	resolves, err := t.Resolves(ctx, m.path, t.service.Metadata.Name)
	m.noLookup = !resolves
	return err
}

func findings(members []*member) (all []health.Finding) {
	const seeNetwork = "; see the machine's firewall and last updates, and the log of its CNI plugin's pod"
	for _, m := range members {
		f := health.Finding{Level: health.Broken, Machine: m.Name, About: "trial"}
		missed := pick.Where(m.missed, func(peer *member) bool { return !peer.isolated })
		switch {
		case errors.Is(m.failure, session.ErrFull):
			f.Level = health.Note
			f.Text = "no pod was tried there, because " + m.failure.Error()
		case m.failure != nil:
			f.Text = fmt.Sprintf("a new pod could not be tried: %v; see kubectl describe node %s", m.failure, m.Name)
		case m.isolated:
			f.Text = "a new pod reaches no pod on another node" + seeNetwork
		case len(missed) > 0:
			f.Text = "a new pod does not reach a pod on " + session.NamesOf(missed) + seeNetwork
		case m.noService:
			f.Text = "a new pod does not reach a new Service; restart its pod of kube-proxy, or of the CNI plugin that replaces that"
		case m.noLookup:
			f.Text = "a new pod resolves no name; see kubectl -n kube-system logs -l k8s-app=kube-dns, and the machine's firewall"
		default:
			continue
		}
		all = append(all, f)
	}
	return all
}
