//go:build consumers

package render_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// TestConsumersAccept gives the documents to the real readers.
func TestConsumersAccept(t *testing.T) {
	for name, cfg := range map[string]node.Config{"full": sample(), "small": small()} {
		doc := mustEncode(t, render.CloudInit, render.Butane{}, cfg)
		consumer.CloudInitSchema(t, data(t, doc, render.UserData))
		seed := consumer.NoCloud(t, writeSeed(t, doc))
		if seed.MetaData["instance-id"] != cfg.InstanceID || (seed.NetworkConfig != nil) != (cfg.Network != nil) {
			t.Errorf("%s: cloud-init reads meta-data %v and network-config %v", name, seed.MetaData, seed.NetworkConfig)
		}
		if hostname, named := seed.MetaData["local-hostname"]; named != (cfg.Hostname != "") || (named && hostname != cfg.Hostname) {
			t.Errorf("%s: cloud-init reads local-hostname %v", name, hostname)
		}
		for _, k := range kinds {
			if k.format == render.Ignition {
				consumer.IgnitionValidate(t, data(t, mustEncode(t, k.format, k.butane, cfg), render.IgnitionConfig))
			}
		}
	}
}

// writeSeed writes a document as the folder that the NoCloud data source reads.
func writeSeed(t *testing.T, doc render.Document) string {
	t.Helper()
	folder := t.TempDir()
	for _, f := range doc.Files {
		if err := os.WriteFile(filepath.Join(folder, f.Name), f.Data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// TestBothFormatsWriteTheSameDisk runs cloud-init and Ignition for two machines and compares everything that they
// wrote with the configuration, and so with each other.
func TestBothFormatsWriteTheSameDisk(t *testing.T) {
	cfg := sample()
	want := map[string]string{}
	for _, f := range cfg.Files {
		owner, group := f.Owner, f.Group
		if owner == "" {
			owner = "root"
		}
		if group == "" {
			group = "root"
		}
		want[f.Path] = describe(f.Mode, owner, group, string(f.Contents))
	}
	want["/etc/hostname"] = describe(0o644, "root", "root", cfg.Hostname+"\n")
	for _, u := range cfg.Units {
		if u.Contents != "" {
			want["/etc/systemd/system/"+u.Name] = describe(0o644, "root", "root", u.Contents)
		}
		for _, d := range u.DropIns {
			want["/etc/systemd/system/"+u.Name+".d/"+d.Name] = describe(0o644, "root", "root", d.Contents)
		}
	}
	for _, u := range cfg.Users {
		want["user "+u.Name] = fmt.Sprintf("shell %s, groups %v, hash %s, keys %v", shell(u.Shell), u.Groups, u.PasswordHash,
			u.SSHAuthorizedKeys)
	}
	for name, state := range map[string]string{"muster.target": "enabled", "mine.service": "enabled",
		`mnt-disk\x2d1.mount`: "enabled", "fstrim.timer": "disabled", "e2scrub_all.timer": "masked"} {
		want["unit "+name] = state
	}

	cloud := t.TempDir()
	consumer.CloudInitApply(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData), cloud)
	inRoot(t, cloud, "sh", "/var/lib/cloud/instance/scripts/runcmd")
	if diff := cmp.Diff(want, disk(t, cloud, cfg)); diff != "" {
		t.Errorf("cloud-init: %s", diff)
	}
	ign := t.TempDir()
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), ign)
	inRoot(t, ign, "systemctl", "preset-all", "--preset-mode=full") // as systemd does at the first boot
	if diff := cmp.Diff(want, disk(t, ign, cfg)); diff != "" {
		t.Errorf("ignition: %s", diff)
	}
	// A second try, as after a cut, gives the same.
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), ign)
	if diff := cmp.Diff(want, disk(t, ign, cfg)); diff != "" {
		t.Errorf("ignition, again: %s", diff)
	}
}

// TestIgnitionSurvivesPowerCut: everything that Ignition wrote is on the disk before systemd loads the first unit.
func TestIgnitionSurvivesPowerCut(t *testing.T) {
	cfg, device := small(), consumer.NewDisk(t)
	cfg.Files = []node.File{{Path: "/etc/muster/credential", Mode: 0o600, Contents: []byte("secret\n")}}
	check(t, consumer.IgnitionOnDisk(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), device))
	want := map[string]string{"etc/muster/credential": "secret\n", "etc/systemd/system/muster.target": startUnit,
		"etc/systemd/system-preset/20-ignition.preset": "enable muster.target\n"}
	if left := contentsOf(t, device.Cut(t).Folder, want); cmp.Equal(want, left) {
		t.Fatal("a cut right after Ignition loses nothing: the test shows nothing")
	}
	startGenerators(t, device.Folder)
	if diff := cmp.Diff(want, contentsOf(t, device.Cut(t).Folder, want)); diff != "" {
		t.Errorf("a cut after systemd's generators loses what Ignition wrote: %s", diff)
	}
}

