package spec

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"muster/internal/kube"
)

// versionsWith returns the minor versions of Kubernetes that have a flag (PROGRAM/FLAG) or a key of a document
// (KIND.KEY).
func versionsWith(t *testing.T, spelling string) (minors []int) {
	t.Helper()
	for minor := kube.OldestMinor; minor <= kube.NewestMinor; minor++ {
		version, err := kube.Parse(fmt.Sprintf("v1.%d.0", minor))
		if err != nil {
			t.Fatal(err)
		}
		program, flag, isFlag := strings.Cut(spelling, "/")
		kind, inside, _ := strings.Cut(spelling, ".")
		if (isFlag && version.HasFlag(program, flag)) || (!isFlag && kube.FieldKind(version.Document(kind)+"."+inside) != "") {
			minors = append(minors, minor)
		}
	}
	return minors
}

// TestSettingsExist: each flag and key in a tag or table exists in some version of Kubernetes. A wrong one would
// refuse nothing.
func TestSettingsExist(t *testing.T) {
	for _, spelling := range slices.Sorted(maps.Keys(reserved())) {
		if strings.Contains(spelling, ":") {
			continue // the cases of rules.txt write each key of a container runtime
		}
		if len(versionsWith(t, spelling)) == 0 {
			t.Errorf("%s is reserved, and no version of Kubernetes has it", spelling)
		}
	}
	owned := 0
	for _, f := range settingFields() {
		for _, spelling := range f.owns {
			owned++
			if reserved()[spelling] != "" {
				t.Errorf("%s of %s is reserved as well: nobody could write it", spelling, f.path)
			}
			// Package plan writes the setting in this form for every version.
			if got, all := len(versionsWith(t, spelling)), kube.NewestMinor-kube.OldestMinor+1; got != all {
				t.Errorf("%s owns %s, which %d of %d versions have", f.path, spelling, got, all)
			}
		}
	}
	if owned == 0 {
		t.Error("no field owns anything: the tags are not read")
	}
}

// TestSettingFields: an advice names the field as seen from the place where the flag or patch is written.
func TestSettingFields(t *testing.T) {
	for spelling, want := range map[string]string{
		"kubelet/node-labels":        "use labels",
		"kubelet/fail-swap-on":       "use system.swap",
		"kube-apiserver/secure-port": "use apiServer.bindPort",
		"etcd/name":                  "use nodes[].name",
		"InitConfiguration.dryRun":   "use spec.kubernetes.dryRun",
		"JoinConfiguration.nodeRegistration.kubeletExtraArgs": "use kubernetes.kubelet.extraArgs, or labels",
		"ClusterConfiguration.scheduler.extraArgs":            "use kubernetes.scheduler.extraArgs",
	} {
		if got := reserved()[spelling]; got != want {
			t.Errorf("%s: %q, want %q", spelling, got, want)
		}
	}
}

// TestReleasedSpellings: a setting with a field of its own can still be written as a flag or in a patch, also while
// other machines have the field.
func TestReleasedSpellings(t *testing.T) {
	base := readBase(t)
	for name, changes := range map[string][]string{
		"flag":  {"version: v1.34.4", `version: v1.34.4, kubelet: {extraArgs: {max-pods: "50"}}`},
		"patch": {"version: v1.34.4", "version: v1.34.4, patches: {KubeletConfiguration: {maxPods: 50}}"},
		"flag and patch": {"version: v1.34.4", `version: v1.34.4, kubelet: {extraArgs: {max-pods: "50"}}, ` +
			`patches: {KubeletConfiguration: {maxPods: 50}}`},
		"patch that takes the key away": {"version: v1.34.4", "version: v1.34.4, kubelet: {maxPods: 50}, patches: " +
			"{KubeletConfiguration: {maxPods: null}}"},
		"field, and flag of other machines": {"# more", `controlPlane: {kubernetes: {kubelet: {maxPods: 20}}}`,
			"name: k8s-node1,", `name: k8s-node1, kubernetes: {kubelet: {extraArgs: {max-pods: "50"}}},`},
	} {
		for _, p := range check(strings.NewReplacer(changes...).Replace(base)) {
			t.Errorf("%s: %s", name, p)
		}
	}
}
