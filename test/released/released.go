// Package released has what each release wrote, as one archive COMMIT.tar.gz that nobody edits. All secrets in them were made only
// for tests. An archive has the folder COMMIT, with these parts. Some have a README that says how they were made.
//
//	specs/          the examples and golden specs of the release, with the files that they name; from 87d275a7 on with golden/
//	*.yaml          further specs that the release accepted
//	CASE/           cluster.yaml, cluster.secrets, and what the release wrote for them: out/, golden/, a backup, or
//	                monitor.secrets, a read-only credential
//	commands/NAME/  like CASE/, with exit-codes.txt: what the release then answered to each command, as "CODE ARGUMENTS"
//	up/ serve/      the state of gen up and of gen serve
//	apply/          the records that gen apply and the first boot left in a cluster
//	records/        the records of add-ons and of rotations, with the secrets before and after
//	control-plane/  files that the rendezvous keeps on a machine
//	terraform/      the main.tf of each example, as EXAMPLE.tf
//	disk/           disk images with a data partition: as gen serve installed it, and after an interrupted reinstall
//	volumes/        disk images with a volume of diskSelector, finished and interrupted
//	store/          the dqlite directory of a single control plane, and its records
//	installed/      a machine after install.sh, with its ledger, and a corrected spec
//	privacy/NAME/   like CASE/, from a git repository with private/, in which each text has the word "unpublished"
//	air-gapped/     like CASE/, with mirror/ as gen mirror filled it, and answers.txt: what its server answered
//	consent/NAME/   a spec whose check.accept has entries for breaking changes, and the baseline of these changes
//
// Seed ISOs and the boot configs of control planes are left out of out/, because they hold the rendezvous' binary.
package released

import (
	"bytes"
	"embed"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

//go:embed *.tar.gz
var archives embed.FS

// Unpack returns a temporary folder with a folder COMMIT for each release. The test may change it. The specs have
// had the upgrade steps of the release notes.
func Unpack(t testing.TB) string {
	t.Helper()
	names, err := fs.Glob(archives, "*.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	for _, name := range names {
		archive, err := archives.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		tar := exec.Command("tar", "-xzf", "-", "-C", folder)
		tar.Stdin = bytes.NewReader(archive)
		if out, err := tar.CombinedOutput(); err != nil {
			t.Fatalf("unpack %s: %v: %s", name, err, out)
		}
	}
	for _, e := range newErrors {
		e.accept(t, folder)
	}
	return folder
}

// newError is a mistake that releases accepted, and that needs an entry in check.accept now.
type newError struct {
	entry string
	// folders are patterns for the folders whose cluster.yaml may have the mistake.
	folders []string
	isIn    func(spec string) bool
}

var newErrors = []newError{{
	entry:   "spec.network.nameservers",
	folders: []string{"*/addons", "*/specs/test/golden/addons", "*/specs/test/golden/kubeadm-v1beta3"},
	isIn:    func(spec string) bool { return !strings.Contains(spec, "nameservers") },
}, {
	entry:   "spec.kubernetes.kubelet.extraArgs.image-gc-high-threshold",
	folders: []string{"*/debian12"},
	isIn:    func(spec string) bool { return strings.Contains(spec, `image-gc-high-threshold: "80"`) },
}}

func (e newError) accept(t testing.TB, top string) {
	t.Helper()
	for _, pattern := range e.folders {
		files, _ := filepath.Glob(filepath.Join(top, pattern, "cluster.yaml")) // the patterns are well formed
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !e.isIn(string(text)) {
				continue
			}
			if err := os.WriteFile(file, append(text, "  check: {accept: ["+e.entry+"]}\n"...), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}
