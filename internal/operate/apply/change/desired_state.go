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
	RecordFile        = "/var/lib/muster/record"
	initDoneFile      = "/var/lib/muster/init.done"
	addonsFailedFile  = "/var/lib/muster/addons.failed"
	firstBootDoneFile = "/var/lib/muster/done"
	kubeletFlagsFile  = "/var/lib/kubelet/kubeadm-flags.env"
	APIServerManifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	KubeletConfigFile = "/var/lib/kubelet/config.yaml"
	// TimeServersFile has the digest of the text that the image's own time service has got.
	TimeServersFile = "/var/lib/muster/time.servers"
)

// DesiredState is the plan of a node or a pool.
type DesiredState struct {
	Plan plan.Machine
	Conf NodeConf
	// Files has the planned files with those of units and the rendezvous, but without node.conf.
	Files map[string]node.File
	// Immutable is empty for workers.
	Immutable        plan.ImmutableConfig
	confText         []byte
	rendezvousBinary string
	hideValues       bool
	// entries lacks the registration, which depends on whether the machine has founded the cluster.
	entries Record
}

// NewDesiredState indexes a plan's files and variables for comparison.
func NewDesiredState(p plan.Machine, in plan.Input) (_ *DesiredState, err error) {
	w := &DesiredState{Plan: p, Files: map[string]node.File{}, entries: p.Facts(in.Cluster), hideValues: in.HideValues}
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
	if w.Conf, err = ParseNodeConf(string(w.confText)); err != nil {
		return nil, err
	}
	if err := w.addRendezvousBinary(in); err != nil {
		return nil, err
	}
	for file, f := range w.Files {
		w.entries[file] = fileRecordValue(f)
	}
	w.entries.addNodeConf(w.Conf)
	w.entries.addRendezvousPorts(w.Files[rendezvousConfigFile].Contents)
	return w, nil
}

// ConfText returns the planned node.conf.
func (w *DesiredState) ConfText() []byte { return w.confText }

// addRendezvousBinary makes the rendezvous a file, however the first boot gets it.
func (w *DesiredState) addRendezvousBinary(in plan.Input) error {
	w.rendezvousBinary = w.Conf.Text("RENDEZVOUS_PROGRAM")
	for _, p := range w.Plan.Config.Programs {
		w.rendezvousBinary = p.Path
	}
	if w.rendezvousBinary == "" {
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
	w.Files[w.rendezvousBinary] = node.File{Path: w.rendezvousBinary, Mode: 0o755, Contents: contents}
	return err
}

// InspectionVariables returns the variables of the call look, which say what it has to read for this plan: the digests of paths,
// the texts of others, the states of units, and the units of services.
func (w *DesiredState) InspectionVariables() map[string][]string {
	var unitNames []string
	texts := []string{RecordFile, initDoneFile, firstBootDoneFile, templates.SetUp, kubeletFlagsFile, KubeletConfigFile, plan.ConfFile,
		plan.InitFile, joinConfigFile,
		w.Plan.Runtime.Config, APIServerManifest, TimeServersFile, revokedFile, plan.SnippetsFile, crypttabFile, addonsFailedFile}
	paths := append(slices.Sorted(maps.Values(w.TimeServiceConfigs())), plan.ConfFile, templates.NodeNameDropIn, plan.SnippetsFile)
	if w.Immutable.ValuesFile != "" {
		texts = append(texts, w.Immutable.ValuesFile)
	}
	for _, e := range Effects {
		if e.featureFile != "" {
			paths = append(paths, e.featureFile)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(w.entries)) {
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
	return map[string][]string{"paths": paths, "texts": texts, "units": unitNames, "services": w.criticalServices()}
}

// TimeServiceConfigs returns the files of the time services that an image may have, by the planned files with their texts.
func (w *DesiredState) TimeServiceConfigs() map[string]string {
	configs := map[string]string{}
	for _, other := range w.Conf.List("TIME_OTHERS") {
		if words := strings.Fields(other); len(words) == 4 {
			configs[words[3]] = words[2]
		}
	}
	return configs
}

// ObservedState has the answers of the call look, by their names. The name of a file's text is its path.
type ObservedState map[string]string

// Trimmed returns an answer of one line.
func (s ObservedState) Trimmed(name string) string { return strings.TrimSpace(s[name]) }

// HasLine reports whether an answer has a line.
func (s ObservedState) HasLine(name, line string) bool {
	return strings.Contains("\n"+s[name], "\n"+line+"\n")
}

// RanKubeadmInit reports whether the machine has run kubeadm init.
func (s ObservedState) RanKubeadmInit() bool { return s[initDoneFile] != "" }

// ReportsAddonFailure reports whether gen status shows an add-on's failure as the machine's progress.
func (s ObservedState) ReportsAddonFailure() bool { return s[addonsFailedFile] != "" }

// IsSetUp reports whether the first boot has stopped changing the machine.
func (s ObservedState) IsSetUp() bool { return cmp.Or(s[templates.SetUp], s[firstBootDoneFile]) != "" }

// ReadFile returns the text of a file.
func (s ObservedState) ReadFile(file string) ([]byte, error) {
	text, exists := s[file]
	if !exists {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

// IsSameCluster reports whether a machine belongs to the cluster of this plan. A control plane shows that by its secrets, although
// people may have removed the rendezvous' files. A worker has shown it by being a Node of these control planes: its own
// files are those of its first boot, also after the cluster has got new secrets.
func (w *DesiredState) IsSameCluster(s ObservedState) bool {
	has, err := ParseNodeConf(s[plan.ConfFile])
	isNamed := err == nil && has.Text("CLUSTER") == w.Conf.Text("CLUSTER")
	if !w.Plan.Target.IsControlPlane() && isNamed {
		return true
	}
	if ca, exists := s[plan.CAFile]; exists {
		return ca == string(w.Files[plan.CAFile].Contents)
	}
	return isNamed && has.Text("NOT_BEFORE") == w.Conf.Text("NOT_BEFORE")
}

func (s ObservedState) registrationConfig() (file, kind string) {
	if s.RanKubeadmInit() {
		return plan.InitFile, "InitConfiguration"
	}
	return joinConfigFile, "JoinConfiguration"
}

// PlannedRegistration returns the planned form of the configuration with which the machine came into the cluster.
func (m *MachineDiff) PlannedRegistration() decode.Free {
	file, kind := m.Observed.registrationConfig()
	return decode.Free{V: FindYAMLDocument(m.Files[file].Contents, kind)}
}
