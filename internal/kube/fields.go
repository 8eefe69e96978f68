package kube

import (
	_ "embed" // of fields.txt
	"slices"
	"strconv"
	"strings"
	"sync"
)

// fieldsText has a line for each key of the documents that kubeadm and kube-apiserver read, with the kind of its value: text,
// boolean, integer, number, duration, any, list (of what stands at []), map (of any keys, to what stands at .*) and mapping (of the
// keys that follow). A number is the first minor version that has the key, if older ones that are supported lack it. The file is made
// of Kubernetes' own types by go test -tags consumers ./internal/kube -run TestFields -update.
//
//go:embed fields.txt
var fieldsText string

// fieldsMinor is the newest minor version whose types fields.txt is made of.
const fieldsMinor = 35

var fields = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(fieldsText) {
		words := strings.Fields(line)
		all[words[0]] = words[1]
	}
	return all
})

// laterFields has the first minor version of keys that some versions lack.
var laterFields = sync.OnceValue(func() map[string]int {
	all := map[string]int{}
	for line := range strings.Lines(fieldsText) {
		if words := strings.Fields(line); len(words) > 2 {
			all[words[0]], _ = strconv.Atoi(words[2])
		}
	}
	return all
})

// Document is the path of a document that kubeadm reads, by its kind, from which FieldKind and FieldNames go on.
func (v Version) Document(kind string) string {
	if api := strings.TrimPrefix(v.ConfigAPI(), "kubeadm.k8s.io/"); fields()[api+"/"+kind] != "" {
		return api + "/" + kind
	}
	return kind
}

// FieldKind is the kind of the value at a path, as in fieldsText; empty where no document has the path.
func FieldKind(path string) string { return fields()[path] }

// HasField reports whether a document has the path in this version.
func (v Version) HasField(path string) bool {
	return fields()[path] != "" && (v.Minor == 0 || laterFields()[path] <= v.Minor) // 0 is a version that is not known
}

// FieldNames are the keys of the mapping at a path, sorted.
func FieldNames(path string) []string {
	var names []string
	for below := range fields() {
		if name, inside := strings.CutPrefix(below, path+"."); inside && !strings.ContainsAny(name, ".[") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// KnowsFields reports whether a key that the documents lack is none of the version either; a later one may have brought it.
func (v Version) KnowsFields() bool { return v.Minor <= fieldsMinor }
