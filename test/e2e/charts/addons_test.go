//go:build e2e

package charts

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

var tools = flag.String("tools", "", "the folder that test/tools/charts.sh has filled")

// withEachHelm runs a script, which prints only what is wrong.
func withEachHelm(t *testing.T, command ...string) {
	root, err := filepath.Abs("../../..")
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	for _, helm := range []string{"helm3", "helm4"} {
		t.Run(helm, func(t *testing.T) {
			folder := t.TempDir()
			script := exec.Command(command[0], command[1:]...)
			script.Env = []string{"ROOT=" + root, "HOME=" + folder, "TOOLS=" + *tools, "HELM=" + helm, "PATH=" + os.Getenv("PATH"),
				"TEST_BINARY=" + self}
			if out, err := script.CombinedOutput(); err != nil || len(out) > 0 {
				log, _ := os.ReadFile(folder + "/log") // the script may not have got so far
				t.Errorf("%v\n%s\nThe log:\n%s", err, out, log)
			}
		})
	}
}

// gen pins and checks charts in real registries and repositories, and a control plane's script pulls them.
func TestSources(t *testing.T) {
	withEachHelm(t, "unshare", "--net", "--pid", "--fork", "--kill-child", "bash", "sources.sh")
}

// Helm sees the same values in a file as in what gen makes of it.
func TestValuesAsHelm(t *testing.T) { withEachHelm(t, "bash", "values.sh") }

// A control plane lists the images of the CNI plugin's pods on the host network, and no other text of the chart or its values.
func TestImages(t *testing.T) {
	withEachHelm(t, "env", "PATH="+*programs+":"+os.Getenv("PATH"), "bash", "images.sh")
}

// The step of gen apply leaves the CRDs that a new cluster gets, and deletes none.
func TestUpgrades(t *testing.T) {
	withEachHelm(t, "../../../templates/testdata/kubectl/server.sh", *programs, "upgrades.sh")
}

// Charts upgrade after other writers have changed their objects, and keep newer CRDs and replica counts.
func TestOtherWriters(t *testing.T) {
	withEachHelm(t, "../../../templates/testdata/kubectl/server.sh", *programs, "writers.sh")
}

// No upgrade deletes a claim or a Namespace, also of a release that an earlier version of Muster has installed.
func TestData(t *testing.T) {
	withEachHelm(t, "../../../templates/testdata/kubectl/server.sh", *programs, "data.sh")
}

// gen finds drift in objects that a server-side apply refuses, overwrites them, and takes a release back from GitOps.
func TestDrift(t *testing.T) {
	withEachHelm(t, "../../../templates/testdata/kubectl/server.sh", *programs, "drift.sh")
}
