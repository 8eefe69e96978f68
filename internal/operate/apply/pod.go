package apply

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/templates"
)

const (
	podName   = "muster-apply"
	nameLabel = "app.kubernetes.io/name"
	runLabel  = "app.kubernetes.io/instance"
)

// pauseImage returns one that the machine has, so that the pod starts while a registry refuses its old password.
func (r *run) pauseImage(m *machine) string {
	repository := cmp.Or(decode.Free{V: r.kubeadm.live}.Text("imageRepository"), m.kubelet.DefaultImageRepository())
	usual, other := m.kubelet.PauseImage(repository), ""
	for _, image := range m.node.Status.Images {
		for _, name := range image.Names {
			if name == usual {
				return usual
			}
			if strings.HasPrefix(name, repository+"/pause:") { // anybody who runs pods can bring another registry's
				other = name
			}
		}
	}
	return cmp.Or(other, usual)
}

// podFor has the machine's own programs, so that it needs no image with a shell.
func (r *run) podFor(m *machine, name string, podNetwork, critical bool) object {
	folders := []string{"/usr", "/lib", "/lib64"}
	if m.node.Status.NodeInfo.Architecture != "amd64" {
		folders[2] = "/usr/lib64" // the runtime makes a folder that is missing, and packages expect /lib64 to be a link
	}
	var volumes, mounts []object
	for _, folder := range folders {
		base := folder[strings.LastIndex(folder, "/")+1:]
		volumes = append(volumes, object{"name": base, "hostPath": object{"path": folder}})
		mounts = append(mounts, object{"name": base, "mountPath": "/" + base, "readOnly": true})
	}
	spec := object{
		"nodeName": m.name, "hostPID": true, "hostNetwork": !podNetwork, "automountServiceAccountToken": false,
		"tolerations": []object{{"operator": "Exists"}}, "activeDeadlineSeconds": 4 * 3600, "terminationGracePeriodSeconds": 1,
		"enableServiceLinks": false, "volumes": volumes,
		"containers": []object{{"name": "host", "image": r.pauseImage(m), "imagePullPolicy": "IfNotPresent", "volumeMounts": mounts,
			"securityContext": object{"privileged": true, "runAsUser": 0, "runAsGroup": 0}}},
	}
	if critical {
		spec["priorityClassName"] = "system-node-critical"
	}
	return object{"metadata": object{"name": name, "labels": object{nameLabel: podName, runLabel: r.User}}, "spec": spec}
}

// isCritical says whether the pod has to start on any node. On a full one the kubelet ends another pod for it, so a dry
// run asks for that only on a node that has room, and that would turn other pods away.
func (r *run) isCritical(ctx context.Context, m *machine) bool {
	if !r.DryRun || len(m.pressures()) == 0 {
		return !r.DryRun
	}
	pods, err := r.podsOn(ctx, m)
	running := where(pods, func(p kubeapi.Pod) bool { return !p.Ended() })
	return err == nil && float64(len(running)) < m.capacity("pods")
}

func (m *machine) pressures() []string {
	return where([]string{"DiskPressure", "MemoryPressure", "PIDPressure"}, m.node.Status.Conditions.Has)
}

// whyPending returns the kubelet's last complaint about a pod, whose status may only say ContainerCreating.
func (r *run) whyPending(ctx context.Context, name string) string {
	events, err := kubeapi.List[struct{ Message string }](ctx, r.api,
		system+"/events?fieldSelector=type%3DWarning,involvedObject.name%3D"+name)
	if err != nil || len(events) == 0 {
		return ""
	}
	return events[len(events)-1].Message
}

// startPod returns the path of a new pod on the machine when it runs.
func (r *run) startPod(ctx context.Context, m *machine, podNetwork bool) (string, error) {
	name := podName + "-" + randomName()
	path := system + "/pods/" + name
	critical := !podNetwork && r.isCritical(ctx, m)
	err := r.api.Do(ctx, http.MethodPost, system+"/pods", r.podFor(m, name, podNetwork, critical), nil)
	if err != nil && !kubeapi.Is(err, http.StatusConflict) {
		return "", final{fmt.Errorf("the cluster refuses the privileged pod %s in kube-system: %w", podName, err)}
	}
	err = r.await(ctx, min(r.stretched(60*r.Pause), r.Timeout), func() error {
		var pod kubeapi.Pod
		if err := r.api.Get(ctx, path, &pod); err != nil || pod.Status.Phase == "Running" {
			return err
		}
		if podNetwork && pod.Status.Reason == "OutOfpods" {
			return errFull
		}
		why := cmp.Or(pod.Status.Message, pod.Status.Phase)
		for _, c := range pod.Status.ContainerStatuses {
			why = cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason, why)
		}
		err := fmt.Errorf("the pod %s does not start on %s: %s", podName, m.name, cmp.Or(r.whyPending(ctx, name), why))
		if podNetwork && pod.Ended() { // the kubelet has turned it away
			return final{err}
		}
		return err
	})
	if err != nil {
		return "", errors.Join(err, r.dropPod(ctx, path))
	}
	return path, nil
}

