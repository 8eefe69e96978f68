package spec

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/kube"
)

// TestTablesOfRules holds the small tables of this package against those of package kube, which are made from Kubernetes' sources. An entry
// with a name that Kubernetes does not have would refuse what works, or nothing.
func TestTablesOfRules(t *testing.T) {
	fields, err := os.ReadFile("../kube/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for end, examples := range requiredConfigKeys {
		for _, example := range examples {
			key, _, _ := strings.Cut(example, ":")
			if !regexp.MustCompile(`(?m)^\S*` + regexp.QuoteMeta(end+"."+key) + ` `).Match(fields) {
				t.Errorf("neededKeys: no document has %s.%s", end, key)
			}
		}
	}
	for flag, kind := range configKindByFlag {
		if kube.FlagPathUse(flag) != kube.ReadsFile || (kube.FieldKind(kind) == "" && kind != "Config") { // Config is a kubeconfig
			t.Errorf("configurationKinds: no program reads a %s by the flag %s", kind, flag)
		}
	}
	newest := kube.NewestPatch(kube.NewestMinor)
	for plugin, kinds := range configKindsByAdmissionPlugin {
		unknown := func(kind string) bool { return kube.FieldKind(kind) == "" }
		if !slices.Contains(newest.AdmissionPlugins(), plugin) || slices.ContainsFunc(kinds, unknown) {
			t.Errorf("pluginKinds: no plugin %s reads %q", plugin, kinds)
		}
	}
	for spelling, file := range flagCertificates {
		if program, flag, _ := strings.Cut(spelling, "/"); !newest.HasFlag(program, flag) || !slices.Contains(kubeadmPKIFiles, file) {
			t.Errorf("flagCertificates: %s does not name kubeadm's %s", spelling, file)
		}
	}
	for _, names := range neededControllers {
		if !slices.Contains(newest.Controllers(), names[0]) || !slices.Contains(newest.Controllers(), names[1]) {
			t.Errorf("neededControllers: there is no controller %q", names)
		}
	}
	keys := slices.Clone(kubeletFiles)
	for _, kind := range kubeletAmounts {
		keys = append(keys, kind.settings...)
	}
	for _, key := range keys {
		if kube.FieldKind("KubeletConfiguration."+key) == "" {
			t.Errorf("the kubelet has no setting %s", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(movedFields)) {
		if kube.FieldKind(key) != "" {
			t.Errorf("movedFields: %s is still there", key)
		}
	}
}
