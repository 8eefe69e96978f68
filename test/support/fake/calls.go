package fake

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/websocket"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
	"muster/internal/spec"
)

var number = regexp.MustCompile(`\d+`)

// splitInput returns the script, and the words of its call, which is followed by the end of a block. The last word is
// the length of the data, if there is any.
func splitInput(command []string, input []byte) (script []byte, call []string, data []byte, whole bool) {
	size, _ := strconv.Atoi(number.FindString(command[len(command)-1]))
	if len(input) < size {
		return nil, nil, nil, false
	}
	script, data = input[:size], input[size:]
	lines := bytes.TrimSuffix(script, []byte("\necho ' end'\n}"))
	call = strings.Fields(string(lines[bytes.LastIndexByte(lines, '\n')+1:]))
	length, _ := strconv.Atoi(call[len(call)-1])
	return script, call, data, len(data) >= length
}

// isLookup reports whether a command resolves a name inside its pod.
func isLookup(command []string) bool { return strings.Contains(fmt.Sprint(command), "/getent ") }

func (c *Cluster) serveExec(connection *websocket.Conn) {
	request := connection.Request()
	command := request.URL.Query()["command"]
	var input []byte
	for whole := isLookup(command); !whole; _, _, _, whole = splitInput(command, input) {
		var message []byte
		if websocket.Message.Receive(connection, &message) != nil {
			return
		}
		input = append(input, message[1:]...)
	}
	output, err := c.Exec(request.Context(), path.Dir(request.URL.Path), command, input)
	if err != nil {
		return
	}
	_ = websocket.Message.Send(connection, append([]byte{1}, output...)) // gen may have gone
	_ = websocket.Message.Send(connection, []byte("\x03"+`{"status":"Success"}`))
}

// Exec makes a call on the machine of a pod.
func (c *Cluster) Exec(ctx context.Context, pod string, command []string, input []byte) (output []byte, err error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	c.Requests.Add(1)
	c.Lock()
	defer c.Unlock()
	c.publish(fmt.Sprintln(pod, command))
	m := c.Machines[decode.Free{V: c.Objects[pod]}.Text("spec", "nodeName")]
	if m == nil || m.isOff() || m.Hangs || c.killed {
		return nil, errors.New("the connection to the pod has ended")
	}
	if isLookup(command) && m.Answers["dns"] == "lost" {
		return nil, kubeapi.ErrCommandFailed
	}
	if isLookup(command) {
		return nil, nil
	}
	script, words, data, _ := splitInput(command, input)
	c.noteCall(m, words[0], script, data)
	if words[0] == "job_state" { // the other machines of a batch get their turn
		wait := max(time.Until(m.busyUntil), c.run.Second/10)
		c.Unlock()
		time.Sleep(wait)
		c.Lock()
		m.unasked = false
	}
	if words[len(words)-1] == "orphaned" && m.State == awaitsDrop {
		m.State = "undone leave"
		c.Note(m.Node.Metadata.Name, "stays")
	}
	for name, text := range c.call(m, words[0], data) {
		output = base64.StdEncoding.AppendEncode(output, []byte(text))
		output = append(output, " "+name+"\n"...)
	}
	c.CallBytes += len(output)
	return append(output, " end\n"...), nil
}

func (c *Cluster) awaitsOtherJob(m *Machine) bool {
	hasNoJob := func(name string) bool { return c.Machines[name].busyUntil.IsZero() }
	waits := slices.Contains(c.Together, m.Node.Metadata.Name) && slices.ContainsFunc(c.Together, hasNoJob)
	if waits && time.Since(m.busyUntil) > time.Minute {
		c.T.Errorf("the jobs of %v do not run together", c.Together)
		return false
	}
	return waits
}

