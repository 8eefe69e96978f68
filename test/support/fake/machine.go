package fake

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/node"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
	"muster/internal/rendezvous"
	"muster/internal/spec"
	"muster/templates"
)

type File struct{ Text, Access string }

// Machine does with a job what the scripts do, which package templates tests.
type Machine struct {
	Node    kubeapi.Node
	Files   map[string]File
	Answers change.ObservedState
	// Originals are what the system had at the paths of the spec's files. That of a free path is empty.
	Originals map[string]File
	// FailsAt is a step at which jobs are undone.
	FailsAt, State string
	busyUntil      time.Time
	// Job has the variables of the last job.
	Job change.NodeConf
	// Hangs is true if it answers no call, and Kubernetes has not noticed that yet.
	Hangs bool
	// StoreIsDown is true if its rendezvous does not answer.
	StoreIsDown bool
	// unasked is true from the start of a job until gen asks for its state. For so long the job runs.
	unasked bool
	// harmed is true if that job restarts something.
	harmed bool
	// atGate and cordonedNow are true while the Node has the baseline and the cordon of the present run.
	atGate, cordonedNow bool
	// isChanged and isRemoved say what the present run has done to it.
	isChanged, isRemoved bool
	isOfPool             bool
	// beganWorse is the cluster's loss at the time when the run wrote this machine's baseline.
	beganWorse string
}

func (m *Machine) name() string { return m.Node.Metadata.Name }

func (m *Machine) isPlane() bool { return m.Answers["image:kube-apiserver"] != "" }

func (m *Machine) works() bool { return m.unasked || strings.HasPrefix(m.State, "running") }

func (m *Machine) isBusyPlane() bool { return m.isPlane() && m.works() && !m.isOff() }

func (m *Machine) isOff() bool {
	return len(m.Node.Status.Conditions) > 0 && m.Node.Status.Conditions[0].Status == "Unknown"
}

func (m *Machine) state() string {
	if m.unasked {
		return "running start"
	}
	return m.State
}

// Unconfirmed is the state of a job that waits for gen.
const Unconfirmed = "running confirm"

// awaitsDrop is the state of the job of gen remove.
const awaitsDrop = "running leave"

const FlagsFile = "/var/lib/kubelet/kubeadm-flags.env"

func (m *Machine) Put(path, text string) { m.Files[path] = File{text, "644:root:root"} }

// knownDigests has the digests of the machines' files, by their texts.
var knownDigests sync.Map

// Describe returns the lines of a record for some files.
func (m *Machine) Describe(paths []string) string {
	var lines strings.Builder
	for _, path := range paths {
		f := m.Files[path]
		digest, known := knownDigests.Load(f.Text)
		if !known {
			digest = plan.FileDigest(node.File{Contents: []byte(f.Text)})
			knownDigests.Store(f.Text, digest)
		}
		fmt.Fprintf(&lines, "%s:%s %s\n", digest, f.Access, path)
	}
	return lines.String()
}

// image has the files of the system that a spec may replace.
var image = map[string]File{"/etc/pam.d/common-password": {"the image's", "644:root:root"}}

// booted has the new machines of each shared spec, by their names.
var booted sync.Map

// Boot returns a machine after its first boot.
func Boot(t testing.TB, spec *generate.Result, p plan.Machine) *Machine {
	machines, isShared := booted.Load(spec)
	if !isShared {
		return boot(t, spec, p)
	}
	first, _ := machines.(*sync.Map).LoadOrStore(p.Config.Name, sync.OnceValue(func() *Machine { return boot(t, spec, p) }))
	return first.(func() *Machine)().clone(t)
}

func (m *Machine) clone(t testing.TB) *Machine {
	other := *m
	other.Files = maps.Clone(m.Files)
	other.Answers = maps.Clone(m.Answers)
	other.Originals = maps.Clone(m.Originals)
	other.Node = kubeapi.Node{}
	text, err := json.Marshal(m.Node)
	Must(t, err)
	Must(t, json.Unmarshal(text, &other.Node))
	return &other
}

