package kube

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, text := range []string{"v1.15.0", "v1.17.4", "v1.34.11", "v1.37.99", "v1.38.0", "v1.38.0-rc.1"} {
		if v, err := Parse(text); err != nil || v.String() != text {
			t.Errorf("Parse(%q) = %v, %v", text, v, err)
		}
	}
	for text, want := range map[string]string{
		"": "vMAJOR.MINOR.PATCH", "1.17.4": "vMAJOR.MINOR.PATCH", "v1.17": "vMAJOR.MINOR.PATCH", "v1.34.4-rc.1": "vMAJOR.MINOR.PATCH",
		"v1.34.4\n": "vMAJOR.MINOR.PATCH", "v1.034.4": "vMAJOR.MINOR.PATCH", "v1.14.9": "v1.15 to v1.38",
		"v1.45.0": "v1.15 to v1.38", "v2.0.0": "v1.15 to v1.38", "v2.30.0": "v1.15 to v1.38", "v1.9999.0": "vMAJOR.MINOR.PATCH",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) says %v, want %q in it", text, err, want)
		}
	}
}

// TestNewVersion: each question about a version that is not known yet has the answer for the newest known one.
func TestNewVersion(t *testing.T) {
	later, _ := Parse("v1.39.0-rc.1")
	newest := Version{Major: 1, Minor: NewestMinor}
	if later.Known() || !newest.Known() || later.Fits(15, NewestMinor) || !later.Between(15, NewestMinor) {
		t.Errorf("%s is known: %t, and %s: %t", later, later.Known(), newest, newest.Known())
	}
	release := Version{Major: 1, Minor: 39}
	if release.Compare(later) <= 0 || later.Compare(release) >= 0 || later.Compare(newest) <= 0 || later.Compare(later) != 0 {
		t.Errorf("%s is not between %s and %s", later, newest, release)
	}
	for question, answers := range map[string][2]any{
		"API": {later.ConfigAPI(), newest.ConfigAPI()}, "pause": {later.PauseImage("r"), newest.PauseImage("r")},
		"gates": {later.FeatureGates(), newest.FeatureGates()}, "plugins": {later.AdmissionPlugins(), newest.AdmissionPlugins()},
		"controllers": {later.Controllers(), newest.Controllers()}, "kinds": {later.Kinds(), newest.Kinds()},
		"flags":  {later.Flags("kubelet"), newest.Flags("kubelet")},
		"limits": {len(later.Limits("KubeletConfiguration")), len(newest.Limits("KubeletConfiguration"))},
	} {
		if !reflect.DeepEqual(answers[0], answers[1]) {
			t.Errorf("%s: %v, want %v", question, answers[0], answers[1])
		}
	}
}

// TestSpelled: what a text without v means, and nothing else.
func TestSpelled(t *testing.T) {
	for text, want := range map[string]string{
		"1.33.2": "v1.33.2", "V1.34.4": "v1.34.4", "v1.34.4": "v1.34.4", "1.23": "v1.23.17",
		"v1.23": "v1.23.17", "1.99": "1.99", "1.99.0": "1.99.0", "x1.33.2": "x1.33.2", "": "",
	} {
		if got := Spelled(text); got != want {
			t.Errorf("Spelled(%q) = %q, want %q", text, got, want)
		}
	}
}

// TestAnswers is the matrix of the versions at which an answer changes.
func TestAnswers(t *testing.T) {
	for _, row := range []struct {
		version, api, socket, pause     string
		lists, shim, serverSide, noPods bool
	}{
		{"v1.15.0", "v1beta2", "/run/a.sock", "3.1", false, true, false, true},
		{"v1.17.4", "v1beta2", "/run/a.sock", "3.1", false, true, false, true},
		{"v1.21.0", "v1beta2", "/run/a.sock", "3.4.1", false, true, false, true},
		{"v1.22.17", "v1beta3", "/run/a.sock", "3.5", false, true, true, true},
		{"v1.23.0", "v1beta3", "/run/a.sock", "3.6", false, true, true, false},
		{"v1.24.0", "v1beta3", "unix:///run/a.sock", "3.7", false, false, true, false},
		{"v1.30.0", "v1beta3", "unix:///run/a.sock", "3.9", false, false, true, false},
		{"v1.31.0", "v1beta4", "unix:///run/a.sock", "3.10", true, false, true, false},
		{"v1.37.2", "v1beta4", "unix:///run/a.sock", "3.10.2", true, false, true, false},
		{"v1.38.0", "v1beta4", "unix:///run/a.sock", "3.10.2", true, false, true, false},
	} {
		v, err := Parse(row.version)
		if err != nil {
			t.Fatal(err)
		}
		for what, pair := range map[string][2]any{
			"ConfigAPI": {v.ConfigAPI(), "kubeadm.k8s.io/" + row.api}, "CRISocket": {v.CRISocket("/run/a.sock"), row.socket},
			"pause":        {v.PauseImage("r"), "r/pause:" + row.pause},
			"ArgsAreLists": {v.ArgsAreLists(), row.lists}, "HasDockershim": {v.HasDockershim(), row.shim},
			"AppliesServerSide": {v.AppliesServerSide(), row.serverSide}, "JoinRefusesStaticPods": {v.JoinRefusesStaticPods(), row.noPods},
		} {
			if pair[0] != pair[1] {
				t.Errorf("%s: %s is %v, want %v", v, what, pair[0], pair[1])
			}
		}
	}
}

