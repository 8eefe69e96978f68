package released_test

import (
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"
)

var newRelease = flag.String("largest", "", "add the largest specs that this tree accepts to largest.txt, under this `commit`")

// limitSpec is a spec with one node or pool on EC2, which has a file of noise. Its text never changes, because the
// releases have measured it.
type limitSpec struct {
	profile, url, role string
	// size is that of the noise in bytes.
	size int
}

var urls = map[string]string{
	"none":   "{delivery: embed}",
	"folder": `{delivery: url, url: "https://files.example.com/muster/rendezvous-amd64"}`,
	"signed": `{delivery: url, url: "https://bucket.example.com/rendezvous-amd64?X-Amz-Signature=test"}`,
}

// busyPool has the settings for which gen adds values of its own, so its boot config grows most from release to release.
const busyPool = `  kubernetes:
    networking: {podSubnet: 10.128.0.0/9, serviceSubnet: 172.16.0.0/12}
    kubelet: {extraArgs: {cloud-provider: external}, config: {evictionHard: {memory.available: 500Mi}}}
  system: {modules: [nvme_tcp], firewall: ports, podMetadataAccess: blocked, ntp: {servers: [10.0.0.1]}}
  commands: {before: [echo]}
  pools:
    - {name: burst, role: worker, maxNodes: 1000%s}
`

// noise returns lines of base64 that compress no better than keys and certificates do.
func noise(size int) (lines []string) {
	random := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for line := range slices.Chunk(random, 48) {
		lines = append(lines, base64.StdEncoding.EncodeToString(line))
	}
	return lines
}

func (s limitSpec) refusals(t *testing.T) []string {
	t.Helper()
	own := map[string]string{
		s.role: `, platform: ec2, files: [{path: /opt/noise, contents: "` + strings.Join(noise(s.size), `\n`) + `\n"}]`,
	}
	text := fmt.Sprintf(`apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: %s
  rendezvous: %s
  users:
    - name: ops
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
  nodes:
    - {name: cp, role: control-plane, address: 10.0.1.10%s}
    - {name: w1, role: worker, address: 10.0.1.11%s}
`, s.profile, urls[s.url], own["control-plane"], own["worker"])
	if s.role == "pool" {
		text += fmt.Sprintf(busyPool, own["pool"])
	}
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return refusalsOf(t, file)
}

// largest returns the most noise with which this tree accepts the spec, or 0.
func (s limitSpec) largest(t *testing.T) int {
	return sort.Search(16<<10, func(size int) bool {
		s.size = size + 1
		return len(s.refusals(t)) > 0
	})
}

// addRelease appends this tree's rows to largest.txt.
func addRelease(t *testing.T, commit string) {
	table, err := os.ReadFile("largest.txt")
	must(t, err)
	for _, profile := range []string{"al2023-containerd", "centos7-docker", "debian12-containerd", "fcos-containerd",
		"flatcar-containerd", "ubuntu2404-containerd"} {
		for _, s := range []limitSpec{{url: "folder", role: "control-plane"}, {url: "signed", role: "control-plane"},
			{url: "folder", role: "worker"}, {url: "none", role: "worker"}, {url: "folder", role: "pool"}, {url: "none", role: "pool"}} {
			s.profile = profile
			if size := s.largest(t); size > 0 {
				table = fmt.Appendf(table, "%s %s %s %s %d\n", commit, s.profile, s.url, s.role, size)
			}
		}
	}
	must(t, os.WriteFile("largest.txt", table, 0o644))
}

func TestLargestSpecsStayAccepted(t *testing.T) {
	if *newRelease != "" {
		addRelease(t, *newRelease)
	}
	acceptsLargest(t, 0)
}

// acceptsLargest tries the specs of largest.txt, with their noise shortened by margin bytes.
func acceptsLargest(t *testing.T, margin int) {
	table, err := os.ReadFile("largest.txt")
	must(t, err)
	tried := map[limitSpec]int{} // the largest size of each kind of spec
	for _, line := range slices.Backward(slices.Collect(strings.Lines(string(table)))) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var release string
		var s limitSpec
		_, err := fmt.Sscan(line, &release, &s.profile, &s.url, &s.role, &s.size)
		must(t, err)
		kind := limitSpec{profile: s.profile, url: s.url, role: s.role}
		if size, is := tried[kind]; is && s.size <= size && testing.Short() {
			continue
		}
		tried[kind] = s.size
		s.size -= margin
		if refusals := s.refusals(t); len(refusals) > 0 {
			t.Errorf("%s accepted %v. Move fixed text from boot configs into a script:\n%s", release, s, strings.Join(refusals, "\n"))
		}
	}
	archives, err := filepath.Glob("*.tar.gz")
	must(t, err)
	for _, archive := range archives {
		if release := strings.TrimSuffix(archive, ".tar.gz"); !strings.Contains(string(table), "\n"+release+" ") {
			t.Errorf("largest.txt lacks %s", release)
		}
	}
}
