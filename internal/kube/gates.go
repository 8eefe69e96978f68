package kube

import (
	_ "embed" // of gates.txt and the tables that have its form
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// gatesText has one line per Kubernetes feature gate, excluding the gates of etcd and kubeadm. A line has the gate's
// name, and MINOR:STATE for each minor version that changed the gate. STATE is the default, "on" or "off", or "gone"
// once the gate is removed. The suffix ! marks a locked gate, and >A,B marks a gate that depends on the gates A and B.
// The file is generated from the Kubernetes sources:
//
//	go test -tags consumers ./internal/kube -run TestGates -update -args -sources DIR
//
//go:embed gates.txt
var gatesText string

// pluginsText lists the admission plugins of kube-apiserver in the format of gatesText, all with the state "on". Both
// files are generated together.
//
//go:embed plugins.txt
var pluginsText string

// apisText lists the API versions that kube-apiserver knows, whether served or not, as GROUP/VERSION. The core API is
// v1.
//
//go:embed apis.txt
var apisText string

// controllersText lists the controllers of kube-controller-manager, including the older names that it still accepts.
//
//go:embed controllers.txt
var controllersText string

// kindsText lists the kinds of objects that users can create, as GROUP/VERSION/KIND. Kinds with the state "off" must
// be enabled with --runtime-config.
//
//go:embed kinds.txt
var kindsText string

// Gate is the state of a feature gate in one Kubernetes version.
type Gate struct {
	// On is true if the gate is enabled by default. Locked is true if the default cannot be changed.
	On, Locked bool
	// Needs lists the gates that this gate depends on.
	Needs []string
}

// gateChange is the state of a feature gate from a given minor version on.
type gateChange struct {
	minor int
	gone  bool
	Gate
}

var (
	gateHistory            = sync.OnceValue(func() map[string][]gateChange { return parseGateChanges(gatesText) })
	admissionPluginHistory = sync.OnceValue(func() map[string][]gateChange { return parseGateChanges(pluginsText) })
	apiHistory             = sync.OnceValue(func() map[string][]gateChange { return parseGateChanges(apisText) })
	controllerHistory      = sync.OnceValue(func() map[string][]gateChange { return parseGateChanges(controllersText) })
	kindHistory            = sync.OnceValue(func() map[string][]gateChange { return parseGateChanges(kindsText) })
)

func parseGateChanges(text string) map[string][]gateChange {
	all := map[string][]gateChange{}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		for _, word := range words[1:] {
			minor, state, _ := strings.Cut(word, ":")
			state, needs, _ := strings.Cut(state, ">") // needs is empty for a gate that no longer has dependencies.
			change := gateChange{gone: state == "gone", Gate: Gate{On: strings.HasPrefix(state, "on"),
				Locked: strings.HasSuffix(state, "!")}}
			change.minor, _ = strconv.Atoi(minor)
			if needs != "" {
				change.Needs = strings.Split(needs, ",")
			}
			all[words[0]] = append(all[words[0]], change)
		}
	}
	return all
}

// resolveGateState returns the state of a gate in this version, given the gate's history. known is false if the gate
// does not exist in this version.
func (v Version) resolveGateState(changes []gateChange) (gate Gate, known bool) {
	for _, change := range changes {
		if v.atLeast(change.minor) {
			gate, known = change.Gate, !change.gone
		}
	}
	return gate, known
}

// Gate returns the state of a feature gate in this version. known is false if the gate does not exist in this version.
func (v Version) Gate(name string) (gate Gate, known bool) {
	return v.resolveGateState(gateHistory()[name])
}

// Gates returns the sorted names of this version's feature gates.
func (v Version) Gates() []string { return v.knownNames(gateHistory()) }

// AdmissionPlugins returns the sorted names of the admission plugins in this version of kube-apiserver.
func (v Version) AdmissionPlugins() []string { return v.knownNames(admissionPluginHistory()) }

// APIs returns the sorted API versions that this version of kube-apiserver knows, as spelled in --runtime-config.
func (v Version) APIs() []string { return v.knownNames(apiHistory()) }

// Controllers returns the sorted controller names that this version of kube-controller-manager accepts.
func (v Version) Controllers() []string { return v.knownNames(controllerHistory()) }

// Kinds returns the sorted kinds that this version of kube-apiserver knows, as GROUP/VERSION/KIND.
func (v Version) Kinds() []string { return v.knownNames(kindHistory()) }

// ServesKind reports whether kube-apiserver knows a kind, and whether it serves the kind without --runtime-config.
func (v Version) ServesKind(api, kind string) (known, always bool) {
	served, known := v.resolveGateState(kindHistory()[api+"/"+kind])
	return known, served.On
}

// IsBuiltinAPIGroup reports whether an API version, such as apps/v1, is in a current or former built-in group of
// Kubernetes. Other groups are defined by CRDs.
func IsBuiltinAPIGroup(api string) bool {
	group, _, grouped := strings.Cut(api, "/")
	if !grouped {
		return true // the core API has no group name
	}
	for name := range kindHistory() {
		if strings.HasPrefix(name, group+"/") {
			return true
		}
	}
	return false
}

// APIsServingKind returns the sorted API versions in which kube-apiserver serves a kind by default.
func (v Version) APIsServingKind(kind string) (all []string) {
	for _, name := range v.Kinds() {
		if served, _ := v.resolveGateState(kindHistory()[name]); served.On && path.Base(name) == kind {
			all = append(all, path.Dir(name))
		}
	}
	return all
}

func (v Version) knownNames(all map[string][]gateChange) (names []string) {
	for name, changes := range all {
		if _, known := v.resolveGateState(changes); known {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// HasGateInAnyVersion reports whether a feature gate exists in any known Kubernetes version.
func HasGateInAnyVersion(name string) bool { return len(gateHistory()[name]) > 0 }