// TestDefaultImageRepository has both sides of each release at which the registry changed.
func TestDefaultImageRepository(t *testing.T) {
	const old, moved = "k8s.gcr.io", "registry.k8s.io"
	for version, want := range map[string]string{
		"v1.17.4": old, "v1.21.14": old, "v1.22.16": old, "v1.22.17": moved, "v1.23.0": old, "v1.23.14": old, "v1.23.15": moved,
		"v1.23.17": moved,
		"v1.24.8":  old, "v1.24.9": moved, "v1.24.17": moved, "v1.25.0": moved, "v1.34.4": moved,
	} {
		v, err := Parse(version)
		if err != nil {
			t.Fatal(err)
		}
		if got := v.DefaultImageRepository(); got != want {
			t.Errorf("%s takes images from %s, want %s", v, got, want)
		}
	}
}

// TestPauseImage has the pause image of each minor version.
func TestPauseImage(t *testing.T) {
	tags := strings.Fields("3.1 3.1 3.1 3.2 3.2 3.2 3.4.1 3.5 3.6 3.7 3.8 3.9 3.9 3.9 3.9 3.9 3.10 3.10 3.10 3.10.1 3.10.1 " +
		"3.10.2 3.10.2 3.10.2")
	if len(tags) != NewestMinor-OldestMinor+1 {
		t.Fatalf("there are %d minor versions and %d pause images", NewestMinor-OldestMinor+1, len(tags))
	}
	for i, tag := range tags {
		v := Version{Major: 1, Minor: OldestMinor + i}
		if got := v.PauseImage("r"); got != "r/pause:"+tag {
			t.Errorf("%s: the pause image is %s, want %s", v, got, tag)
		}
	}
}

// TestFlagRemovedIn has the last version with a flag of each program and the first without it.
func TestFlagRemovedIn(t *testing.T) {
	for _, row := range []struct {
		program, flag string
		minor         int
	}{
		{"kubelet", "network-plugin", 24}, {"kubelet", "container-runtime", 27}, {"kubelet", "pod-infra-container-image", 35},
		{"kubelet", "logtostderr", 26},
		{"kube-apiserver", "insecure-port", 24}, {"kube-apiserver", "cloud-provider", 33}, {"kube-apiserver", "log-dir", 26},
		{"kube-controller-manager", "pod-eviction-timeout", 27}, {"kube-controller-manager", "stderrthreshold", 26},
		{"kube-scheduler", "address", 24}, {"kube-scheduler", "policy-config-file", 23}, {"kube-scheduler", "skip-headers", 26},
		{"etcd", "log-output", 22}, {"etcd", "enable-v2", 34}, {"etcd", "experimental-corrupt-check-time", 37},
	} {
		if _, _, gone := (Version{Major: 1, Minor: row.minor - 1}).FlagRemovedIn(row.program, row.flag); gone {
			t.Errorf("%s of 1.%d has no --%s", row.program, row.minor-1, row.flag)
		}
		if in, _, gone := (Version{Major: 1, Minor: NewestMinor}).FlagRemovedIn(row.program, row.flag); !gone ||
			in != fmt.Sprintf("1.%d", row.minor) {
			t.Errorf("--%s of %s: removed %v in %s, want 1.%d", row.flag, row.program, gone, in, row.minor)
		}
	}
	for _, kept := range []struct{ program, flag string }{{"kubelet", "max-pods"}, {"kubelet", "port"},
		{"kubelet", "cloud-provider"}, {"kube-controller-manager", "cloud-config"}, {"etcd", "port"}} {
		if in, _, gone := (Version{Major: 1, Minor: NewestMinor}).FlagRemovedIn(kept.program, kept.flag); gone {
			t.Errorf("--%s of %s is removed in %s", kept.flag, kept.program, in)
		}
	}
}

// twice are the names that stand more than once in a list.
func twice(all []string) (names []string) {
	all = slices.Sorted(slices.Values(all))
	for i := range all[1:] {
		if all[i] == all[i+1] {
			names = append(names, all[i])
		}
	}
	return names
}

