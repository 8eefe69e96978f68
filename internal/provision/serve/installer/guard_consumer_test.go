//go:build consumers

package installer

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"

	"muster/internal/generate/netboot"
	"muster/test/support/tinyimage"
)

// machineFunctions make loop devices the only disks in $BLOCK, which takes the place of /sys/block.
const machineFunctions = `BLOCK=$MUSTER_ROOT/block
udevadm() { case $* in *property*) echo "ID_SERIAL=$(cat "$BLOCK/${5##*/}/serial")" ;; esac; }
sleep() { :; }
seconds() { cat "$MUSTER_ROOT/seconds" 2>/dev/null || echo 0; }
systemctl() { echo "$*" >>"$MUSTER_ROOT/restarted"; }
journalctl() { echo "cannot fetch $server/assets"; }
`

// diskCommands prepare a machine. disk NAME [PLACE [OPTIONS]] makes the link NAME, to a disk at that place of sysfs.
const diskCommands = `disk() {
  truncate --size=160M "$1.raw"
  loop=$(losetup --find --show --partscan ${3-} "$1.raw")
  echo "$loop" >>loops
  ln -s "$loop" "$1"
  name=${loop##*/}
  place=$PWD/devices/${2:-ata1}/$name
  mkdir -p "$place/device"
  for file in size ro queue; do ln -s "/sys/block/$name/$file" "$place"; done
  echo 1 >"$place/removable" # as in some hot-swap bays
  echo 1 >"$place/diskseq"
  echo "$1" >"$place/serial"
  ln -s "$place" block/
}
sys() { echo "block/$(basename "$(readlink "$1")")"; }
# partition NAME LABEL gives a disk one partition with a file system.
partition() {
  echo "label: gpt
start=1MiB, size=10MiB, name=store" | sfdisk --quiet --no-reread --no-tell-kernel "$1"
  mkfs.ext4 -q -F -L "$2" -E offset=1048576,nodiscard "$1" 10M
  partx --update "$(readlink "$1")"
  mkdir -p "$(sys "$1")/$(basename "$(readlink "$1")")p1"
}
`

// loopMachine runs the real scripts on loop devices, and asks Decide.
type loopMachine struct {
	t    *testing.T
	root string

	sync.Mutex
	job      Job
	decision Decision
	told     string
	gone     bool
}

func newLoopMachine(t *testing.T, disks, settings string) *loopMachine {
	m := &loopMachine{t: t, root: t.TempDir(), job: withOwnInstaller(testJob())}
	server := httptest.NewServer(http.HandlerFunc(m.answer))
	t.Cleanup(server.Close)
	t.Cleanup(func() {
		m.run("stopped", "unit")
		m.shell("[ ! -e loops ] || xargs losetup --detach <loops")
	})
	m.shell("mkdir -p block run etc/muster; " + disks)
	conf := fmt.Sprintf("server=%s/ticket\n%s\n%s", server.URL, settings, machineFunctions)
	must(0, os.WriteFile(m.root+"/etc/muster/guard.conf", []byte(conf), 0o600))
	return m
}

func (m *loopMachine) answer(w http.ResponseWriter, r *http.Request) {
	m.Lock()
	defer m.Unlock()
	body, last := must(io.ReadAll(r.Body)), path.Base(r.URL.Path)
	switch {
	case m.gone:
		w.WriteHeader(http.StatusServiceUnavailable)
	case last == "report":
		m.decision = Decide(m.job, must(ParseReport(body)))
		must(w.Write(m.decision.ResponseBody()))
	case strings.Contains(r.URL.Path, "/piece/"):
		piece, _, _ := m.decision.Plan.OpenPiece(must(strconv.Atoi(last)))
		must(io.Copy(w, piece))
	default:
		m.told += fmt.Sprintf("%s: %s\n", last, body)
	}
}

func (m *loopMachine) shell(commands string) string {
	m.t.Helper()
	return tinyimage.Run(m.t, "bash", "-ec", diskCommands+`cd "$0"; `+commands, m.root)
}

