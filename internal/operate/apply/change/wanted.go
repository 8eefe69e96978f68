package change

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/templates"
)

// Files on machines that a comparison reads.
const (
	RecordFile    = "/var/lib/muster/record"
	founderFile   = "/var/lib/muster/init.done"
	addonsFailed  = "/var/lib/muster/addons.failed"
	doneFile      = "/var/lib/muster/done"
	flagsFile     = "/var/lib/kubelet/kubeadm-flags.env"
	APIServerFile = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	KubeletFile   = "/var/lib/kubelet/config.yaml"
	// TimeServersFile has the digest of the text that the image's own time service has got.
	TimeServersFile = "/var/lib/muster/time.servers"
)

// DesiredState is the plan of a node or a pool.
type DesiredState struct {
	Plan plan.Machine
	Conf Conf
	// Files has the planned files with those of units and the rendezvous, but without node.conf.
	Files map[string]node.File
	// Immutable is empty for workers.
	Immutable  plan.ImmutableConfig
	confText   []byte
	program    string
	hideValues bool
	// parts lacks the registration, which depends on whether the machine has founded the cluster.
	parts Record
}

// Want indexes a plan's files and variables for comparison.
func Want(p plan.Machine, in plan.Input) (_ *DesiredState, err error) {
	w := &DesiredState{Plan: p, Files: map[string]node.File{}, parts: p.Facts(in.Cluster), hideValues: in.HideValues}
	files := slices.Clone(p.Config.Files)
	for _, u := range p.Config.Units {
		files = append(files, u.Files()...)
	}
	for _, f := range files {
		w.Files[f.Path] = f
	}
	if p.Target.IsControlPlane() {
		w.Immutable, err = plan.ReadImmutableConfig(func(file string) ([]byte, error) { return w.Files[file].Contents, nil })
		if err != nil {
			return nil, err
		}
	}
	w.confText = w.Files[plan.ConfFile].Contents
	delete(w.Files, plan.ConfFile)
	if w.Conf, err = ParseConf(string(w.confText)); err != nil {
		return nil, err
	}
	if err := w.addProgram(in); err != nil {
		return nil, err
	}
	for file, f := range w.Files {
		w.parts[file] = valueOf(f)
	}
	w.parts.addConf(w.Conf)
	w.parts.addRendezvous(w.Files[settingsFile].Contents)
	return w, nil
}

// ConfText returns the planned node.conf.
func (w *DesiredState) ConfText() []byte { return w.confText }

// addProgram makes the rendezvous a file, however the first boot gets it.
func (w *DesiredState) addProgram(in plan.Input) error {
	w.program = w.Conf.Text("RENDEZVOUS_PROGRAM")
	for _, p := range w.Plan.Config.Programs {
		w.program = p.Path
	}
	if w.program == "" {
		return nil
	}
	p, err := in.Rendezvous.Program(w.Plan.Target.Architecture.V)
	if err != nil {
		return err
	}
	reader, err := gzip.NewReader(bytes.NewReader(p.Gzip))
	if err != nil {
		return err
	}
	contents, err := io.ReadAll(reader)
	w.Files[w.program] = node.File{Path: w.program, Mode: 0o755, Contents: contents}
	return err
}

// Questions returns the variables of the call look, which say what it has to read for this plan: the digests of paths,
// the texts of others, the states of units, and the units of services.
func (w *DesiredState) Questions() map[string][]string {
	var unitNames []string
	texts := []string{RecordFile, founderFile, doneFile, templates.SetUp, flagsFile, KubeletFile, plan.ConfFile, plan.InitFile, joinFile,
		w.Plan.Runtime.Config, APIServerFile, TimeServersFile, revokedFile, plan.SnippetsFile, crypttab, addonsFailed}
	paths := append(slices.Sorted(maps.Values(w.TimeConfigs())), plan.ConfFile, templates.NodeNameDropIn, plan.SnippetsFile)
	if w.Immutable.ValuesFile != "" {
		texts = append(texts, w.Immutable.ValuesFile)
	}
	for _, e := range Effects {
		if e.anchor != "" {
			paths = append(paths, e.anchor)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(w.parts)) {
		if unit, is := strings.CutPrefix(key, "unit:"); is {
			unitNames = append(unitNames, unit)
		}
		if strings.HasPrefix(key, "/") {
			paths = append(paths, key)
		}
		if f := w.Files[key]; f.Mode == 0o644 && len(f.Contents) < 64<<10 {
			texts = append(texts, key)
		}
	}
	return map[string][]string{"paths": paths, "texts": texts, "units": unitNames, "services": w.services()}
}

// TimeConfigs returns the files of the time services that an image may have, by the planned files with their texts.
func (w *DesiredState) TimeConfigs() map[string]string {
	configs := map[string]string{}
	for _, other := range w.Conf.List("TIME_OTHERS") {
		if words := strings.Fields(other); len(words) == 4 {
			configs[words[3]] = words[2]
		}
	}
	return configs
}

// Observed has the answers of the call look, by their names. The name of a file's text is its path.
type Observed map[string]string

// Word returns an answer of one line.
func (s Observed) Word(name string) string { return strings.TrimSpace(s[name]) }

// Lists reports whether an answer has a line.
func (s Observed) Lists(name, line string) bool {
	return strings.Contains("\n"+s[name], "\n"+line+"\n")
}

// Founded reports whether the machine has run kubeadm init.
func (s Observed) Founded() bool { return s[founderFile] != "" }

// ReportsAddonFailure reports whether gen status shows an add-on's failure as the machine's progress.
func (s Observed) ReportsAddonFailure() bool { return s[addonsFailed] != "" }

// IsSetUp reports whether the first boot has stopped changing the machine.
func (s Observed) IsSetUp() bool { return cmp.Or(s[templates.SetUp], s[doneFile]) != "" }

// Read returns the text of a file.
func (s Observed) Read(file string) ([]byte, error) {
	text, exists := s[file]
	if !exists {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

// Owns reports whether a machine belongs to the cluster of this plan. A control plane shows that by its secrets, although
// people may have removed the rendezvous' files. A worker has shown it by being a Node of these control planes: its own
// files are those of its first boot, also after the cluster has got new secrets.
func (w *DesiredState) Owns(s Observed) bool {
	has, err := ParseConf(s[plan.ConfFile])
	isNamed := err == nil && has.Text("CLUSTER") == w.Conf.Text("CLUSTER")
	if !w.Plan.Target.IsControlPlane() && isNamed {
		return true
	}
	if ca, exists := s[plan.CAFile]; exists {
		return ca == string(w.Files[plan.CAFile].Contents)
	}
	return isNamed && has.Text("NOT_BEFORE") == w.Conf.Text("NOT_BEFORE")
}

func (s Observed) registration() (file, kind string) {
	if s.Founded() {
		return plan.InitFile, "InitConfiguration"
	}
	return joinFile, "JoinConfiguration"
}

// Registration returns the planned form of the configuration with which the machine came into the cluster.
func (m *Machine) Registration() decode.Free {
	file, kind := m.Observed.registration()
	return decode.Free{V: Document(m.Files[file].Contents, kind)}
}