// TestIgnitionRunsAgainAfterPowerCut: until the flag of the first boot is gone, Ignition runs again, on files that the cut
// emptied. Its own report is one of them.
func TestIgnitionRunsAgainAfterPowerCut(t *testing.T) {
	cfg := small()
	cfg.Files = []node.File{{Path: "/etc/muster/credential", Mode: 0o600, Contents: []byte("secret\n")}}
	want := map[string]string{"etc/muster/credential": "secret\n", "etc/systemd/system/muster.target": startUnit,
		"etc/systemd/system-preset/20-ignition.preset": "enable muster.target\n"}
	emptied := map[string]string{"etc/.ignition-result.json": ""}
	for name := range want {
		emptied[name] = ""
	}
	for _, k := range kinds {
		if k.format != render.Ignition {
			continue
		}
		document := data(t, mustEncode(t, k.format, k.butane, cfg), render.IgnitionConfig)
		var left consumer.Disk
		for tries := 1; ; tries++ {
			first := consumer.NewDisk(t)
			check(t, consumer.IgnitionOnDisk(t, document, first))
			syncOther(t, first.Folder)
			left = first.Cut(t)
			diff := cmp.Diff(emptied, contentsOf(t, left.Folder, emptied))
			if diff == "" {
				break
			}
			if tries == 10 { // a busy kernel may write the files by itself
				t.Fatalf("%s: the cut does not empty what Ignition wrote: the test shows nothing: %s", k.name, diff)
			}
		}
		check(t, consumer.IgnitionOnDisk(t, document, left))
		if diff := cmp.Diff(want, contentsOf(t, left.Folder, want)); diff != "" {
			t.Errorf("%s: the second run leaves other files: %s", k.name, diff)
		}
	}
}

// syncOther syncs a file that has nothing to do with the others. The names of the others are then on the disk too, and their
// contents are not.
func syncOther(t *testing.T, root string) {
	t.Helper()
	file, err := os.Create(filepath.Join(root, "other"))
	check(t, err)
	check(t, errors.Join(file.Sync(), file.Close()))
}

// startGenerators does the first thing that systemd does at a machine's first start. It syncs only the disk in root,
// because the test's own machine may have much to write.
func startGenerators(t *testing.T, root string) {
	t.Helper()
	programs := t.TempDir()
	write(t, programs, "sync", "#!/bin/sh\nexec /usr/bin/sync -f "+root+"\n")
	check(t, os.Chmod(filepath.Join(programs, "sync"), 0o755))
	generators, err := filepath.Glob(filepath.Join(root, "etc/systemd/system-generators/*"))
	check(t, err)
	for _, file := range generators {
		generator := exec.Command(file, t.TempDir(), t.TempDir(), t.TempDir())
		generator.Env = []string{"PATH=" + programs + ":/usr/bin:/bin", "SYSTEMD_FIRST_BOOT=1"}
		if out, err := generator.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", file, err, out)
		}
	}
}

// contentsOf reads the named files below root; one that is missing is left out.
func contentsOf(t *testing.T, root string, names map[string]string) map[string]string {
	t.Helper()
	contents := map[string]string{}
	for name := range names {
		text, err := os.ReadFile(filepath.Join(root, name))
		if os.IsNotExist(err) {
			continue
		}
		check(t, err)
		contents[name] = string(text)
	}
	return contents
}

// TestCloudInitMakesGroups: a user may be in a group that the image lacks, and a file may belong to it. The spec's
// rules rely on that.
func TestCloudInitMakesGroups(t *testing.T) {
	cfg, root := small(), t.TempDir()
	cfg.Users = []node.User{{Name: "first"}, {Name: "second", Groups: []string{"admins", "first"}}}
	cfg.Files = []node.File{{Path: "/etc/example", Mode: 0o640, Owner: "second", Group: "admins"}}
	consumer.CloudInitApply(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData), root)
	inRoot(t, root, "sh", "/var/lib/cloud/instance/scripts/runcmd")
	made := accountsOf(t, root)
	if got, want := made.file(t, root+"/etc/example"), describe(0o640, "second", "admins", ""); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := made.user(t, root, cfg.Users[1]), "shell default, groups [admins first], hash , keys []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestUserWithNameOfGroup: useradd makes a user although the image has a group of that name, and the users after that
// one. The user is not in that group.
func TestUserWithNameOfGroup(t *testing.T) {
	cfg := small()
	cfg.Users = []node.User{{Name: "staff", NoOwnGroup: true, SSHAuthorizedKeys: []string{sshKey}}, {Name: "second"}}
	cloud, ign := t.TempDir(), t.TempDir()
	consumer.CloudInitApply(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData), cloud)
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), ign)
	for _, root := range []string{cloud, ign} {
		if got, want := inRoot(t, root, "sh", "-c", "id -Gn staff; id -Gn second"), "users\nsecond\n"; got != want {
			t.Errorf("the groups are %q, want %q", got, want)
		}
		if got := accountsOf(t, root).user(t, root, cfg.Users[0]); !strings.Contains(got, sshKey) {
			t.Errorf("the user has no key: %s", got)
		}
	}
}

