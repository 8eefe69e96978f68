//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// The script of gen image bakes a machine once. Then the mirror with all packages and images is switched off, and one control plane
// and two workers boot from that image with their usual user-data. Each has its own machine-id and SSH host keys.
func TestDebian12_BakedImage(t *testing.T) {
	c, stopMirror := clusterWithMirror(t)
	builder, identity := c.bake("builder", "k8s-master")
	c.useImage(builder, three...)
	stopMirror()
	c.boot(three...)
	c.ready(three...)
	c.works()

	owners := map[string]string{}
	for _, value := range identity {
		owners[value] = "the machine that was baked"
	}
	for _, m := range c.machines {
		for file, value := range m.identity(t) {
			if other, taken := owners[value]; taken {
				t.Errorf("%s has the %s of %s", m.name, file, other)
			}
			owners[value] = m.name
		}
		if missing := m.hasSaid("packages-apt: nothing to do"); missing != "" || m.hasSaid("FAILED") == "" {
			t.Errorf("%s has installed packages, or a step has failed; see %s", m.name, m.kept)
		}
	}
}

// identity returns the files that no two machines may share.
func (m *machine) identity(t testing.TB) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, file := range []string{"etc/machine-id", "etc/ssh/ssh_host_ed25519_key.pub", "etc/ssh/ssh_host_rsa_key.pub"} {
		words := strings.Fields(m.inside(t, "cat", "/"+file))
		if len(words) == 0 {
			t.Fatalf("%s has an empty %s", m.name, file)
		}
		all[file] = words[min(1, len(words)-1)] // a key without its type and comment
	}
	return all
}

// inside runs a command on a machine that is on, as a login would, and returns its output.
func (m *machine) inside(t testing.TB, command ...string) string {
	t.Helper()
	enter := exec.Command("nsenter", append([]string{"--all", "--root", "--wd", "--target", strconv.Itoa(m.journald(t))}, command...)...)
	enter.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root"}
	out, err := enter.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", m.name, strings.Join(command, " "), err, out)
	}
	return string(out)
}

// bake does what Packer does: it boots a blank machine, runs the script of gen image there, and switches it off. The machine
// borrows the address of a node. bake returns it with the identity that it had.
func (c *cluster) bake(name, node string) (*machine, map[string]string) {
	t := c.t
	t.Helper()
	seed := filepath.Join(c.dir, name+"-seed")
	t.Logf("%s", c.gen("image", "-out", seed))
	scripts, err := filepath.Glob(seed + "/*.sh")
	if err != nil || len(scripts) != 1 {
		t.Fatalf("gen image has written %v (%v)", scripts, err)
	}
	run(t, "cp", filepath.Join(c.dir, "out/nodes", node, "network-config"), seed)
	must(t, os.WriteFile(seed+"/meta-data", []byte("instance-id: builder\nlocal-hostname: builder\n"), 0o644))
	must(t, os.WriteFile(seed+"/user-data", []byte("#cloud-config\n{}\n"), 0o644))

	m := newMachine(t, c.system, name, seed, filepath.Join(c.dir, name), filepath.Join(c.kept, name))
	m.boot(t)
	c.wait(soon, "the blank machine has booted", func() string {
		if !m.has("var/lib/cloud/data/result.json") {
			return "cloud-init has not finished"
		}
		return ""
	})
	identity := m.identity(t)
	// Some machines are Debian, and only imitate the profile's system.
	script := "/var/lib/cloud/seed/nocloud/" + filepath.Base(scripts[0])
	t.Logf("%s", m.inside(t, "env", "MUSTER_ANY_SYSTEM=yes", "bash", script, "--erase-this-machine"))
	m.stop(t)

	must(t, syscall.Unmount(m.path(""), 0))
	return m, identity
}

// useImage makes the disk of a baked machine the image of these machines.
func (c *cluster) useImage(builder *machine, names ...string) {
	t := c.t
	t.Helper()
	c.system.layers = append([]string{filepath.Join(builder.disk, "upper")}, c.system.layers...)
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Join(c.dir, name), 0o755))
		for _, folder := range c.system.folders {
			run(t, "cp", "--archive", "--reflink=auto", filepath.Join(builder.disk, folder), filepath.Join(c.dir, name))
		}
	}
}
