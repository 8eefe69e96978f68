package consumer

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Release is a Debian whose programs are newer than those of Debian 12. Its root is build/chroot-RELEASE.
type Release string

const (
	Debian13 Release = "debian13"
	// Unstable changes daily, so only `make test-unstable` builds its root and uses it.
	Unstable Release = "unstable"
)

var (
	//go:embed status.py
	statusScript string
	//go:embed networkmanager.sh
	networkManagerScript string
)

// Boot is the first boot of one machine with cloud-init.
type Boot struct {
	// Seed has user-data, meta-data and maybe network-config.
	Seed map[string][]byte
	// Renderer is what cloud-init writes the network for, by cloud-init's own name.
	Renderer string
	// Keep are the absolute paths of files that Booted has to have.
	Keep []string
}

// Booted is what a Boot left.
type Booted struct {
	// Complaints is empty if `cloud-init status` says "done" and netplan has no warning. Otherwise it has a line for
	// the status, and for each error, recoverable error, deprecation and warning.
	Complaints string
	// Keyfiles are the connections that cloud-init wrote for NetworkManager, by their file's name.
	Keyfiles map[string]string
	// Kept are the files of Boot.Keep that exist, by their path without the first slash.
	Kept map[string]string
}

// CloudInitStatus runs the four stages of cloud-init for each machine, and then `cloud-init status`. The stages check
// user-data and network-config against their schemas, write the network's files, and apply user-data as CloudInitApply
// does. Python starts once for all machines. Unlike the other functions it does not fail the test for a complaint, so
// that the caller can name the machine.
func (r Release) CloudInitStatus(tb testing.TB, boots ...Boot) []Booted {
	tb.Helper()
	box := sandbox{Release: r, Files: map[string][]byte{"status.py": []byte(statusScript)}}
	for i, boot := range boots {
		box.Files[fmt.Sprintf("machines/%d/renderer", i)] = []byte(boot.Renderer)
		box.Files[fmt.Sprintf("machines/%d/keep", i)] = []byte(strings.Join(boot.Keep, "\n"))
		for name, content := range boot.Seed {
			box.Files[fmt.Sprintf("machines/%d/seed/%s", i, name)] = content
		}
	}
	res, folder := box.run(tb, "/usr/bin/python3", shared+"/status.py")
	if res.err != nil {
		res.fail(tb, "cloud-init of "+string(r))
	}
	var all []Booted
	for i := range boots {
		machine := filepath.Join(folder, "machines", strconv.Itoa(i))
		complaints, err := os.ReadFile(filepath.Join(machine, "complaints"))
		mustDo(tb, err)
		keyfiles, kept := readTree(tb, filepath.Join(machine, "files")), readTree(tb, filepath.Join(machine, "kept"))
		all = append(all, Booted{string(complaints), keyfiles, kept})
	}
	return all
}

// NetworkManager starts NetworkManager with files of conf.d, whose names end with .conf, and lets it load the others as
// keyfiles, one after the other. It activates none.
func (r Release) NetworkManager(tb testing.TB, files map[string][]byte) {
	tb.Helper()
	r.read(tb, "NetworkManager", files, networkManagerScript, nil)
}

// Keepalived runs keepalived's own test on each configuration. others are the files that they name, by their paths. The
// machine's NIC is eth0.
func (r Release) Keepalived(tb testing.TB, configs, others map[string][]byte) {
	tb.Helper()
	r.read(tb, "keepalived", configs, "ip link add eth0 type veth\n"+eachFile(`keepalived --config-test --use-file "$PWD/$file"`), others)
}

// Nft loads each file into the kernel of a machine without rules. It does so twice, as a restart of its unit does.
func (r Release) Nft(tb testing.TB, files map[string][]byte) {
	tb.Helper()
	r.read(tb, "nft", files, eachFile(`unshare --net sh -c 'nft -f "$0" && nft -f "$0"' "./$file"`), nil)
}

// SudoRs checks each file of sudoers.d with the visudo of sudo-rs.
func (r Release) SudoRs(tb testing.TB, files map[string][]byte) {
	tb.Helper()
	r.read(tb, "sudo-rs", files, eachFile(`install -m 440 "$file" /tmp/rules && visudo-rs --check --file /tmp/rules >/dev/null`), nil)
}

// eachFile returns a script that runs a command for each $file. It prints the command's output after the file's name.
func eachFile(command string) string {
	return `for file; do { { ` + command + `; } 2>&1 || echo "exit code $?"; } | while read -r line; do echo "$file: $line"; done; done`
}

// read runs a script with the files as its arguments, on a machine that has the others too. Any output fails the test.
func (r Release) read(tb testing.TB, program string, files map[string][]byte, script string, others map[string][]byte) {
	tb.Helper()
	if len(files) == 0 {
		tb.Fatalf("there are no files for %s", program)
	}
	box := sandbox{Release: r, Root: tempDir(tb, ""), Files: map[string][]byte{}}
	mustDo(tb, os.Chmod(box.Root, 0o755))
	for path, content := range others {
		writeFile(tb, filepath.Join(box.Root, path), content, 0o644)
	}
	argv := []string{"bash", "-euc", "cd " + shared + "/files\n" + script, program}
	for name, content := range files {
		box.Files["files/"+name] = content
		argv = append(argv, name)
	}
	if res, _ := box.run(tb, argv...); res.err != nil || res.stdout+res.stderr != "" {
		res.fail(tb, program+" of "+string(r))
	}
}
