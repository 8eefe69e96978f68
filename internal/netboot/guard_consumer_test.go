//go:build consumers

package netboot

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"

	"muster/test/tinyimage"
)

// standIns make the files of $MUSTER_ROOT/dev the machine's only disks. The names with stick are removable.
const standIns = `lsblk() {
  local disk=${*: -1}
  case $* in
    *NAME,*) for disk in "$MUSTER_ROOT"/dev/*; do echo "$disk disk $([[ $disk == *stick ]] && echo 1 || echo 0) 0 104857600"; done ;;
    *SIZE*) echo "${bytes:-104857600}" ;;
    *LOG-SEC*) [[ $disk == *4k ]] && echo 4096 || echo 512 ;;
    *TYPE*) [ -e "$disk" ] && echo disk ;;
    *) echo "${disk##*/}" ;;
  esac
}
systemctl() { echo "$*" >>"$MUSTER_ROOT/restarted"; }
journalctl() { echo "cannot fetch $server/assets"; }
disk() { truncate --size=100M "dev/$1"; }
table() { echo "label: gpt
start=1MiB, size=${2:-10}MiB" | sfdisk --quiet --no-reread --no-tell-kernel "dev/$1"; }
marked() { printf %s "$2" | dd of="dev/$1" seek=73728 conv=notrunc status=none; }
`

// guardedMachine runs the guard with the real wipefs, partx and curl.
type guardedMachine struct {
	t          *testing.T
	root, told string
}

func newGuarded(t *testing.T, disks, settings, leave string) *guardedMachine {
	m := &guardedMachine{t: t, root: t.TempDir()}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		if event := path.Base(r.URL.Path); event != "asking" {
			m.told += strings.ReplaceAll(fmt.Sprintf("%s: %s\n", event, text), m.root, "")
		}
		if leave == "gone" && path.Base(r.URL.Path) != "asking" {
			w.WriteHeader(http.StatusConflict)
		}
		_, _ = io.WriteString(w, leave)
	}))
	t.Cleanup(server.Close)
	m.shell("mkdir -p dev run etc/muster; " + disks)
	settings = strings.ReplaceAll(settings, "/dev", m.root+"/dev")
	conf := fmt.Sprintf("server=%s/ticket node=n1 cluster=c1 %s\n%s", server.URL, settings, standIns)
	if err := os.WriteFile(m.root+"/etc/muster/guard.conf", []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *guardedMachine) shell(commands string) string {
	return tinyimage.Run(m.t, "bash", "-ec", standIns+`cd "$0"; `+commands, m.root)
}

// run reports whether the guard lets the unit go on.
func (m *guardedMachine) run(words ...string) bool {
	command := exec.Command("bash", append([]string{"-c", guardScript, "guard"}, words...)...)
	chosen, _ := os.ReadFile(m.root + "/run/muster-guard")
	command.Env = append(append(os.Environ(), "MUSTER_ROOT="+m.root, "no_proxy=*"), strings.Fields(string(chosen))...)
	return command.Run() == nil
}

func TestGuardChoosesTheDisk(t *testing.T) {
	for _, c := range []struct{ name, disks, settings, leave, want string }{
		{"one blank", "disk a; table a; disk b; disk stick", "", "ok", "writing: /dev/b (b, serial b"},
		{"two blank", "disk a; disk b", "", "ok", "failed: several disks"},
		{"one for a mount", "disk a; disk b", "mounts=(LABEL=x /dev/a)", "ok", "writing: /dev/b"},
		{"named", "disk a; disk b", "wanted=/dev/b", "ok", "writing: /dev/b"},
		{"named and absent", "disk a", "wanted=/dev/b", "erase", "failed: it has no disk /dev/b\nwrite one of these"},
		{"named and used", "disk a; disk b; table b", "wanted=/dev/b", "ok", "is used\n-reinstall n1"},
		{"data without a signature", "disk a; echo x | dd of=dev/a seek=9000 conv=notrunc", "", "ok", "is used"},
		{"unreadable", "mkdir dev/a", "", "erase", "cannot be read"},
		{"installed", "disk a", "", "installed", "failed: it is installed already"},
		{"erased", "disk a; table a", "", "erase", "erasing: /dev/a"},
		{"one of two to erase", "disk a; table a; disk b", "", "erase", "failed: several disks"},
		{"its own to erase", "disk a; table a; disk b; table b; marked b 'written c1 n1'", "", "erase", "erasing: /dev/b"},
		{"cut off", "disk a; disk b; table b; marked b 'begun c1 n1'", "", "ok", "writing: /dev/b"},
		{"cut off as another node", "disk a; table a; marked a 'begun c1 n2'", "", "ok", "is used"},
		{"cut off, and has run", "disk a; table a 90; marked a 'begun c1 n1'", "", "ok", "written: "},
		{"written", "disk a; table a; marked a 'written c1 n1'", "", "ok", "written: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newGuarded(t, c.disks, c.settings, c.leave)
			const changes = "stat --format=%n%y dev/*"
			before := m.shell(changes)
			writes := strings.HasPrefix(c.want, "writing") || strings.HasPrefix(c.want, "erasing")
			if goesOn := m.run("before"); goesOn != writes || !strings.Contains(m.told, c.want) || (before != m.shell(changes)) != writes {
				t.Errorf("goes on: %t, and has told %q; want %q", goesOn, m.told, c.want)
			}
			if writes && m.shell(`. run/muster-guard; wipefs "$MUSTER_DISK"`) != "" {
				t.Error("the installer would refuse the disk")
			}
		})
	}
}

