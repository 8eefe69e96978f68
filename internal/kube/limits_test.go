//go:build consumers

package kube

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestDocumentVersions compares the versions in limits.txt of documents that kube-apiserver and kube-scheduler read with the
// sources that the tests' kubeadms are built from.
func TestDocumentVersions(t *testing.T) {
	modules, _ := filepath.Glob("../../test/tools/kubeadm-v*")
	checked := 0
	for _, module := range modules {
		version, err := Parse(strings.TrimPrefix(filepath.Base(module), "kubeadm-"))
		if err != nil {
			t.Fatal(err)
		}
		found := map[string][]string{}
		server, _ := moduleFolderIfAny(module, "k8s.io/apiserver")
		registers, _ := filepath.Glob(filepath.Join(server, "pkg/apis/a*/v*/register.go"))
		for _, register := range registers {
			for _, kind := range regexp.MustCompile(`&(\w+Configuration|Policy){}`).FindAllStringSubmatch(readSource(t, register), -1) {
				found[kind[1]] = append(found[kind[1]], filepath.Base(filepath.Dir(register)))
			}
		}
		kubernetes := moduleFolder(t, module, "k8s.io/kubernetes")
		scheme := readSource(t, kubernetes, "pkg/scheduler/apis/config/scheme/scheme.go")
		for _, api := range regexp.MustCompile(`config(v\d\w+|v1)\.AddToScheme`).FindAllStringSubmatch(scheme, -1) {
			if api[1] != "v1" || version.atLeast(25) { // before, v1 has only the policy
				found["KubeSchedulerConfiguration"] = append(found["KubeSchedulerConfiguration"], api[1])
			}
		}
		for kind, want := range found {
			var known []string
			for _, limit := range version.Limits(kind) {
				if limit.Key != kind+".apiVersion" {
					continue
				}
				for _, api := range limit.Words {
					known = append(known, api[strings.Index(api, "/")+1:])
				}
			}
			slices.Sort(known)
			slices.Sort(want)
			want = slices.Compact(want)
			if len(known) > 0 {
				checked++
				if !slices.Equal(known, want) {
					t.Errorf("%s of %s has the versions %s, and %s in limits.txt", kind, version, want, known)
				}
			}
		}
	}
	if checked < 8 {
		t.Errorf("only %d documents were compared", checked)
	}
}
