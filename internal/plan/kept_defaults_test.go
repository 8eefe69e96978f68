package plan

import (
	"fmt"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
)

func TestFlagsKeepDefaults(t *testing.T) {
	const plugins = "enable-admission-plugins"
	for _, c := range []struct{ block, written, flag, want string }{
		{"apiServer", plugins + ": AlwaysPullImages", plugins, "AlwaysPullImages,NodeRestriction"},
		{"apiServer", plugins + `: ""`, plugins, "NodeRestriction"},
		{"apiServer", plugins + `: "NodeRestriction,AlwaysPullImages"`, plugins, "NodeRestriction,AlwaysPullImages"},
		{"apiServer", plugins + ": AlwaysPullImages, disable-admission-plugins: NodeRestriction", plugins, "AlwaysPullImages"},
		{"apiServer", "disable-admission-plugins: NodeRestriction", plugins, ""},
		{"apiServer", `v: "2"`, plugins, "not written"},
		{"controllerManager", `controllers: "*,-ttl"`, "controllers", "*,-ttl,bootstrapsigner,tokencleaner"},
		{"controllerManager", `controllers: "*,-token-cleaner-controller"`, "controllers", "*,-token-cleaner-controller,bootstrapsigner"},
		{"etcd", "feature-gates: CompactHashCheck=true", "feature-gates", "CompactHashCheck=true,InitialCorruptCheck=true"},
		{"etcd", "feature-gates: InitialCorruptCheck=false", "feature-gates", "InitialCorruptCheck=false"},
		{"kubelet", `eviction-hard: "memory.available<1Gi,imagefs.available<0%"`, "eviction-hard",
			"memory.available<1Gi,imagefs.available<0%,imagefs.inodesFree<5%,nodefs.available<10%,nodefs.inodesFree<5%"},
		{"kubelet", `eviction-hard: ""`, "eviction-hard", ""},
	} {
		m := planeWithSettings(t, c.block+": {extraArgs: {"+c.written+"}}")
		if got := plannedFlag(t, m, c.block, c.flag); got != c.want {
			t.Errorf("with %s, %s is %q, want %q", c.written, c.flag, got, c.want)
		}
	}
}

func TestControllerManagerBurst(t *testing.T) {
	for settings, want := range map[string]string{
		`controllerManager: {extraArgs: {v: "2"}}`:               "200",
		`controllerManager: {extraArgs: {kube-api-burst: "30"}}`: "30",
		`controllerManager: {extraArgs: {kube-api-qps: "5"}}`:    "not written",
	} {
		if got := plannedFlag(t, planeWithSettings(t, settings), "controllerManager", "kube-api-burst"); got != want {
			t.Errorf("with %s, the burst is %q, want %q", settings, got, want)
		}
	}
}

func TestKubeletKeepsThresholds(t *testing.T) {
	const (
		images = "map[imagefs.available:15% imagefs.inodesFree:5% "
		patch  = "patches: {KubeletConfiguration: {evictionHard: {nodefs.available: 0%}}}"
		config = "kubelet: {config: {evictionHard: {memory.available: 1Gi}}}"
	)
	for _, c := range []struct{ settings, want string }{
		{"kubelet: {maxPods: 50}", "<nil>"},
		{config, images + "memory.available:1Gi nodefs.available:10% nodefs.inodesFree:5%]"},
		{patch, images + "memory.available:100Mi nodefs.available:0% nodefs.inodesFree:5%]"},
		{patch + ", " + config, images + "memory.available:1Gi nodefs.available:0% nodefs.inodesFree:5%]"},
		{patch + ", kubelet: {config: {memoryManagerPolicy: Static}}", images + "nodefs.available:0% nodefs.inodesFree:5%]"},
		{patch + ", kubelet: {config: {mergeDefaultEvictionSettings: false}}", "map[nodefs.available:0%]"},
	} {
		if got := plannedKubelet(t, planeWithSettings(t, c.settings), "evictionHard"); got != c.want {
			t.Errorf("with %s, evictionHard is %s, want %s", c.settings, got, c.want)
		}
	}
}

// planeWithSettings returns the plan of a control plane with some settings under kubernetes.
func planeWithSettings(t *testing.T, settings string) Machine {
	t.Helper()
	machines, problems := planned(t, small+"  kubernetes: {"+settings+"}\n")
	if len(problems) > 0 {
		t.Fatalf("%s: %v", settings, problems)
	}
	return machines[0]
}

// plannedFlag returns the value of a flag that kubeadm gives to the program of a block of the spec.
func plannedFlag(t *testing.T, m Machine, block, flag string) string {
	t.Helper()
	objects := objectsOf(t, m, InitFile)
	args := nestedList(objects["ClusterConfiguration"], block, "extraArgs")
	switch block {
	case "etcd":
		args = nestedList(objects["ClusterConfiguration"], "etcd", "local", "extraArgs")
	case "kubelet":
		args = nestedList(objects["InitConfiguration"], "nodeRegistration", "kubeletExtraArgs")
	}
	for _, arg := range args {
		if decode.Inside(arg, "name") == flag {
			return fmt.Sprint(decode.Inside(arg, "value"))
		}
	}
	return "not written"
}

// plannedKubelet returns a field of the cluster's KubeletConfiguration with the machine's patch.
func plannedKubelet(t *testing.T, m Machine, field string) string {
	t.Helper()
	var config any = objectsOf(t, m, InitFile)["KubeletConfiguration"]
	for _, f := range m.Config.Files {
		if f.Path == ownPatches+"/"+kubeletPatchFile {
			var patch object
			if err := yaml.Unmarshal(f.Contents, &patch); err != nil {
				t.Fatal(err)
			}
			config = decode.Patch(config, patch)
		}
	}
	return fmt.Sprint(decode.Inside(config, field))
}