func boot(t testing.TB, spec *generate.Result, p plan.Machine) *Machine {
	w, err := change.NewDesiredState(p, spec.Input)
	Must(t, err)
	m := &Machine{Files: map[string]File{}, Answers: change.ObservedState{"cgroups": "cgroup2fs", "free": "9000", "boot": "first",
		"kubeadm": p.Version.String(), "kubelet": p.Version.String(), "api": "ok", "updates": "listed\n",
		"etcd": `{"health":"true"}`}}
	m.isOfPool = p.Config.Pool
	m.Originals = map[string]File{}
	for _, path := range p.Config.Originals {
		m.Originals[path] = image[path]
	}
	for _, f := range slices.AppendSeq(slices.Clone(p.Config.Files), maps.Values(w.Files)) {
		m.Files[f.Path] = File{string(f.Contents),
			fmt.Sprintf("%o:%s:%s", f.Mode.Perm(), cmp.Or(f.Owner, "root"), cmp.Or(f.Group, "root"))}
	}
	for _, l := range p.Config.Symlinks {
		m.Files[l.Path] = File{l.Target + "\n", "link:root:root"}
	}
	if paths := w.Conf.List("RECORD_FILES"); paths != nil {
		m.Put(change.RecordFile, m.Describe(paths)+strings.Join(w.Conf.List("RECORD_FACTS"), "\n")+"\n"+
			base64.StdEncoding.EncodeToString([]byte(m.Files[plan.ConfFile].Text))+" conf\n")
	}
	for _, f := range w.Conf.Rows("DOWNLOAD_PATHS", "DOWNLOAD_SHA256", "DOWNLOAD_MODES", "DOWNLOAD_OWNERS") {
		m.Answers["files"] += fmt.Sprintf("%s:%s:%s %s\n", f[1], strings.TrimPrefix(f[2], "0"), f[3], f[0])
	}
	delete(m.Files, plan.GrantFile)
	m.Put(templates.SetUp, "done")
	m.SetFlags(nil)
	m.Put(templates.NodeNameDropIn, "pinned")
	join := decode.Free{V: change.FindYAMLDocument(w.Files["/etc/muster/kubeadm-join.yaml"].Contents, "JoinConfiguration")}
	for _, flag := range join.Below("nodeRegistration").Below("kubeletExtraArgs").Items() {
		m.SetFlags(nil, "--"+flag.Text("name")+"="+flag.Text("value"))
	}
	for _, u := range p.Config.Users {
		m.Answers["groups:"+u.Name] = strings.Join(u.Groups, " ")
		m.Answers["password:"+u.Name] = plan.ShortDigest(u.PasswordHash)
		m.Answers[KeysOf(u.Name)] = strings.Join(u.SSHAuthorizedKeys, "\n") + "\n"
	}
	for key, state := range p.Facts(spec.Cluster) {
		if strings.HasPrefix(key, "unit:") {
			m.Answers[key] = state
		}
	}
	if p.Target.IsControlPlane() {
		m.RunPods(p.Version.String())
	}
	m.Node.Metadata = kubeapi.Metadata{Name: p.Config.Name, UID: p.Config.Name}
	m.register(t, w)
	m.Node.Status.Conditions = kubeapi.Conditions{{Type: "Ready", Status: "True"}}
	m.Node.Status.NodeInfo.KubeletVersion = p.Version.String()
	m.Node.Status.NodeInfo.Architecture = p.Target.Architecture.V
	if p.Target.Node != nil {
		m.Node.Status.Addresses = []struct{ Type, Address string }{{"InternalIP", p.Target.Node.Address.V.String()}}
	}
	return m
}

