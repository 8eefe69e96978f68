package session

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

const (
	// PodNamePrefix is the name prefix of gen's pods, and the value of their name label.
	PodNamePrefix = "muster-apply"
	nameLabel     = "app.kubernetes.io/name"
	runLabel      = "app.kubernetes.io/instance"
	// podNonceVariable is the environment variable with which gen's pod authenticates an exec stream.
	podNonceVariable = "MUSTER_POD_NONCE"
)

// IsGenPod reports whether any run of gen has created the pod.
func IsGenPod(pod kubeapi.Pod) bool { return pod.Metadata.Labels[nameLabel] == PodNamePrefix }

// ErrNodeFull means that a node has no room for a network test pod. gen does not preempt other pods for the test.
var ErrNodeFull = Permanent(errors.New("the node has maxPods pods"))

// ErrPodDoesNotStart means that gen's pod was created, but its node does not run it.
var ErrPodDoesNotStart = errors.New("the pod " + PodNamePrefix + " does not start")

// ErrPodRefused means that the API server has refused to create gen's pod. The node is not at fault.
var ErrPodRefused = errors.New("the cluster refuses the privileged pod " + PodNamePrefix + " in kube-system")

// pauseImage returns the pause image for gen's pod. It prefers an image that the machine already has, so that the pod
// starts even if the registry rejects the machine's old password.
func (s *Session) pauseImage(n *Node) string {
	repository := cmp.Or(s.Kubeadm.Text("imageRepository"), n.Kubelet.DefaultImageRepository())
	defaultImage, other := n.Kubelet.PauseImage(repository), ""
	for _, image := range n.Object.Status.Images {
		for _, name := range image.Names {
			if name == defaultImage {
				return defaultImage
			}
			// Trust only this repository, because anybody who runs pods can pull a pause image from another registry.
			if strings.HasPrefix(name, repository+"/pause:") {
				other = name
			}
		}
	}
	return cmp.Or(other, defaultImage)
}

// buildPodManifest returns the manifest of gen's privileged pod. The pod mounts the host's binaries and libraries, so
// that it needs no image with a shell.
func (s *Session) buildPodManifest(n *Node, name string, podNetwork, critical bool) object {
	dirs := []string{"/usr", "/lib", "/lib64"}
	if n.Object.Status.NodeInfo.Architecture != "amd64" {
		dirs[2] = "/usr/lib64" // the runtime would create a missing /lib64 as a directory, but packages expect a symlink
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
			"env":             []object{{"name": podNonceVariable, "value": s.podNonce(name)}},
			"securityContext": object{"privileged": true, "runAsUser": 0, "runAsGroup": 0}}},
	}
	if critical {
		spec["priorityClassName"] = "system-node-critical"
	}
	return object{"metadata": object{"name": name, "labels": s.PodLabels(podNetwork)}, "spec": spec}
}

// podNonce returns the nonce of one of gen's pods. By default the API server does not verify a kubelet's
// certificate, so whoever intercepts its connection can pose as the kubelet. An impostor cannot learn the nonce:
// the real kubelet gets it over a verified connection, and runs commands only for authenticated clients.
func (s *Session) podNonce(name string) string {
	mac := hmac.New(sha256.New, s.podKey)
	mac.Write([]byte(name))
	return hex.EncodeToString(mac.Sum(nil))
}

// PodLabels returns the labels of this run's pods. Network test pods (podNetwork) have an additional label.
func (s *Session) PodLabels(podNetwork bool) kubeapi.Object {
	labels := object{nameLabel: PodNamePrefix, runLabel: s.user}
	if podNetwork {
		labels["app.kubernetes.io/component"] = "network-test"
	}
	return labels
}

// needsCriticalPriority reports whether gen's pod gets the priority system-node-critical, so that any node admits it.
// A real run always uses that priority. On a full node, the kubelet would evict another pod to make room. A dry run
// therefore uses the priority only if the node is under resource pressure, and is not full.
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

// StartPod creates gen's privileged pod on a machine, waits until the pod runs, and returns its API path.
func (s *Session) StartPod(ctx context.Context, n *Node, podNetwork bool) (string, error) {
	// Once gen has had a pod on the machine, its own job or reboot may be restarting the runtime.
	isFirstPod := !podNetwork && !n.hadPod
	if isFirstPod && n.IsRuntimeDown() {
		return "", s.NotReadyError(n)
	}
	name := PodNamePrefix + "-" + randomName()
	path := kubeapi.KubeSystemPath + "/pods/" + name
	critical := !podNetwork && s.needsCriticalPriority(ctx, n)
	err := s.API.Do(ctx, http.MethodPost, kubeapi.KubeSystemPath+"/pods", s.buildPodManifest(n, name, podNetwork, critical), nil)
	if kubeapi.HasStatusCode(err, http.StatusForbidden) || kubeapi.HasStatusCode(err, http.StatusUnprocessableEntity) ||
		kubeapi.HasStatusCode(err, http.StatusBadRequest) {
		err = fmt.Errorf("%w; if that is a policy, exempt the pods with the label %s=%s in kube-system", err, nameLabel, PodNamePrefix)
	}
	if err != nil && !kubeapi.HasStatusCode(err, http.StatusConflict) {
		// Remove the pod's random name, so that the message is the same for all nodes.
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
		if isFirstPod && s.RefreshNode(ctx, n) == nil && n.IsRuntimeDown() { // the kubelet needs 30 seconds to notice
			return s.NotReadyError(n)
		}
		why := cmp.Or(pod.Status.Message, pod.Status.Phase)
		for _, c := range pod.Status.ContainerStatuses {
			why = cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason, why)
		}
		// The event is more specific, because the status may only show ContainerCreating.
		why = cmp.Or(s.API.LastWarning(ctx, "kube-system", name), why)
		err := fmt.Errorf("%w on %s: %s", ErrPodDoesNotStart, n.Name, why)
		if podNetwork && pod.IsFinished() { // the kubelet has rejected the pod
			return Permanent(err)
		}
		return err
	})
	if err != nil {
		return "", errors.Join(err, s.DeletePod(ctx, path))
	}
	return path, nil
}

// DeletePod deletes a pod that StartPod has created, without a grace period.
func (s *Session) DeletePod(ctx context.Context, path string) error {
	return s.API.Delete(ctx, path+"?gracePeriodSeconds=0")
}

// CanResolve reports whether a pod from StartPod resolves a name through the cluster DNS. The host's getent binary
// runs inside the pod, so that it uses the pod's resolv.conf.
func (s *Session) CanResolve(ctx context.Context, pod, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.ScaleTimeout(90*time.Second))
	defer cancel()
	_, err := s.API.Exec(ctx, pod, []string{"/usr/bin/timeout", "15", "/usr/bin/getent", "ahostsv4", name}, kubeapi.Input{})
	if errors.Is(err, kubeapi.ErrCommandFailed) {
		return false, nil
	}
	return err == nil, err
}