func shell(of string) string {
	if of == "" {
		return "default"
	}
	return of
}

func describe(mode fs.FileMode, owner, group, contents string) string {
	return fmt.Sprintf("%04o %s:%s %q", mode, owner, group, contents)
}

// disk describes the parts of a machine that the configuration sets: files of its folders, users, and states of
// units. It leaves out files that only one format writes: those of the network, the presets and cloud-init.
func disk(t *testing.T, root string, cfg node.Config) map[string]string {
	t.Helper()
	got := map[string]string{}
	accounts := accountsOf(t, root)
	for _, folder := range []string{"etc/sysctl.d", "etc/muster", "usr/local", "var/lib/mine", "etc/systemd/system"} {
		err := filepath.WalkDir(filepath.Join(root, folder), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			got["/"+strings.TrimPrefix(path, root+"/")] = accounts.file(t, path)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"/etc/empty", "/etc/hostname"} {
		got[path] = accounts.file(t, root+path)
	}
	for _, u := range cfg.Users {
		got["user "+u.Name] = accounts.user(t, root, u)
	}
	for _, u := range cfg.Units {
		if u.Enabled != nil || u.Mask || u.Name == cfg.Start {
			// systemctl is-enabled fails for every answer but enabled.
			got["unit "+u.Name] = strings.TrimSpace(inRoot(t, root, "sh", "-c", `systemctl is-enabled "$0" || :`, u.Name))
		}
	}
	return got
}

// accounts are the names of users and groups by number, and the lines of the account files by name.
type accounts struct {
	users, groups         map[string]string
	passwd, shadow, group map[string][]string
}

func accountsOf(t *testing.T, root string) accounts {
	t.Helper()
	read := func(name string) map[string][]string {
		lines, err := os.ReadFile(filepath.Join(root, "etc", name))
		if err != nil {
			t.Fatal(err)
		}
		byName := map[string][]string{}
		for line := range strings.Lines(string(lines)) {
			fields := strings.Split(strings.TrimSpace(line), ":")
			byName[fields[0]] = fields
		}
		return byName
	}
	a := accounts{users: map[string]string{}, groups: map[string]string{}, passwd: read("passwd"), shadow: read("shadow"),
		group: read("group")}
	for name, fields := range a.passwd {
		a.users[fields[2]] = name
	}
	for name, fields := range a.group {
		a.groups[fields[2]] = name
	}
	return a
}

func (a accounts) file(t *testing.T, path string) string {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	contents, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	owner := info.Sys().(*syscall.Stat_t)
	return describe(info.Mode().Perm(), a.users[fmt.Sprint(owner.Uid)], a.groups[fmt.Sprint(owner.Gid)], string(contents))
}

// user describes a user in the way of the test's expectation. A locked password is * or !.
func (a accounts) user(t *testing.T, root string, u node.User) string {
	t.Helper()
	if a.passwd[u.Name] == nil {
		return "is not there"
	}
	var groups []string
	for name, fields := range a.group {
		if slices.Contains(strings.Split(fields[3], ","), u.Name) {
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	hash := a.shadow[u.Name][1]
	if hash == "*" || hash == "!" || hash == "!*" {
		hash = ""
	}
	shell := "default"
	if u.Shell != "" {
		shell = a.passwd[u.Name][6]
	}
	var keys []string
	for _, file := range []string{".ssh/authorized_keys", ".ssh/authorized_keys.d/ignition"} {
		lines, err := os.ReadFile(filepath.Join(root, "home", u.Name, file))
		for line := range strings.Lines(string(lines)) {
			if line = strings.TrimSpace(line); err == nil && strings.HasPrefix(line, "ssh-") {
				keys = append(keys, line)
			}
		}
	}
	slices.Sort(keys)
	return fmt.Sprintf("shell %s, groups %v, hash %s, keys %v", shell, groups, hash, keys)
}

// chroot is the Debian 12 below the roots that the consumers write.
func chroot(t *testing.T) string {
	t.Helper()
	folder, err := filepath.Abs("../../build/chroot-debian12")
	check(t, err)
	if _, err := os.Stat(folder); err != nil {
		t.Fatalf("%v: run make tools", err)
	}
	return folder
}

// inRoot runs a program in a root over the Debian 12, in namespaces of its own. systemctl works on the files there,
// because no systemd runs.
func inRoot(t *testing.T, root string, argv ...string) string {
	t.Helper()
	const script = `mount -t overlay overlay -o "lowerdir=$1,upperdir=$2,workdir=$2.work" "$3"
mount -t proc proc "$3/proc"
mount -t tmpfs tmpfs "$3/run"
root=$3
shift 3
exec chroot "$root" env SYSTEMD_OFFLINE=1 "$@"`
	if err := os.MkdirAll(root+".work", 0o755); err != nil {
		t.Fatal(err)
	}
	args := append([]string{"--mount", "--pid", "--fork", "--kill-child", "--net", "sh", "-ec", script, "sh", chroot(t), root,
		t.TempDir()}, argv...)
	out, err := exec.Command("unshare", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", argv, err, out)
	}
	return string(out)
}
