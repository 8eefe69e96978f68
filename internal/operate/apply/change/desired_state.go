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

// Paths of the files on a machine that Compare reads.
const (
	RecordFile        = "/var/lib/muster/record"
	initDoneFile      = "/var/lib/muster/init.done"
	addonsFailedFile  = "/var/lib/muster/addons.failed"
	firstBootDoneFile = "/var/lib/muster/done"
	kubeletFlagsFile  = "/var/lib/kubelet/kubeadm-flags.env"
	APIServerManifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	KubeletConfigFile = "/var/lib/kubelet/config.yaml"
	// TimeServersFile has the digest of the configuration that Muster has last copied to the OS image's time service.
	TimeServersFile = "/var/lib/muster/time.servers"
)

// DesiredState is the plan of a node or a pool, indexed for comparison with a machine.
type DesiredState struct {
	Plan plan.Machine
	Conf NodeConf
	// Files has the planned files by path. It includes unit files and the rendezvous binary, but not node.conf.
	Files map[string]node.File
	// Immutable has the settings that a running cluster cannot change. It is empty for workers.
	Immutable        plan.ImmutableConfig
	confText         []byte
	rendezvousBinary string
	hideValues       bool
	// entries is the desired record without kubeadm's node registration, which depends on whether the machine is the
	// founder.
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

// ConfText returns the contents of the planned node.conf.
func (w *DesiredState) ConfText() []byte { return w.confText }

// addRendezvousBinary adds the rendezvous binary to Files, regardless of how the first boot obtains the binary.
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

// InspectionVariables returns the inputs of the shell function look, which reads a machine's state. They list the
// files to hash (paths), the files to return (texts), the units whose state is needed (units), and the services whose
// unit files are needed (services).
func (w *DesiredState) InspectionVariables() map[string][]string {
	var unitNames []string
	texts := []string{RecordFile, initDoneFile, firstBootDoneFile, templates.SetUp, kubeletFlagsFile, KubeletConfigFile, plan.ConfFile,
		plan.InitFile, joinConfigFile,
		w.Plan.Runtime.Config, APIServerManifest, TimeServersFile, revokedFile, plan.SnippetsFile, crypttabFile, addonsFailedFile,
		plan.NftablesFile, InstallLedgerFile}
	paths := append(slices.Sorted(maps.Values(w.TimeServiceConfigs())), plan.ConfFile, templates.NodeNameDropIn, plan.SnippetsFile)
	paths = append(paths, plan.FirewallFiles()...)
	texts = append(texts, w.renewedCertificates()...)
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

// TimeServiceConfigs covers the time services that an OS image may have. It maps each planned file to the service's
// configuration file, to which the machine copies it.
func (w *DesiredState) TimeServiceConfigs() map[string]string {
	configs := map[string]string{}
	for _, other := range w.Conf.List("TIME_OTHERS") {
		if words := strings.Fields(other); len(words) == 4 {
			configs[words[3]] = words[2]
		}
	}
	return configs
}

// ObservedState is a machine's state as the shell function look reports it, keyed by the name of each output. The
// contents of a file are keyed by the file's path.
type ObservedState map[string]string

// TrimmedValue returns a one-line output without the surrounding whitespace.
func (s ObservedState) TrimmedValue(name string) string { return strings.TrimSpace(s[name]) }

// HasLine reports whether the named output contains exactly this line.
func (s ObservedState) HasLine(name, line string) bool {
	return strings.Contains("\n"+s[name], "\n"+line+"\n")
}

// RanKubeadmInit reports whether the machine has founded the cluster with kubeadm init.
func (s ObservedState) RanKubeadmInit() bool { return s[initDoneFile] != "" }

// ReportsAddonFailure reports whether the machine's progress in gen status shows an add-on failure.
func (s ObservedState) ReportsAddonFailure() bool { return s[addonsFailedFile] != "" }

// IsSetUp reports whether the first boot has finished changing the machine.
func (s ObservedState) IsSetUp() bool { return cmp.Or(s[templates.SetUp], s[firstBootDoneFile]) != "" }

// ReadFile returns the observed contents of a file, or fs.ErrNotExist.
func (s ObservedState) ReadFile(file string) ([]byte, error) {
	text, exists := s[file]
	if !exists {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

// IsSameCluster reports whether a machine belongs to the cluster of this desired state. A control plane is identified
// by its rendezvous CA, or by node.conf if users have removed the rendezvous' files. For a worker, the cluster's name
// is enough, because it is a Node of these control planes. A worker's files date from its first boot, even after a
// rotation of the secrets.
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

// PlannedRegistration returns the planned InitConfiguration if the machine is the founder, and otherwise the planned
// JoinConfiguration.
func (m *MachineDiff) PlannedRegistration() decode.Free {
	file, kind := m.Observed.registrationConfig()
	return decode.Free{V: FindYAMLDocument(m.Files[file].Contents, kind)}
}