// run reports whether the guard lets the unit go on.
func (m *loopMachine) run(words ...string) bool {
	command := exec.Command("bash", append([]string{"-c", netboot.GuardScript(), "guard"}, words...)...)
	chosen, _ := os.ReadFile(m.root + "/run/muster-guard")
	command.Env = append(append(os.Environ(), "MUSTER_ROOT="+m.root, "no_proxy=*"), strings.Fields(string(chosen))...)
	return command.Run() == nil
}

// outcome has the disk's serial in place of its device.
func (m *loopMachine) outcome() string {
	m.Lock()
	defer m.Unlock()
	if m.decision.Refusal != nil {
		return outcome(m.decision)
	}
	return strings.Replace(outcome(m.decision), m.decision.Disk.Device, m.decision.Disk.Serial, 1)
}

// install.sh and the guard see the same, so one table holds for all systems. The guard writes only what it is told.
func TestBothScriptsOnRealDisks(t *testing.T) {
	erase := func(mounts ...string) func(*Job) {
		return func(j *Job) {
			j.ReinstallID, j.Mounts = "request", mounts
			j.KnownDisk = DiskIdentity{"a", 160 * mib}
		}
	}
	for _, c := range []struct {
		name, disks string
		job         func(*Job)
		want        string
	}{
		{"one blank", "disk a; partition a data; disk b", nil, "writes b"},
		{"USB", "disk a usb2/2-1", nil, "*is blank, and is removable => *"},
		{"an SD card", "disk a; echo SD >$(sys a)/device/type", nil, "*is blank, and is removable => *"},
		{"Fibre Channel", "disk a host1/rport-1:0-0", nil, "*is in a storage network => *"},
		{"NVMe over TCP", "disk a; echo tcp >$(sys a)/device/transport", nil, "*is in a storage network => *"},
		{"write-protected", "disk a ata1 --read-only", nil, "no fixed disk is blank*"},
		{"data from 12 MiB on", "disk a; mkfs.ext4 -q -E offset=12582912 a 140M", nil, "*data without a signature*"},
		{"data in the last MiB", "disk a; echo data | dd of=a bs=1M seek=159 conv=fsync status=none", nil, "*without a signature at 159*"},
		{"a mount by its label", "disk a; mkfs.ext4 -q -L 'my data' a", erase(`LABEL=my\040data`), "the spec mounts every disk*"},
		{"a mount by a partition's label", "disk a; partition a data", erase("LABEL=data"), "the spec mounts every disk*"},
		{"a mount by a partition's name", "disk a; partition a data", erase("PARTLABEL=store"), "the spec mounts every disk*"},
		{"a seed on another disk", "disk a; partition a cidata; disk b", nil, "*serial a, * (cidata), *"},
		{"erased", "disk a; partition a data", erase("LABEL=other"), "erases a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newLoopMachine(t, c.disks, "")
			if c.job != nil {
				c.job(&m.job)
			}
			written := m.job
			written.Image, written.Seed = testImage(), testJob().Seed
			report := inScript(t, "MUSTER_ROOT="+m.root+"\n"+machineFunctions+"report 2>/dev/null")
			m.decision = Decide(written, must(ParseReport([]byte(report+"\n"))))
			if got := m.outcome(); !matches(got, c.want) {
				t.Errorf("install.sh: got %s, want %s", got, c.want)
			}

			m.decision = Decision{}
			const changes = "stat --format=%n%y a.raw"
			before := m.shell("sync a; " + changes)
			goesOn := m.run("before")
			if got := m.outcome(); !matches(got, c.want) || goesOn != (m.decision.Plan != nil) {
				t.Errorf("the guard: got %s, want %s; the installer runs: %t; %s", got, c.want, goesOn, m.told)
			}
			if changed := before != m.shell(changes); changed != (c.want == "erases a") {
				t.Errorf("the disk a has changed: %t", changed)
			}
			if goesOn && m.shell(`. run/muster-guard; wipefs "$MUSTER_DISK"`) != "" {
				t.Error("the installer would refuse the disk")
			}
		})
	}
}

