package apply

import (
	"fmt"
	"testing"

	"muster/internal/base/version"
	"muster/test/support/fake"
)

const keepsIPVS = "kubernetes: {proxy: {mode: ipvs}}"

func atVersion(name string) string { return "kubernetes: {version: " + name + "}" }

// Nothing that follows from the version alone is refused or left out, with any way to install Kubernetes.
func TestEachMinorVersion(t *testing.T) {
	all := []string{"v1.31.4", "v1.32.3", "v1.33.4", "v1.34.13", "v1.35.11", "v1.36.7", "v1.37.3"}
	for profile, versions := range map[string][]string{"debian12": all, "el9": all[2:5], "flatcar": all[3:], "fcos": all[5:]} {
		t.Run(profile, func(t *testing.T) {
			system := fmt.Sprintf("profile: %s-containerd\nnodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]", profile)
			c := start(t, system, keepsIPVS, atVersion(versions[0]))
			for _, next := range versions[1:] {
				says(t, c.to(Config{}, system, keepsIPVS, atVersion(next)), "kubelet "+next, "!not applied", succeeds)
			}
		})
	}
}

func TestNewDefaultOfTheProxyMode(t *testing.T) {
	c := start(t, newer)
	says(t, c.to(Config{}, atVersion("v1.35.12")), `refused: .*nftables .*1.35.*set proxy: \{mode: ipvs\} under kubernetes`)
	says(t, c.Events, "^$")
	says(t, c.to(Config{}, atVersion("v1.35.12"), keepsIPVS), "!kube-proxy", succeeds)
}

// kubeadm 1.31 answers "unknown flag: --config" to a single phase.
func TestSettingsWithTheOldestKubeadm(t *testing.T) {
	oldest := atVersion("v1.31.4")
	c := start(t, oldest)
	says(t, c.to(Config{}, oldest, newFlag, "kubernetes: {kubelet: {config: {containerLogMaxFiles: 7}}}"), succeeds)
	says(t, c.Events, "!node phase", "cp1 .*--skip-phases=preflight,kubeconfig,kubelet-config]",
		"w1 .*--skip-phases=preflight,control-plane,kubeconfig]")
}

func TestWorkerThatHasMissedAVersion(t *testing.T) {
	c := start(t, atVersion("v1.36.2"))
	w1 := c.Machines["w1"]
	w1.Node.Status.NodeInfo.KubeletVersion = "v1.34.3"
	w1.SetFlags(nil, "--pod-infra-container-image=pause", "--v=3")
	says(t, c.to(Config{}, atVersion("v1.36.2")), succeeds)
	says(t, w1.Files[fake.FlagsFile].Text, "!pod-infra", "--v=3")
}

func TestPatchOfKubeProxy(t *testing.T) {
	const patched = `kubernetes: {version: v1.37.3, patches: {InitConfiguration: {patches: {directory: /etc/patches}},
  JoinConfiguration: {patches: {directory: /etc/patches}}}}
files: [{path: /etc/patches/kubeproxydaemonset.yaml, contents: "spec: {minReadySeconds: %d}"}]`
	c := start(t, fmt.Sprintf(patched, 1))
	says(t, c.to(Config{}, fmt.Sprintf(patched, 2)), succeeds)
	says(t, c.Events, `cp2 .*control-plane confirm \[node\]`)
}

func TestGuardOlderGen(t *testing.T) {
	c := start(t)
	gen := func(name string, overwritten ...string) Config {
		config := overwrite(overwritten...)
		config.Release = version.Release{Version: name}
		return config
	}
	cp2 := c.Machines["cp2"]
	cp2.Answers["rendezvous"] = fmt.Sprintln("rendezvous", version.Release{Version: "v1.10.0", Commit: "abc", Date: "today"})
	says(t, c.to(gen("v1.9.0")), "nothing to change", succeeds)
	cp2.Put("/usr/local/bin/rendezvous", "newer")
	says(t, c.to(gen("v1.9.0")), "refused: .*gen v1.10.0, .*older gen v1.9.0.*-overwrite gen")
	says(t, c.Events, "^$")
	says(t, c.to(Config{Common: dryRun}), "warning: .*without a version.*v1.10.0", succeeds)

	oneWorker := gen("v1.11.0")
	oneWorker.Names = []string{"w1"}
	says(t, c.to(oneWorker, newSysctl), succeeds)
	says(t, c.to(gen("v1.10.0"), newSysctl), "refused: .*gen v1.11.0")
	says(t, c.to(gen("v1.10.0", "gen"), newSysctl), succeeds)
	says(t, c.to(gen("v1.10.0"), newSysctl, onlyAlice), succeeds)
}