func TestGuardAroundTheInstaller(t *testing.T) {
	m := newGuarded(t, "disk a; table a", "", "erase")
	m.run("before")
	m.run("stopped", "muster-install.service")
	m.run("before")
	m.shell("table a")
	if !m.run("after") || !m.run("stopped", "muster-install.service") {
		t.Error("the unit fails")
	}
	const want = "erasing: /dev/a (a, serial a, 0 GiB)\nfailed: its installer failed: cannot fetch /assets \n" +
		"see its console; it tries again\n" +
		"writing: /dev/a (a, serial a, 0 GiB)\nwritten: the disk is written, booting from it\n"
	if m.told != want {
		t.Errorf("it has told %q", m.told)
	}
	m.shell("grep -q 'written c1 n1' dev/a; grep -qx -e '--no-block reboot' restarted")

	m = newGuarded(t, "disk a", "", "gone")
	if m.run("before") || m.shell("tr -d '\\0' <dev/a") != "" {
		t.Error("the disk is written although gen has not noted that")
	}
}

// An installer that writes the partition table first leaves the disk without one. The power then fails before each
// copy in turn: a disk with a table has the whole image, and one without is installed at the next boot.
func TestGuardWritesTheTableLast(t *testing.T) {
	image := tinyimage.Image{BIOS: true, RootMiB: 3, Root: []byte(strings.Repeat("0123456789", 300_000))}.Write(t)
	const cutPower = `dd() { [[ $1 != bs=1M ]] || ((++copies != $(<"$MUSTER_ROOT/cut"))) || exit 9; command dd "$@"; }`
	m := newGuarded(t, "disk a", "aside=true copies=0; "+cutPower, "ok")
	t.Cleanup(func() { m.run("stopped", "unit") })
	for cut := 1; ; cut++ {
		if !m.run("before") {
			t.Fatalf("after cut %d: %s", cut-1, m.told)
		}
		m.shell(fmt.Sprintf(`echo %d >cut; . run/muster-guard; [ -z "$(wipefs $MUSTER_DISK)" ]; dd if=%s of=$MUSTER_DISK bs=1M`,
			cut, image))
		if m.run("after") {
			m.shell(fmt.Sprintf("[ %d = 4 ]; cmp -n $(stat -c %%s %[2]s) %[2]s dev/a; grep -q 'written c1 n1' dev/a", cut, image))
			return
		}
		m.run("stopped", "unit")
		if found := m.shell("wipefs dev/a"); found != "" || cut > 3 {
			t.Fatalf("after cut %d the disk has %q", cut, found)
		}
	}
}

// coreos-installer chooses its image by the size of the sectors, so the loop device must have those of the disk.
func TestGuardKeepsTheSectorSize(t *testing.T) {
	m := newGuarded(t, "truncate --size=200M dev/4k", "aside=true bytes=209715200", "ok")
	t.Cleanup(func() { m.run("stopped", "unit") })
	if !m.run("before") {
		t.Fatal(m.told)
	}
	m.shell(`. run/muster-guard; [ "$(blockdev --getss $MUSTER_DISK)" = 4096 ]
echo "label: gpt
start=1MiB, size=40MiB" | sfdisk --quiet --no-reread --no-tell-kernel $MUSTER_DISK
echo its-last-words | dd of=$MUSTER_DISK bs=4K seek=$((41 * 256 - 1)) conv=sync,fsync status=none`)
	if !m.run("after") {
		t.Fatal(m.told)
	}
	m.shell(`[ "$(dd if=dev/4k bs=8 skip=512 count=1 status=none)" = "EFI PART" ]
dd if=dev/4k bs=4K skip=$((41 * 256 - 1)) count=1 status=none | grep -qa its-last-words`)
}