func TestGuardAroundTheInstaller(t *testing.T) {
	m := newLoopMachine(t, "disk a", "")
	expect := func(goesOn bool, want string) {
		t.Helper()
		if got := m.run("before"); got != goesOn || !matches(m.outcome(), want) {
			t.Fatalf("the installer runs: %t; got %s, want %s; %s", got, m.outcome(), want, m.told)
		}
	}
	m.gone = true
	expect(false, "*")
	m.shell("cmp --bytes=1M a /dev/zero")
	m.gone = false

	expect(true, "writes a")
	m.shell("partition a half")
	m.run("stopped", "muster-install.service")
	expect(true, "writes a")
	m.shell("partition a boot")
	if !m.run("after") || !m.run("stopped", "muster-install.service") {
		t.Error("the unit fails")
	}
	if m.told != "failed: its installer failed: cannot fetch /assets \nsee its console; it tries again\n"+
		"written: the disk is written, booting from it\n" {
		t.Errorf("it has told %q", m.told)
	}
	m.shell("grep -qx -e '--no-block reboot' restarted; rm restarted")
	expect(false, "finished a")
	m.shell("test -e restarted")
}

func TestDiskThatWasCutOffAndUsedSince(t *testing.T) {
	m := newLoopMachine(t, "disk a", "")
	m.run("before")
	m.job.InstallStarted, m.job.KnownDisk = true, m.decision.Disk.Identity()
	m.shell("rm run/muster-guard; mkfs.ext4 -q -F -E nodiscard a; sync a; grep -q 'begun k8s n1' a.raw")
	if m.run("before") || !matches(m.outcome(), "*is not blank: it has ext4*") {
		t.Error(m.outcome())
	}
	m.shell("disk b")
	if !m.run("before") || m.outcome() != "writes b" {
		t.Error(m.outcome())
	}
}

// A disk can go away after the report, and leave its name to another.
func TestAnotherDiskUnderTheSameName(t *testing.T) {
	m := newLoopMachine(t, "disk a", `curl() { echo 2 | tee "$BLOCK"/*/diskseq; command curl "$@"; }`)
	if m.run("before") || !strings.Contains(m.told, "is another disk now") {
		t.Errorf("it has told %q", m.told)
	}
	m.shell("cmp --bytes=1M a /dev/zero")
}

// An installer that writes the partition table first leaves the disk without one. The power then fails before each
// copy in turn: a disk with a table has the whole image, and one without is installed at the next boot.
func TestGuardWritesTheTableLast(t *testing.T) {
	image := tinyimage.Image{BIOS: true, RootMiB: 3, Root: []byte(strings.Repeat("0123456789", 300_000))}.Write(t)
	const cutPower = `dd() { [[ $1 != iflag=fullblock ]] || ((++copies != $(<"$MUSTER_ROOT/cut"))) || exit 9; command dd "$@"; }`
	const copies = 4
	m := newLoopMachine(t, "disk a", "aside=true copies=0; "+cutPower)
	for cut := 1; ; cut++ {
		if !m.run("before") {
			t.Fatalf("after cut %d: %s; %s", cut-1, m.outcome(), m.told)
		}
		m.shell(fmt.Sprintf(`echo %d >cut; . run/muster-guard; [ -z "$(wipefs $MUSTER_DISK)" ]
dd if=%s of=$MUSTER_DISK bs=1M conv=fsync`, cut, image))
		if m.run("after") {
			m.shell(fmt.Sprintf("[ %d -gt %d ]; cmp -n $(stat -c %%s %[3]s) %[3]s a", cut, copies, image))
			return
		}
		m.shell(". run/muster-guard; losetup --detach $MUSTER_DISK; rm run/muster-guard")
		if found := m.shell("wipefs a"); found != "" || cut > copies {
			t.Fatalf("after cut %d the disk has %q", cut, found)
		}
	}
}