// register gives the Node the labels and taints of the first boot.
func (m *Machine) register(t testing.TB, w *change.DesiredState) {
	compared, err := change.Compare(w, m.Look(), w.Plan.Target.Architecture.V, change.UserChoices{})
	Must(t, err)
	m.Node.Metadata.Annotations = map[string]string{rendezvous.BootConfigAnnotation: rendezvous.BootConfigApplied}
	if names := w.Conf.Text("RECORD_MARKS"); names != "" {
		m.Node.Metadata.Annotations[change.FirstBootAnnotation] = names
	}
	m.Node.Metadata.Labels = map[string]string{}
	if !w.Plan.Target.IsControlPlane() {
		m.Node.Metadata.Labels[spec.WorkerLabel] = ""
	}
	for _, part := range slices.Sorted(maps.Keys(compared.Desired)) {
		value := strings.TrimPrefix(compared.Desired[part], "=")
		switch words := strings.Split(part, ":"); words[0] {
		case "label":
			m.Node.Metadata.Labels[words[1]] = value
		case "taint":
			m.Node.Spec.Taints = append(m.Node.Spec.Taints, kubeapi.Taint{Key: words[1], Value: value, Effect: words[2]})
		}
	}
}

// RegisterAgain is what the kubelet does when it starts and has no Node.
func (m *Machine) RegisterAgain(now int64) {
	maps.DeleteFunc(m.Node.Metadata.Labels, func(key, _ string) bool { return !spec.KubeletSets(key) })
	m.Node.Metadata.Annotations = nil
	m.Node.Metadata.CreationTimestamp = time.Unix(now, 0).UTC().Format(time.RFC3339)
}

func KeysOf(user string) string { return "keys:" + user + ":/home/" + user + "/.ssh/authorized_keys" }

// anyCertificate plays that of an API server.
var anyCertificate = sync.OnceValue(func() string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
})

var components = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd"}

// versionIn reads a version, or the tag of an image.
func versionIn(text string) kube.Version {
	version, _ := kube.Parse(text[strings.LastIndex(text, ":")+1:]) // any other text is no version
	return version
}

func (m *Machine) RunPods(version string) {
	m.Answers["certificate"] = anyCertificate()
	for i, image := range versionIn(version).ImagesFor(nil).ControlPlane {
		m.Answers["image:"+components[i]] = image
	}
}

func (m *Machine) SetFlags(dropped []string, added ...string) {
	flags := slices.DeleteFunc(strings.Fields(m.Files[FlagsFile].Text), func(flag string) bool {
		return slices.Contains(dropped, strings.Split(flag, "=")[0])
	})
	m.Put(FlagsFile, strings.Join(slices.Sorted(slices.Values(append(flags, added...))), " "))
}

func (m *Machine) Look() change.ObservedState {
	seen := maps.Clone(m.Answers)
	if m.works() {
		seen["unsettled"] = "yes"
	}
	seen["files"] += m.Describe(slices.Collect(maps.Keys(m.Files)))
	for path, f := range m.Files {
		seen[path] = f.Text
	}
	for path, f := range m.Originals {
		if f.Access == "" {
			seen["originals"] += "absent " + path + "\n"
		} else {
			seen["originals"] += "kept " + path + "\n"
		}
	}
	return seen
}

