package generate

import (
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	documents "muster/internal/render/ignition"
)

// TestKernelArguments: Ignition gives the arguments to the boot loader of a machine with a disk. In a machine that boots from the
// network into memory it would fail, so such a machine has them in its PXE script.
func TestKernelArguments(t *testing.T) {
	var problems problem.List
	result, err := FromFile("../../test/golden/kernel-arguments/cluster.yaml", ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	files := map[string][]byte{}
	for _, f := range result.Tree {
		files[f.Path] = f.Bytes()
	}
	want := []string{"console=ttyS0", "quiet"}
	for path, wanted := range map[string][]string{"nodes/core/config.ign": want,
		"nodes/memory/config.ign": want, "pxe/nodes/memory/config.ign": nil} {
		read, err := documents.Read(files[path])
		if err != nil || !slices.Equal(read.KernelArguments, wanted) {
			t.Errorf("%s gives the kernel %q, %v, want %q", path, read.KernelArguments, err, wanted)
		}
	}
	if script := string(files["pxe/mac/52-54-00-12-34-56.ipxe"]); !strings.Contains(script, " "+strings.Join(want, " ")+" ||") {
		t.Errorf("the PXE script lacks the arguments:\n%s", script)
	}
}
