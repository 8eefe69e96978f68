package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

const (
	// PodNamePrefix begins the names of a run's pods.
	PodNamePrefix = "muster-apply"
	nameLabel     = "app.kubernetes.io/name"
	runLabel      = "app.kubernetes.io/instance"
)

// IsGenPod reports whether this run or another one has made a pod.
func IsGenPod(pod kubeapi.Pod) bool { return pod.Metadata.Labels[nameLabel] == PodNamePrefix }

// ErrNodeFull says that there is no room for a pod that tries the pod network. No other pod is evicted for it.
var ErrNodeFull = Permanent(errors.New("the node has maxPods pods"))

// ErrPodDoesNotStart says that a node has accepted a pod, and does not run it.
var ErrPodDoesNotStart = errors.New("the pod " + PodNamePrefix + " does not start")

// ErrPodRefused says that the API has not created a pod, which is not its node's fault.
var ErrPodRefused = errors.New("the cluster refuses the privileged pod " + PodNamePrefix + " in kube-system")

// pauseImage returns one that the machine has, so that the pod starts while a registry refuses its old password.
func (s *Session) pauseImage(n *Node) string {
	repository := cmp.Or(s.Kubeadm.Text("imageRepository"), n.Kubelet.DefaultImageRepository())
	defaultImage, other := n.Kubelet.PauseImage(repository), ""
	for _, image := range n.Object.Status.Images {
		for _, name := range image.Names {
			if name == defaultImage {
				return defaultImage
			}
			if strings.HasPrefix(name, repository+"/pause:") { // anybody who runs pods can bring another registry's
				other = name
			}
		}
	}
	return cmp.Or(other, defaultImage)
}

// buildPodManifest has the machine's own programs, so that it needs no image with a shell.
func (s *Session) buildPodManifest(n *Node, name string, podNetwork, critical bool) object {
	dirs := []string{"/usr", "/lib", "/lib64"}
	if n.Object.Status.NodeInfo.Architecture != "amd64" {
		dirs[2] = "/usr/lib64" // the runtime makes a folder that is missing, and packages expect /lib64 to be a link
	}
	var volumes, mounts []object
	for _, dir := range dirs {
		base := dir[strings.LastIndex(dir, "/")+1:]
		volumes = append(volumes, object{"name": base, "hostPath": object{"path": dir}})
		mounts = append(mounts, object{"name": base, "mountPath": "/" + base, "readOnly": true})
	}
	spec := object{
		"nodeName": n.Name, "hostPID": true, "hostNetwork": !podNetwork, "automountServiceAccountToken": false,
		"tolerations": []object{{"operator": "Exists"}}, "activeDeadlineSeconds": 4 * 3600, "terminationGracePeriodSeconds": 1,
		"enableServiceLinks": false, "volumes": volumes,
		"containers": []object{{"name": "host", "image": s.pauseImage(n), "imagePullPolicy": "IfNotPresent", "volumeMounts": mounts,
			"securityContext": object{"privileged": true, "runAsUser": 0, "runAsGroup": 0}}},
	}
	if critical {
		spec["priorityClassName"] = "system-node-critical"
	}
	return object{"metadata": object{"name": name, "labels": s.PodLabels(podNetwork)}, "spec": spec}
}

// PodLabels are those of this run's pods in the pod network, or in their machines' networks.
func (s *Session) PodLabels(podNetwork bool) kubeapi.Object {
	labels := object{nameLabel: PodNamePrefix, runLabel: s.user}
	if podNetwork {
		labels["app.kubernetes.io/component"] = "network-test"
	}
	return labels
}

// needsCriticalPriority says whether the pod has to start on any node. On a full one the kubelet ends another pod for it, so a dry
// run asks for that only on a node that has room, and that would turn other pods away.
func (s *Session) needsCriticalPriority(ctx context.Context, n *Node) bool {
	if !s.DryRun || len(n.pressureConditions()) == 0 {
		return !s.DryRun
	}
	pods, err := s.ListPodsOnNode(ctx, n)
	running := pick.Where(pods, func(p kubeapi.Pod) bool { return !p.IsFinished() })
	return err == nil && float64(len(running)) < n.Capacity("pods")
}

func (n *Node) pressureConditions() []string {
	return pick.Where([]string{"DiskPressure", "MemoryPressure", "PIDPressure"}, n.Object.Status.Conditions.IsTrue)
}

// StartPod returns the path of a new pod on the machine when it runs.
func (s *Session) StartPod(ctx context.Context, n *Node, podNetwork bool) (string, error) {
	name := PodNamePrefix + "-" + randomName()
	path := kubeapi.KubeSystemPath + "/pods/" + name
	critical := !podNetwork && s.needsCriticalPriority(ctx, n)
	err := s.API.Do(ctx, http.MethodPost, kubeapi.KubeSystemPath+"/pods", s.buildPodManifest(n, name, podNetwork, critical), nil)
	if kubeapi.HasStatusCode(err, http.StatusForbidden) || kubeapi.HasStatusCode(err, http.StatusUnprocessableEntity) ||
		kubeapi.HasStatusCode(err, http.StatusBadRequest) {
		err = fmt.Errorf("%w; if that is a policy, exempt the pods with the label %s=%s in kube-system", err, nameLabel, PodNamePrefix)
	}
	if err != nil && !kubeapi.HasStatusCode(err, http.StatusConflict) {
		// Without the pod's random name, the message is the same for all nodes.
		return "", Permanent(fmt.Errorf("%w: %s", ErrPodRefused, strings.ReplaceAll(err.Error(), name, PodNamePrefix)))
	}
	err = s.Await(ctx, min(s.ScaleTimeout(60*s.PollInterval), s.Timeout), func() error {
		var pod kubeapi.Pod
		if err := s.API.Get(ctx, path, &pod); err != nil || pod.Status.Phase == "Running" {
			return err
		}
		if podNetwork && pod.Status.Reason == "OutOfpods" {
			return ErrNodeFull
		}
		why := cmp.Or(pod.Status.Message, pod.Status.Phase)
		for _, c := range pod.Status.ContainerStatuses {
			why = cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason, why)
		}
		why = cmp.Or(s.API.LastWarning(ctx, "kube-system", name), why) // the status may only say ContainerCreating
		err := fmt.Errorf("%w on %s: %s", ErrPodDoesNotStart, n.Name, why)
		if podNetwork && pod.IsFinished() { // the kubelet has turned it away
			return Permanent(err)
		}
		return err
	})
	if err != nil {
		return "", errors.Join(err, s.DeletePod(ctx, path))
	}
	return path, nil
}

// DeletePod deletes a pod of StartPod at once.
func (s *Session) DeletePod(ctx context.Context, path string) error {
	return s.API.Delete(ctx, path+"?gracePeriodSeconds=0")
}

// CanResolve reports whether a pod of StartPod finds a name in the cluster's DNS. The machine's resolver runs inside the
// pod, so that it has the pod's resolv.conf.
func (s *Session) CanResolve(ctx context.Context, pod, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.ScaleTimeout(90*time.Second))
	defer cancel()
	_, err := s.API.Exec(ctx, pod, []string{"/usr/bin/timeout", "15", "/usr/bin/getent", "ahostsv4", name}, nil)
	if errors.Is(err, kubeapi.ErrCommandFailed) {
		return false, nil
	}
	return err == nil, err
}