func (c *Cluster) call(m *Machine, function string, data []byte) change.ObservedState {
	switch function {
	case "look", "after_change", "read_mounts", "plan_wipe":
		return m.Look()
	case "addon_file", "kept_crds", "first_boot", "pause_first_boot", "resume_first_boot", "report_addon_failure",
		"clear_addon_failure", "render_chart":
		return c.callForAddons(m, function, data)
	case "leaving":
		pool := regexp.MustCompile(`(?m)^.* pool$`).FindString(m.Files[change.RecordFile].Text)
		return change.ObservedState{"conf": m.Files[plan.ConfFile].Text, "record": pool, "state": m.state()}
	case "resolve":
		var lines string
		for line := range strings.Lines(m.Files["/etc/hosts"].Text) {
			line, _, _ = strings.Cut(line, "#")
			if words := strings.Fields(line); slices.Contains(words, spec.OwnEndpointHost("k8s")) {
				lines += words[0] + " STREAM\n"
			}
		}
		return change.ObservedState{"addresses": cmp.Or(m.Answers["addresses"], lines)}
	case "as_endpoint":
		return change.ObservedState{"certificate": m.Answers["certificate"], "keepalived": cmp.Or(m.Answers["keepalived"], "active")}
	case "reach_api":
		return change.ObservedState{"api": m.Answers["endpoint"]}
	case "plane_health":
		members, _ := json.Marshal(object{"members": c.Members})
		return change.ObservedState{"api": m.Answers["api"], "etcd": m.Answers["etcd"], "members": string(members)}
	case "plane_ages":
		return change.ObservedState{"ages": m.Answers["ages"]}
	case "job_state":
		if c.awaitsOtherJob(m) {
			return change.ObservedState{"state": "running kubelet"}
		}
		if m.State == Unconfirmed { // gen gets one try
			m.State = "undone confirm"
			return change.ObservedState{"state": Unconfirmed}
		}
	case "missing_downloads", "digest_at_url", "offers", "updates", "proxy_mode", "plan_mounts", "connections":
		return change.ObservedState{function: m.Answers[function]}
	case "pod_network":
		return change.ObservedState{"service": cmp.Or(m.Answers["service"], "reached"), "peer": cmp.Or(m.Answers["peer"], "reached")}
	case "pod_facts":
		return change.ObservedState{"mtu": "1450", "firewall": m.Answers["firewall"], "missing-mounts": m.Answers["missing-mounts"]}
	case "packet_sizes":
		return change.ObservedState{"large": cmp.Or(m.Answers["large"], "reached"), "small": cmp.Or(m.Answers["small"], "reached")}
	case "confirm_job":
		m.State = "done"
	case "save_record":
		m.Put(change.RecordFile, string(data))
	case "restart_machine":
		c.checkHolder("a machine reboots")
		c.beforeHarm(m, endsPods)
		m.Answers["boot"] += "+"
		delete(m.Answers, "reboot")
		c.Note(m.Node.Metadata.Name, "reboot")
		c.restartPods(m)
		c.restartProxy(m)
	case "start_job":
		files := unpack(c.T, withoutScript(c.T, data))
		conf, err := change.ParseNodeConf(files["job.conf"])
		Must(c.T, err)
		c.beforeJob(m, conf.List("steps"))
		c.keepingLoadBalancers(m, func() { m.run(c.T, files, conf) })
		if conf.List("addons") != nil && m.State == "done" {
			c.installAddons(m, &conf)
		}
		m.unasked = true
		m.busyUntil = time.Now().Add(c.JobTime)
		if strings.HasPrefix(conf.Text("upgrade"), "apply") && m.State == "done" {
			c.SetKubeadmConfig(regexp.MustCompile(`v1\.\d+\.\d+`).ReplaceAllString(c.KubeadmConfig(), conf.Text("version")))
		}
		if upgrade := conf.List("upgrade"); len(upgrade) > 0 && !slices.Contains(upgrade, "phase") && m.State == "done" {
			c.upgradeAddons(conf.Text("version"))
		}
		c.Note(m.Node.Metadata.Name, strings.ReplaceAll(conf.Text("steps"), "apply_", ""), conf.List("upgrade"), conf.List("units_off"))
	}
	return change.ObservedState{"state": m.state(), "begun": m.begun()}
}

// begun returns the steps of the last job, up to the one that its state names.
func (m *Machine) begun() (lines string) {
	for _, step := range m.Job.List("steps") {
		_, name, _ := strings.Cut(step, "_")
		lines += name + "\n"
		if strings.HasSuffix(m.State, " "+name) {
			break
		}
	}
	return lines
}