func (r *run) dropPod(ctx context.Context, path string) error {
	return r.api.Delete(ctx, path+"?gracePeriodSeconds=0")
}

var applyCalls = sync.OnceValue(templates.ApplyCalls)

// exec runs a line with the functions of templates.ApplyCalls as root on a pod's machine, once.
// It stays in the pod's network, which is the machine's unless the pod was made to try the pod network. A deadline of
// ctx takes the place of the usual one.
func (r *run) exec(ctx context.Context, pod, line string, input []byte) (change.Observed, error) {
	deadline, has := ctx.Deadline()
	if !has {
		deadline = time.Now().Add(r.stretched(90*time.Second) + time.Duration(len(input)/20_000)*time.Second)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	script := fmt.Appendf(nil, "{\n%s%s\necho ' end'\n}", applyCalls(), line) // bash runs no part of a block that was cut
	command := []string{"/usr/bin/nsenter", "-t", "1", "-m", "-u", "-i", "-p", "--",
		"/bin/bash", "-c", fmt.Sprintf(`eval "$(/usr/bin/head -c %d)"`, len(script))}
	output, err := r.api.Exec(ctx, pod, command, append(script, input...))
	if err != nil {
		return nil, err
	}
	answers := change.Observed{}
	for line := range strings.Lines(string(output)) {
		encoded, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if text, err := base64.StdEncoding.DecodeString(encoded); err == nil { // other lines are stray output, and no answers
			answers[name] = string(text)
		}
	}
	if _, whole := answers["end"]; !whole {
		return nil, errors.New("the machine's answer was cut")
	}
	return answers, nil
}

// call repeats exec while the machine is out of reach, and makes its pod when it has none.
func (r *run) call(ctx context.Context, m *machine, limit time.Duration, line string, input []byte) (answers change.Observed, err error) {
	failures := 0
	err = r.await(ctx, limit, func() (err error) {
		if m.pod == "" {
			if err := r.refresh(ctx, m); err != nil {
				return err
			}
			if m.pod, err = r.startPod(ctx, m, false); err != nil {
				return err
			}
			m.entered = true
		}
		if answers, err = r.exec(ctx, m.pod, line, input); err == nil {
			return nil
		}
		if errors.Is(err, kubeapi.ErrExit) { // so does a command that a restart has killed
			failures++
		}
		if failures == 3 {
			return final{err}
		}
		var pod kubeapi.Pod
		if kubeapi.Is(r.api.Get(ctx, m.pod, &pod), http.StatusNotFound) || pod.Ended() {
			m.pod = ""
		}
		return cmp.Or(r.refresh(ctx, m), fmt.Errorf("%s does not answer: %w%s", m.name, err, adviceFor(err)))
	})
	return answers, err
}

// adviceFor returns what to do about a call that has failed, or "".
func adviceFor(err error) string {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "; a longer -timeout gives a slow machine more time"
	}
	// A control plane has joined with a newer kubeadm than the cluster's. From 1.35.5 and 1.36.1 on its API server needs a
	// binding that only kubeadm init and kubeadm upgrade apply create.
	if !strings.Contains(err.Error(), "user=kube-apiserver-kubelet-client") {
		return ""
	}
	return "; run: kubectl create clusterrolebinding kubeadm:apiserver-kubelet-client --clusterrole=system:kubelet-api-admin " +
		"--user=kube-apiserver-kubelet-client"
}

// errGone says that a machine of a pool has left the cluster, which is no failure.
var errGone = final{errors.New("its Node is gone")}

// refresh reads the machine's Node again.
func (r *run) refresh(ctx context.Context, m *machine) error {
	var node kubeapi.Node
	err := r.api.Get(ctx, m.path(), &node)
	if err != nil && !kubeapi.Is(err, http.StatusNotFound) {
		return err
	}
	if node.Metadata.UID == m.node.Metadata.UID {
		m.node = node
		return nil
	}
	if r.wantedFor(m.name, false) != nil {
		return final{errors.New("its Node was deleted during the run")}
	}
	if !m.gone {
		r.say("  %s: has left the cluster", m.name)
	}
	m.gone = true
	return errGone
}
