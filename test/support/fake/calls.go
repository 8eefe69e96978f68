package fake

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/websocket"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/internal/spec"
)

var number = regexp.MustCompile(`\d+`)

func (c *Cluster) exec(connection *websocket.Conn) {
	var input []byte
	read := func(size string) []byte {
		n, _ := strconv.Atoi(size)
		for len(input) < n {
			var message []byte
			if websocket.Message.Receive(connection, &message) != nil {
				panic(http.ErrAbortHandler)
			}
			input = append(input, message[1:]...)
		}
		defer func() { input = input[n:] }()
		return input[:n]
	}
	address := connection.Request().URL
	command := address.Query()["command"]
	lines := strings.Split(string(read(number.FindString(command[len(command)-1]))), "\n")
	words := strings.Fields(lines[len(lines)-3])
	data := read(words[len(words)-1])
	c.Lock()
	defer c.Unlock()
	c.publish(address.String())
	m := c.Machines[decode.Free{V: c.Objects[path.Dir(address.Path)]}.Text("spec", "nodeName")]
	if m == nil {
		return
	}
	c.noteCall(m, lines, data)
	if words[0] == "job_state" && time.Now().Before(m.busyUntil) {
		wait := time.Until(m.busyUntil)
		c.Unlock()
		time.Sleep(wait)
		c.Lock()
	}
	if words[len(words)-1] == "orphaned" && m.State == awaitsDrop {
		m.State = "undone leave"
		c.Note(m.Node.Metadata.Name, "stays")
	}
	output := []byte{1}
	for name, text := range c.call(m, words[0], data) {
		output = fmt.Appendf(output, "%s %s\n", base64.StdEncoding.EncodeToString([]byte(text)), name)
	}
	_ = websocket.Message.Send(connection, append(output, " end\n"...)) // gen may have gone
	_ = websocket.Message.Send(connection, []byte("\x03"+`{"status":"Success"}`))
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

func (c *Cluster) call(m *Machine, function string, data []byte) change.Observed {
	switch function {
	case "look", "after_change":
		return m.Look()
	case "leaving":
		pool := regexp.MustCompile(`(?m)^.* pool$`).FindString(m.Files[change.RecordFile].Text)
		return change.Observed{"conf": m.Files[plan.ConfFile].Text, "record": pool, "state": m.State}
	case "resolve":
		var lines string
		for line := range strings.Lines(m.Files["/etc/hosts"].Text) {
			line, _, _ = strings.Cut(line, "#")
			if words := strings.Fields(line); slices.Contains(words, spec.OwnEndpointHost("k8s")) {
				lines += words[0] + " STREAM\n"
			}
		}
		return change.Observed{"addresses": cmp.Or(m.Answers["addresses"], lines)}
	case "plane_health":
		members, _ := json.Marshal(object{"members": c.Members})
		return change.Observed{"api": m.Answers["api"], "etcd": m.Answers["etcd"], "members": string(members)}
	case "plane_ages":
		return change.Observed{"ages": m.Answers["ages"]}
	case "job_state":
		if c.awaitsOtherJob(m) {
			return change.Observed{"state": "running kubelet"}
		}
		if m.State == Unconfirmed { // gen gets one try
			m.State = "undone confirm"
			return change.Observed{"state": Unconfirmed}
		}
	case "missing_downloads", "offers", "updates":
		return change.Observed{function: m.Answers[function]}
	case "pod_network":
		return change.Observed{"service": cmp.Or(m.Answers["service"], "reached"), "peer": cmp.Or(m.Answers["peer"], "reached")}
	case "confirm_job":
		m.State = "done"
	case "save_record":
		m.Put(change.RecordFile, string(data))
	case "restart_machine":
		m.Answers["boot"] += "+"
		delete(m.Answers, "reboot")
		c.Note(m.Node.Metadata.Name, "reboot")
	case "start_job":
		files, conf := unpack(c.T, data)
		m.run(c.T, files, conf)
		m.busyUntil = time.Now().Add(c.JobTime)
		if strings.HasPrefix(conf.Text("upgrade"), "apply") && m.State == "done" {
			c.SetKubeadmConfig(regexp.MustCompile(`v1\.\d+\.\d+`).ReplaceAllString(c.KubeadmConfig(), conf.Text("version")))
		}
		if upgrade := conf.List("upgrade"); len(upgrade) > 0 && !slices.Contains(upgrade, "phase") && m.State == "done" {
			c.upgradeAddons(conf.Text("version"))
		}
		c.Note(m.Node.Metadata.Name, strings.ReplaceAll(conf.Text("steps"), "apply_", ""), conf.List("upgrade"), conf.List("units_off"))
	}
	return change.Observed{"state": m.State, "begun": m.begun()}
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