func (m *Machine) run(t testing.TB, files map[string]string, conf change.NodeConf) {
	has := func(step string) bool { return slices.Contains(conf.List("steps"), "apply_"+step) }
	m.State = "done"
	if has(m.FailsAt) {
		m.State = "undone " + m.FailsAt
	}
	m.Job = conf
	if has("leave") && m.State == "done" {
		m.State = awaitsDrop
	}
	if m.State != "done" || conf.Text("restore_files") != "" {
		return
	}
	for _, path := range conf.List("new_files") {
		m.Originals[path] = m.Files[path]
	}
	for _, f := range conf.Rows("file_paths", "file_sources", "file_modes", "file_owners", "file_seen") {
		if _, exists := m.Files[f[0]]; exists != (f[4] != "") || !strings.HasPrefix(m.Describe(f[:1]), f[4]) {
			t.Errorf("the job expects another %s", f[0])
		}
		m.Files[f[0]] = File{files[strings.TrimPrefix(f[1], "job/")], f[2] + ":" + f[3]}
		if f[1] == "" {
			m.bringBack(f[0])
		}
	}
	for _, file := range conf.List("stale_keys") {
		delete(m.Files, file)
	}
	if record, has := files["record"]; has {
		m.Put(change.RecordFile, record)
	}
	if has("firewall-table") {
		delete(m.Answers, "firewall")
	}
	if has("node-name") {
		m.Put(templates.NodeNameDropIn, "pinned")
	}
	if has("kubelet-flags") {
		m.SetFlags(conf.List("flags_dropped"), conf.List("flags_added")...)
	}
	for _, user := range conf.List("key_users") {
		m.Answers["groups:"+user] = cmp.Or(m.Answers["groups:"+user], user)
		keys := slices.Collect(strings.Lines(m.Answers[KeysOf(user)]))
		m.Answers[KeysOf(user)] = strings.Join(slices.DeleteFunc(keys, func(line string) bool {
			return strings.Contains(files["keys/"+user+"/dropped"], plan.ExtractPublicKey(line))
		}), "") + files["keys/"+user+"/added"]
	}
	m.changeAccountsAndUnits(files, conf)
	if has("updates") {
		if strings.Contains(m.Answers["updates"], "update linux-image") {
			m.Answers["reboot"] = "the kernel 6.1.0-99-amd64\n"
		}
		m.Answers["updates"] = "listed\n"
	}
	version := conf.Text("version")
	if has("kubeadm") {
		m.Answers["kubeadm"] = version
	}
	if has("control-plane") {
		m.RunPods(version)
	}
	if conf.Text("new_kubelet") != "" {
		m.Answers["kubelet"] = version
		m.Node.Status.NodeInfo.KubeletVersion = version
	}
}

func (m *Machine) bringBack(path string) {
	delete(m.Files, path)
	if original := m.Originals[path]; original.Access != "" {
		m.Files[path] = original
	}
	delete(m.Originals, path)
}

func (m *Machine) changeAccountsAndUnits(files map[string]string, conf change.NodeConf) {
	for _, user := range conf.List("new_users") {
		m.Answers["groups:"+user] = cmp.Or(m.Answers["groups:"+user], user)
	}
	for _, member := range conf.List("groups_joined") {
		user, group, _ := strings.Cut(member, ":")
		m.Answers["groups:"+user] += " " + group
	}
	for _, member := range conf.List("groups_left") {
		user, group, _ := strings.Cut(member, ":")
		m.Answers["groups:"+user] = strings.Join(pick.Without(strings.Fields(m.Answers["groups:"+user]), []string{group}), " ")
	}
	for line := range strings.Lines(files["passwords"]) {
		user, hash, _ := strings.Cut(strings.TrimSpace(line), ":")
		m.Answers["password:"+user] = plan.ShortDigest(strings.TrimPrefix(hash, "*"))
	}
	for _, list := range [][2]string{{"units_unmasked", "disabled"}, {"units_off", "disabled"}, {"units_masked", "masked"},
		{"units_on", "enabled"}} {
		for _, unit := range conf.List(list[0]) {
			m.Answers["unit:"+unit] = list[1]
		}
	}
}

func (m *Machine) SwitchOff() { m.Node.Status.Conditions[0].Status = "Unknown" }

func (m *Machine) SwitchOn() { m.Node.Status.Conditions[0].Status = "True" }

// BackUpNode returns a function that restores the Node, while the machine keeps its record.
func (m *Machine) BackUpNode() (restore func()) {
	node := m.Node
	node.Metadata.Labels = maps.Clone(node.Metadata.Labels)
	node.Metadata.Annotations = maps.Clone(node.Metadata.Annotations)
	node.Spec.Taints = slices.Clone(node.Spec.Taints)
	return func() { m.Node = node }
}

func (m *Machine) Marks() string { return fmt.Sprint(m.Node.Metadata.Labels, m.Node.Spec.Taints) }
