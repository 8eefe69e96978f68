package rolling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// ControlPlane checks the health of all control planes and of etcd. Each run has one instance.
type ControlPlane struct {
	*session.Session
	// callMutex serializes calls to the control planes, because the machines of a batch share gen's pods on them. It
	// also guards lastWaitStart and lastWaitErr, which let concurrent callers of AwaitHealth share one result.
	callMutex     sync.Mutex
	lastWaitStart time.Time
	lastWaitErr   error
	// ignored lists the control planes whose health problems are ignored.
	ignored session.Nodes
}

// NewControlPlane returns the ControlPlane for a session.
func NewControlPlane(s *session.Session) *ControlPlane { return &ControlPlane{Session: s} }

// IgnoreHealth excludes control planes from the health checks. A control plane that the run changes is checked again
// at the end of its NodeUpdate.
func (c *ControlPlane) IgnoreHealth(controlPlanes session.Nodes) {
	c.ignored = append(c.ignored, controlPlanes...)
}

// stopIgnoringHealth reverts IgnoreHealth for one node. It needs no lock, because a control plane is alone in its
// batch.
func (c *ControlPlane) stopIgnoringHealth(n *session.Node) {
	if n.IsControlPlane {
		c.ignored = pick.Without(c.ignored, session.Nodes{n})
	}
}

// ControlPlaneHealth is the health that one control plane reports. With an external etcd, only APIIsReady is set.
type ControlPlaneHealth struct {
	APIIsReady bool
	// EtcdProblem is empty if the machine's etcd member is healthy.
	EtcdProblem string
	// Members lists all etcd members. MemberListErr is set instead if they could not be listed.
	Members       []EtcdMember
	MemberListErr error
}

// EtcdMember is a member of etcd. Its Name is the name of its node.
type EtcdMember struct {
	Name      string
	IsLearner bool
}

// ReadHealth reads the health of one control plane. It retries an unreachable machine until limit has passed.
func (c *ControlPlane) ReadHealth(ctx context.Context, n *session.Node, limit time.Duration) (h ControlPlaneHealth, err error) {
	seen, err := c.Call(ctx, n, limit, "plane_health", nil)
	if err != nil {
		return h, err
	}
	h.APIIsReady = seen.Trimmed("api") == "ok"
	if !c.hasExternalEtcd() {
		h.EtcdProblem = parseEtcdProblem(seen)
		h.Members, h.MemberListErr = parseEtcdMembers(seen)
	}
	return h, nil
}

func (c *ControlPlane) hasExternalEtcd() bool {
	return decode.Inside(c.Kubeadm.V, "etcd", "external") != nil
}

// parseEtcdProblem returns why a machine's etcd member is unhealthy, or "" if the member is healthy.
func parseEtcdProblem(seen session.CallResults) string {
	var health struct{ Health, Reason string } // etcd reports an alarm in Reason
	if json.Unmarshal([]byte(seen["etcd"]), &health) != nil || health.Health != "true" {
		return cmp.Or(health.Reason, "it does not answer")
	}
	return ""
}

func parseEtcdMembers(seen session.CallResults) ([]EtcdMember, error) {
	var list struct{ Members []EtcdMember }
	if json.Unmarshal([]byte(seen["members"]), &list) != nil || len(list.Members) == 0 {
		return nil, errors.New("etcd does not list its members at /v3/cluster/member/list")
	}
	return list.Members, nil
}

// Problems returns the problems of the given control planes, and the control plane static pods that are not Ready.
// Each machine is queried directly, because a pod's status may be stale.
func (c *ControlPlane) Problems(ctx context.Context, controlPlanes session.Nodes) (found session.PlanLines, err error) {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.API, kubeapi.KubeSystemPath+"/pods?labelSelector=tier%3Dcontrol-plane")
	if err != nil {
		return nil, err
	}
	for _, pod := range pods {
		if !pod.IsReady() && pod.Controller().Kind == "Node" && !c.ignored.Has(pod.Spec.NodeName) {
			found.Addf(code.SystemPodUnhealthy, pod.Spec.NodeName, "the pod %s is not Ready", pod)
		}
	}
	controlPlanes = pick.Without(controlPlanes, c.ignored)
	answers := make([][]string, len(controlPlanes))
	err = session.InParallel(func(ctx context.Context, n *session.Node) error {
		answers[slices.Index(controlPlanes, n)] = c.machineProblems(ctx, n)
		return nil
	})(ctx, controlPlanes)
	for i, n := range controlPlanes {
		found.Add(code.ControlPlaneUnhealthy, n.Name, answers[i]...)
	}
	return found, err
}

// isUnhealthy reports whether this control plane itself has a problem. Problems of other control planes do not count.
func (c *ControlPlane) isUnhealthy(ctx context.Context, n *session.Node) bool {
	found, err := c.Problems(ctx, session.Nodes{n})
	return err == nil && slices.ContainsFunc(found, func(l session.PlanLine) bool { return l.Machine == n.Name })
}

func (c *ControlPlane) machineProblems(ctx context.Context, n *session.Node) (found []string) {
	h, err := c.ReadHealth(ctx, n, 0)
	if err != nil {
		return []string{err.Error()}
	}
	if !h.APIIsReady {
		found = append(found, "its API server is not ready")
	}
	if !c.hasExternalEtcd() {
		found = append(found, c.etcdProblems(h)...)
	}
	return found
}

func (c *ControlPlane) etcdProblems(h ControlPlaneHealth) (found []string) {
	if h.EtcdProblem != "" {
		return []string{"its member of etcd is not healthy: " + h.EtcdProblem}
	}
	if h.MemberListErr != nil {
		return []string{h.MemberListErr.Error()}
	}
	var members, controlPlanes []string
	for _, member := range h.Members {
		members = append(members, member.Name)
		if member.IsLearner {
			found = append(found, fmt.Sprintf("etcd's member %q is a learner: let it finish joining, or remove it", member.Name))
		}
	}
	for _, n := range c.Nodes().ControlPlanes() {
		controlPlanes = append(controlPlanes, n.Name)
	}
	slices.Sort(members)
	slices.Sort(controlPlanes)
	if !slices.Equal(members, controlPlanes) {
		found = append(found,
			fmt.Sprintf("etcd has the members %q, and the control planes are %q: see docs/operate/upgrade.md, \"etcd\"",
				members, controlPlanes))
	}
	return found
}

// AwaitHealth waits until no control plane has a problem.
func (c *ControlPlane) AwaitHealth(ctx context.Context) error {
	asked := time.Now()
	c.callMutex.Lock()
	defer c.callMutex.Unlock()
	if c.lastWaitStart.After(asked) {
		return c.lastWaitErr
	}
	c.lastWaitStart = time.Now()
	c.lastWaitErr = c.Await(ctx, c.Timeout, func() error {
		found, err := c.Problems(ctx, c.Nodes().ControlPlanes())
		return cmp.Or(err, found.AsError())
	})
	return c.lastWaitErr
}
