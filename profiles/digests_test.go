package profiles

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/kube"
)

// TestDigestList: a line that is written in another way would be a program without a digest.
func TestDigestList(t *testing.T) {
	line := regexp.MustCompile(`^([0-9a-f]{64}|[0-9a-f]{128})  https://[^ ]+\n$`)
	lines := slices.Collect(strings.Lines(digestsFile))
	for _, l := range lines {
		if !line.MatchString(l) {
			t.Errorf("the line %q is not as sha256sum or sha512sum writes it", l)
		}
	}
	if len(lines) < 30 || len(digestsByURL()) != len(lines) {
		t.Errorf("%d lines have %d addresses", len(lines), len(digestsByURL()))
	}
}

// TestReleasedDigests: a profile that lists its programs by version works as it did, and the shared list has the same digests.
func TestReleasedDigests(t *testing.T) {
	read := func(file string) *Profile {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var problems problem.List
		p := Read(data, file, &problems)
		if found := problems.Sorted(); len(found) > 0 {
			t.Fatalf("problems are %v", found)
		}
		return p
	}
	released, now := read("testdata/released-flatcar.yaml"), read("flatcar-containerd.yaml")
	if len(released.PinnedVersions()) != 4 {
		t.Errorf("the released profile has digests of %v", released.PinnedVersions())
	}
	for _, text := range released.PinnedVersions() {
		version, err := kube.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, architecture := range []string{"amd64", "arm64"} {
			want, _ := released.BinaryDownloads(version, architecture)
			got, complete := now.BinaryDownloads(version, architecture)
			if !complete || len(want) != 5 || !slices.Equal(got, want) {
				t.Errorf("%s for %s fetches\n%v\nwant\n%v", text, architecture, got, want)
			}
		}
		if !slices.Contains(now.PinnedVersions(), text) {
			t.Errorf("%s is not among %v", text, now.PinnedVersions())
		}
	}
	if _, complete := released.BinaryDownloads(kube.Version{Major: 1, Minor: 35, Patch: 1}, "amd64"); complete {
		t.Error("a profile has programs of a version that it does not list")
	}
}

// TestDigestOfProfile: a profile can leave out the digests that Muster supports, and its own one comes first.
func TestDigestOfProfile(t *testing.T) {
	const known = "https://dl.k8s.io/release/v1.36.4/bin/linux/amd64/kubeadm"
	own := strings.Repeat("a", 64)
	for more, want := range map[string]string{
		"programs: [{path: /a, sources: {amd64: {url: " + known +
			"}}}]": digestsByURL()[known],
		"programs: [{path: /a, sources: {amd64: {url: " + known + ", sha256: " + own + "}}}]": own,
		"binaries: {v1.36.4: [{path: /a, sources: {amd64: {url: " + known +
			"}}}]}": digestsByURL()[known],
		"programs: [{path: /a, sources: {amd64: {url: \"" + strings.Replace(known, "1.36.4", "{version}", 1) +
			"\"}}}]": digestsByURL()[known],
	} {
		var problems problem.List
		p := Read([]byte("extends: debian12-containerd\nname: mine\n"+more+"\n"), "mine.yaml", &problems)
		p.Check(&problems)
		programs, complete := p.BinaryDownloads(kube.Version{Major: 1, Minor: 36, Patch: 4}, "amd64")
		if found := problems.Sorted(); len(found) > 0 || !complete || !slices.Equal(programs, []BinaryDownload{{"/a", "", known, want}}) {
			t.Errorf("%s: it fetches %v; problems are %v", more, programs, found)
		}
	}
}

// TestOrInRelease: a program without a digest comes out of the archive of its release.
func TestOrInRelease(t *testing.T) {
	const program = "https://dl.k8s.io/release/v1.37.0/bin/linux/amd64/kubelet"
	const archive = "https://dl.k8s.io/v1.37.0/kubernetes-node-linux-amd64.tar.gz"
	unknown := strings.Replace(program, "v1.37.0", "v1.37.99", 1)
	for _, c := range []struct{ had, want BinaryDownload }{
		{BinaryDownload{"/a/kubelet", "", program, ""},
			BinaryDownload{"/a", "kubernetes/node/bin/kubelet", archive, digestsByURL()[archive]}},
		{BinaryDownload{"/a/other", "", program, ""}, BinaryDownload{"/a/other", "", program, ""}},
		{BinaryDownload{"/a", "", program, "given"}, BinaryDownload{"/a", "", program, "given"}},
		{BinaryDownload{"/a", "", unknown, ""}, BinaryDownload{"/a", "", unknown, ""}},
		{BinaryDownload{"/a", ExtractAll, "https://example.com/a.tgz", ""},
			BinaryDownload{"/a", ExtractAll, "https://example.com/a.tgz", ""}},
	} {
		if got := c.had.OrFromReleaseArchive(); got != c.want || digestsByURL()[archive] == "" {
			t.Errorf("%v is fetched as %v, want %v", c.had, got, c.want)
		}
	}
}