// coreos-installer chooses its image by the size of the sectors, so the loop device must have those of the disk.
func TestGuardKeepsTheSectorSize(t *testing.T) {
	m := newLoopMachine(t, "disk a ata1 --sector-size=4096", "aside=true")
	if !m.run("before") {
		t.Fatal(m.outcome(), m.told)
	}
	m.shell(`. run/muster-guard; [ "$(blockdev --getss $MUSTER_DISK)" = 4096 ]
echo "label: gpt
start=1MiB, size=40MiB" | sfdisk --quiet --no-reread --no-tell-kernel $MUSTER_DISK
echo its-last-words | dd of=$MUSTER_DISK bs=4K seek=$((41 * 256 - 1)) conv=sync,fsync status=none`)
	if !m.run("after") {
		t.Fatal(m.told)
	}
	m.shell(`[ "$(dd if=a bs=8 skip=512 count=1 status=none)" = "EFI PART" ]
dd if=a bs=4K skip=$((41 * 256 - 1)) count=1 status=none | grep -qa its-last-words`)
}

// The names that gen reads in an image are those that blkid reports of a disk.
func TestLabelsOfAnImage(t *testing.T) {
	root := tinyimage.Sparse(t, 2*mib)
	tinyimage.Run(t, "mkfs.ext4", "-q", "-O", "^has_journal", "-L", "cloudimg-rootfs", root)
	image := must(open(t, tinyimage.Image{BIOS: true, RootMiB: 2, Root: must(os.ReadFile(root))}.Write(t)))
	id := strings.TrimSpace(tinyimage.Run(t, "blkid", "-p", "-o", "value", "-s", "UUID", root))
	if got := strings.Join(image.fileSystemTags, " "); got != "UUID="+id+" LABEL=cloudimg-rootfs" {
		t.Errorf("got %s", got)
	}
}

// If the firmware refuses the entry, an order that begins with it would lead nowhere.
func TestNoBootOrderWithoutItsEntry(t *testing.T) {
	got := inScript(t, `VARIABLES=$WORK/variables; mkdir -p $VARIABLES/Boot0002-$GLOBAL
printf 'variable Boot0002 AA==\nvariable BootOrder AA==\n' | follow; ls $VARIABLES`)
	if !strings.Contains(got, "the firmware refuses the variable Boot0002") || strings.Contains(got, "BootOrder") {
		t.Error(got)
	}
}

func TestGuardRestartsWhenGenIsGone(t *testing.T) {
	m := newLoopMachine(t, "disk a; mkfs.ext4 -q a", "")
	restarts := func(seconds int, gone bool) bool {
		m.gone = gone
		m.shell(fmt.Sprintf("echo %d >seconds; : >restarted", seconds))
		m.run("before")
		return strings.Contains(m.shell("cat restarted"), "reboot")
	}
	if restarts(1000, false) || restarts(1899, true) || !restarts(1900, true) {
		t.Error("a refused machine does not restart 15 minutes after the last answer")
	}
	m.job.ReinstallID = "request"
	m.job.KnownDisk = DiskIdentity{"a", 160 * mib}
	if restarts(2000, false) || restarts(9000, true) {
		t.Error("it restarts with a disk that is begun")
	}
}

func TestInstallerRestartsWhenGenIsGone(t *testing.T) {
	got := inScript(t, `seconds() { echo "$now"; }; reboot() { echo "reboot at $now"; }; news() { :; }
turn() { now=$1; echo "$2" >$WORK/answer; take_turn; }
send_report() { grep -q . $WORK/answer; }
turn 1000 end; turn 1899; turn 1900; turn 2000 'disk /no/disk'; turn 9000`)
	if got != "gen serve has been gone for 15 minutes, and nothing was written; restarting\nreboot at 1900" {
		t.Error(got)
	}
}
