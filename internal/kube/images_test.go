//go:build consumers

package kube

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestImages compares the images with those that the real kubeadm lists. -update adds to images.txt what the releases of
// k8s.io/kubernetes in a folder changed.
func TestImages(t *testing.T) {
	if *update {
		writeImages(t)
		return
	}
	programs, err := filepath.Glob("../../build/tools/kubeadm-v*")
	if err != nil || len(programs) < 3 {
		t.Fatalf("there are %d kubeadms (%v): run make tools", len(programs), err)
	}
	for _, program := range programs {
		version, err := Parse(strings.TrimPrefix(filepath.Base(program), "kubeadm-"))
		if err != nil {
			t.Fatal(err)
		}
		configurations := []map[string]any{
			{},
			{"imageRepository": "mirror.example.com/k8s"},
			{"imageRepository": version.DefaultImageRepository()},
			{"dns": map[string]any{"imageRepository": "dns.example.com", "imageTag": "v1"},
				"etcd": map[string]any{"local": map[string]any{"imageRepository": "etcd.example.com", "imageTag": "2"}}},
			{"etcd": map[string]any{"external": map[string]any{"endpoints": []string{"https://192.0.2.1:2379"},
				"caFile": "/ca", "certFile": "/cert", "keyFile": "/key"}}},
		}
		if version.ProxyInConfig() {
			configurations = append(configurations, map[string]any{"proxy": map[string]any{"disabled": true}},
				map[string]any{"dns": map[string]any{"disabled": true}})
		}
		for _, configuration := range configurations {
			configuration["apiVersion"], configuration["kind"] = version.ConfigAPI(), "ClusterConfiguration"
			configuration["kubernetesVersion"] = version.String()
			images := version.ImagesFor(configuration)
			got := slices.Sorted(slices.Values(append(images.ControlPlane, images.Everywhere...)))
			if diff := cmp.Diff(listed(t, program, configuration), got); diff != "" {
				t.Errorf("%s and %v (-kubeadm +gen):\n%s", version, configuration, diff)
			}
		}
	}
}

// listed returns the images that kubeadm lists for a configuration, sorted.
func listed(t *testing.T, program string, configuration map[string]any) []string {
	t.Helper()
	text, err := json.Marshal(configuration) // which is YAML too
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "kubeadm.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(program, "config", "images", "list", "--config", file).Output()
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	images := strings.Fields(string(out))
	slices.Sort(images)
	return images
}

// writeImages adds a line for each release in a folder whose tags are not those that images.txt has for it.
func writeImages(t *testing.T) {
	folders, err := filepath.Glob(filepath.Join(*sources, "kubernetes@v1.*"))
	if err != nil || len(folders) == 0 {
		t.Fatalf("there is no kubernetes@v1.* in %q: %v", *sources, err)
	}
	all := slices.Clone(imageTagsTable())
	for _, folder := range folders {
		version, err := Parse(strings.TrimPrefix(filepath.Base(folder), "kubernetes@"))
		if err != nil {
			continue // one that is newer than this package, or no release
		}
		text, err := os.ReadFile(filepath.Join(folder, "cmd/kubeadm/app/constants/constants.go"))
		if err != nil {
			t.Fatal(err)
		}
		constant := func(name string) string {
			found := regexp.MustCompile(`(?m)^\s+` + name + `\s+= "(.+)"$`).FindSubmatch(text)
			if found == nil {
				t.Fatalf("%s has no constant %s", folder, name)
			}
			return string(found[1])
		}
		is, known := releaseImageTags{version, constant("DefaultEtcdVersion"), constant("CoreDNSVersion")}, version.lookupImageTags()
		if known.etcd != is.etcd || known.coreDNS != is.coreDNS {
			all = append(slices.DeleteFunc(all, func(other releaseImageTags) bool { return other.since == version }), is)
		}
	}
	slices.SortFunc(all, func(a, b releaseImageTags) int { return a.since.Compare(b.since) })
	var out strings.Builder
	for _, t := range all {
		fmt.Fprintln(&out, t.since, t.etcd, t.coreDNS)
	}
	if err := os.WriteFile("images.txt", []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