// TestWithoutDigests: of each minor version that a profile fits, the newest patch is looked at.
func TestWithoutDigests(t *testing.T) {
	known := digestsByURL()["https://dl.k8s.io/release/v1.36.4/bin/linux/arm64/kubelet"]
	got := ReportMissingDigests([]string{"k8s.io/kubernetes", "v1.33.99", "v1.35.98", "v1.35.99", "v1.36.4", "v1.99.1"})
	const later = ": make digests adds them, if a later release lists them already"
	want := []string{"fcos-containerd has no digests of v1.35.99" + later,
		"flatcar-containerd has no digests of v1.35.99" + later}
	if known == "" || !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestAddDigests: make digests adds what is new, keeps the rest, and refuses what changed.
func TestAddDigests(t *testing.T) {
	a, b := strings.Repeat("a", 64), strings.Repeat("b", 64)
	checksums := filepath.Join(t.TempDir(), "checksums.yml")
	list := filepath.Join(t.TempDir(), "digests.txt")
	add := func(had, section string) (string, error) {
		t.Helper()
		text := "---\n" + section + "_checksums:\n  ppc64le:\n    1.36.10: sha256:" + b + "\n  arm64:\n    1.36.10: sha256:" + a +
			"\nhelm_archive_checksums:\n  arm64:\n    4.0.0: sha256:" + b + "\n"
		if err := errors.Join(os.WriteFile(checksums, []byte(text), 0o644), os.WriteFile(list, []byte(had), 0o644)); err != nil {
			t.Fatal(err)
		}
		out, failed := exec.Command("../mk/digests.sh", list, checksums).CombinedOutput()
		now, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		return string(out) + string(now), failed
	}
	const release = "https://dl.k8s.io/release/v1.36."
	old := b + "  " + release + "9/bin/linux/arm64/kubeadm\n"
	added := a + "  " + release + "10/bin/linux/arm64/kubeadm\n"
	for _, had := range []string{old, old + added} {
		if got, err := add(had, "kubeadm"); err != nil || got != old+added {
			t.Errorf("the list is now\n%s\nwant\n%s (%v)", got, old+added, err)
		}
	}
	changed := strings.Replace(added, a, b, 1)
	if got, err := add(changed, "kubeadm"); err == nil || !strings.Contains(got, "other digests") || !strings.HasSuffix(got, "\n"+changed) {
		t.Errorf("a digest that changed is taken: %s", got)
	}
	if got, err := add(old, "docker"); err == nil || !strings.Contains(got, "no digests") {
		t.Errorf("a file without digests of programs is taken: %s", got)
	}
	long := strings.Repeat("c", 128)
	changelog := func(release string) string {
		const name = "kubernetes-node-linux-arm64.tar.gz"
		return "[" + name + "](https://dl.k8s.io/" + release + "/" + name + ") | `" + long + "`\n"
	}
	// The programs of v1.36.9 are listed, v1.35.20 is older than the list, and nobody runs a beta version for long.
	text := "# v1.36.11\n" + changelog("v1.36.11") + changelog("v1.36.9") + changelog("v1.35.20") + changelog("v1.37.0-beta.0") +
		"DEFAULT_CRICTL_VERSION='v1.36.0'\nDEFAULT_CRICTL_ARM64_SHA512='" + long + "'\n#"
	want := old + long + "  https://dl.k8s.io/v1.36.11/kubernetes-node-linux-arm64.tar.gz\n" +
		long + "  https://github.com/kubernetes-sigs/cri-tools/releases/download/v1.36.0/crictl-v1.36.0-linux-arm64.tar.gz\n"
	if got, err := add(old, text); err != nil || got != want {
		t.Errorf("from a changelog it is\n%s\nwant\n%s (%v)", got, want, err)
	}
	for section, url := range map[string]string{
		"crictl":              "kubernetes-sigs/cri-tools/releases/download/v1.36.10/crictl-v1.36.10-linux-arm64.tar.gz",
		"cni_binary":          "containernetworking/plugins/releases/download/v1.36.10/cni-plugins-linux-arm64-v1.36.10.tgz",
		"cri_dockerd_archive": "Mirantis/cri-dockerd/releases/download/v1.36.10/cri-dockerd-1.36.10.arm64.tgz",
	} {
		if got, err := add("", section); err != nil || got != a+"  https://github.com/"+url+"\n" {
			t.Errorf("%s: the list is now %s (%v)", section, got, err)
		}
	}
}
