package kube

import (
	_ "embed" // of gates.txt and the tables that have its form
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// gatesText has a line for each feature gate of Kubernetes' programs, apart from those of etcd and kubeadm: its name, and MINOR:STATE
// for each minor version that changed it. A state is on or off (what the gate is unless it is set), with ! where a program refuses
// the other value, and >A,B where it also refuses the gate without A and B; gone is a gate that the version no longer has. The file
// is made of Kubernetes' own sources by go test -tags consumers ./internal/kube -run TestGates -update -args -sources FOLDER.
//
//go:embed gates.txt
var gatesText string

// pluginsText has the admission plugins of kube-apiserver in the same form, all as on; it is made with gatesText.
//
//go:embed plugins.txt
var pluginsText string

// apisText has the versions of APIs that kube-apiserver knows, served or not: GROUP/VERSION, and v1 for the core.
//
//go:embed apis.txt
var apisText string

// controllersText has the names of kube-controller-manager's controllers, with the older ones that it still takes.
//
//go:embed controllers.txt
var controllersText string

// kindsText has the objects that people can make, as GROUP/VERSION/KIND. Those that are off need the flag runtime-config.
//
//go:embed kinds.txt
var kindsText string

// Gate is a feature gate in one version.
type Gate struct {
	// On is whether the gate is on unless it is set. Locked is whether it cannot be set to anything else.
	On, Locked bool
	// Needs are the gates that have to be on as well.
	Needs []string
}

// gateChange is what a gate is from a minor version on.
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
			state, needs, _ := strings.Cut(state, ">") // needs is empty for a gate that once had some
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

// resolveGateState is what the last change up to a version says; known is false where the version has none.
func (v Version) resolveGateState(changes []gateChange) (gate Gate, known bool) {
	for _, change := range changes {
		if v.atLeast(change.minor) {
			gate, known = change.Gate, !change.gone
		}
	}
	return gate, known
}

// Gate tells what a feature gate is in the version; known is false where its programs do not have it.
func (v Version) Gate(name string) (gate Gate, known bool) {
	return v.resolveGateState(gateHistory()[name])
}

// Gates are the names of the version's feature gates, sorted.
func (v Version) Gates() []string { return v.knownNames(gateHistory()) }

// AdmissionPlugins are the names of those that the version's kube-apiserver knows, sorted.
func (v Version) AdmissionPlugins() []string { return v.knownNames(admissionPluginHistory()) }

// APIs are the versions of APIs that the version's kube-apiserver knows, sorted, as its runtime-config names them.
func (v Version) APIs() []string { return v.knownNames(apiHistory()) }

// Controllers are the names that the version's kube-controller-manager takes for its controllers, sorted.
func (v Version) Controllers() []string { return v.knownNames(controllerHistory()) }

// Kinds are the objects that the version's kube-apiserver knows, as GROUP/VERSION/KIND, sorted.
func (v Version) Kinds() []string { return v.knownNames(kindHistory()) }

// ServesKind reports whether kube-apiserver has a kind of objects, and whether it has it without the flag runtime-config.
func (v Version) ServesKind(api, kind string) (known, always bool) {
	served, known := v.resolveGateState(kindHistory()[api+"/"+kind])
	return known, served.On
}

// IsBuiltinAPIGroup reports whether an API, such as apps/v1, is in a group that Kubernetes itself has or had. Other groups come
// with definitions of their own.
func IsBuiltinAPIGroup(api string) bool {
	group, _, grouped := strings.Cut(api, "/")
	if !grouped {
		return true // the core has no group
	}
	for name := range kindHistory() {
		if strings.HasPrefix(name, group+"/") {
			return true
		}
	}
	return false
}

// APIsServingKind are the APIs in which the version's kube-apiserver always has a kind, sorted.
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

// HasGateInAnyVersion reports whether a feature gate is one of any version.
func HasGateInAnyVersion(name string) bool { return len(gateHistory()[name]) > 0 }