// TestFlags: each removed flag is one of the program's up to the version that lacks it.
func TestFlags(t *testing.T) {
	for program, removed := range removedFlags() {
		for flag, old := range removed {
			before, since := Version{Major: 1, Minor: old.minor - 1}, Version{Major: 1, Minor: old.minor}
			if !before.HasFlag(program, flag) || since.HasFlag(program, flag) || slices.Contains(since.Flags(program), flag) {
				t.Errorf("--%s of %s did not go in 1.%d", flag, program, old.minor)
			}
		}
	}
	var all []string
	for line := range strings.Lines(flagsText + removedText) {
		all = append(all, strings.Join(strings.Fields(line)[:2], " "))
	}
	if twice := twice(all); len(twice) > 0 {
		t.Errorf("flags stand twice in flags.txt and removed-flags.txt: %q", twice)
	}
	for minor, has := range map[int]bool{flagsMinor: false, flagsMinor + 1: true} {
		if (Version{Major: 1, Minor: minor}).HasFlag("kubelet", "to-come") != has {
			t.Errorf("whether 1.%d has an unknown flag is not %v", minor, has)
		}
	}
}

// TestFlagNow: what took the place of a flag is none that was removed itself.
func TestFlagNow(t *testing.T) {
	newest := Version{Major: 1, Minor: NewestMinor}
	named := 0
	for program, removed := range removedFlags() {
		for flag, old := range removed {
			now, _, _ := strings.Cut(old.now, ":")
			if in, _, gone := newest.FlagRemovedIn(program, now); gone || (now != "" && !newest.HasFlag(program, now)) {
				t.Errorf("%s took the place of %s, and %s does not have it (%s)", now, flag, program, in)
			}
			if now != "" {
				named++
			}
		}
	}
	if named < 10 {
		t.Errorf("only %d flags have a new name", named)
	}
}

// TestNodeMaskFlag has the last version with the older flag and the first with the newer.
func TestNodeMaskFlag(t *testing.T) {
	for minor, want := range map[int]string{15: "node-cidr-mask-size", 22: "node-cidr-mask-size", 23: "node-cidr-mask-size-ipv4",
		NewestMinor: "node-cidr-mask-size-ipv4"} {
		if got := (Version{Major: 1, Minor: minor}).NodeMaskFlag(); got != want {
			t.Errorf("1.%d goes by %s, want %s", minor, got, want)
		}
	}
}

// TestDocument: each version has the documents of its own configuration API.
func TestDocument(t *testing.T) {
	for _, row := range []struct {
		minor             int
		kind, path, field string
		known             bool
	}{
		{17, "InitConfiguration", "v1beta2/InitConfiguration", "", true},
		{30, "ClusterConfiguration", "v1beta3/ClusterConfiguration", "", true},
		{34, "InitConfiguration", "v1beta4/InitConfiguration", "mapping", true},
		{fieldsMinor + 1, "KubeletConfiguration", "KubeletConfiguration", "", false},
	} {
		v := Version{Major: 1, Minor: row.minor}
		path := v.Document(row.kind)
		if path != row.path || FieldKind(path+".timeouts") != row.field || v.KnowsFields() != row.known {
			t.Errorf("%s: %s is %s with timeouts %q, all keys known: %v", v, row.kind, path, FieldKind(path+".timeouts"), v.KnowsFields())
		}
	}
	if names := FieldNames("KubeletConfiguration.authentication"); !slices.Equal(names, []string{"anonymous", "webhook", "x509"}) {
		t.Errorf("authentication has the keys %q", names)
	}
}

// TestAnonymousConditions has the last version without and the first with them.
func TestAnonymousConditions(t *testing.T) {
	for minor, want := range map[int]bool{15: false, 31: false, 32: true, NewestMinor: true} {
		if got := (Version{Major: 1, Minor: minor}).AnonymousConditions(); got != want {
			t.Errorf("1.%d has conditions of anonymous requests: %v, want %v", minor, got, want)
		}
	}
}

func TestMinorOf(t *testing.T) {
	for text, want := range map[string]int{"1.17": 17, "1.36": 36, "1.14": 0, "x": 0, "v1.17": 0} {
		if got := MinorOf(text); got != want {
			t.Errorf("MinorOf(%q) = %d, want %d", text, got, want)
		}
	}
}

// TestBetween: both ends are in the range.
func TestBetween(t *testing.T) {
	for text, want := range map[string]bool{"v1.23.17": false, "v1.24.0": true, "v1.30.1": true, "v1.35.9": true, "v1.36.0": false} {
		v, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := v.Between(24, 35); got != want {
			t.Errorf("%s is between 1.24 and 1.35: %v, want %v", v, got, want)
		}
	}
}
