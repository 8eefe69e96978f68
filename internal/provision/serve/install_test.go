//go:build linux

package serve

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"muster/internal/provision/serve/installer"
	"muster/internal/rendezvous"
)

func readFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	must(t, err)
	return data
}

func (s *site) refuses(from, path string, body ...string) {
	s.t.Helper()
	if code, text := s.ask(from, path, body...); code < 400 {
		s.t.Errorf("%s gets %s: %d %.80q", from, path, code, text)
	}
}

func TestUserDataGoesToOneMachineOnce(t *testing.T) {
	s := newSite(t, head+worker)
	m := s.machine(cp)
	_, first := m.report()
	_, second := m.report()
	outdated, _ := pieces(first)
	paths, _ := pieces(second)
	for i, path := range paths {
		s.refuses(cp, outdated[i])
		for _, other := range []string{w1, unknown, elsewhere} {
			s.refuses(other, path)
		}
	}
	s.refuses(cp, "/installer/1")
	s.refuses(w1, "/config/"+macOf(cp))
	s.refuses(unknown, "/shim.efi")
	s.refuses(cp, strings.TrimSuffix(paths[0], "0")+"99")
	if code, _ := s.machine(unknown).report(); code != 403 {
		t.Errorf("an unknown machine's report: %d", code)
	}

	must(t, m.write())
	last := "/installer/piece/" + s.machines[0].plan.ID + "/1"
	if !bytes.Contains(m.all, s.targets[0].seed.Bytes()) || s.bootsDisk(cp) {
		t.Error("the disk lacks its seed ISO, or is taken for finished before the machine says so")
	}
	m.report()
	s.refuses(cp, last)
	for range 2 {
		if _, answer := s.machine(cp).report(); strings.Contains(answer, "piece") || !s.bootsDisk(cp) || s.bootsDisk(w1) {
			t.Errorf("a blank machine with the installed one's MAC address gets %q", answer)
		}
		has(t, s.rowOf("cp"), "-reinstall cp")
		must(t, s.start())
	}
}

func TestRestartsAtAnyMoment(t *testing.T) {
	s := newSite(t, head)
	m := s.machine(cp)
	_, answer := m.report()
	paths, _ := pieces(answer)
	must(t, s.start())
	s.refuses(cp, paths[0])
	must(t, m.write())
	must(t, s.start())
	if _, answer := m.report(); !strings.Contains(answer, "\nrestart\n") || !s.bootsDisk(cp) {
		t.Errorf("after the last piece: %q", answer)
	}
	must(t, s.start()) // and the answer was lost
	_, answer = m.report()
	has(t, answer, "\nrestart\n")
}

func TestReinstall(t *testing.T) {
	s := newSite(t, head+worker)
	m := s.machine(w1)
	m.used = true
	if m.write() == nil {
		t.Fatal("a used disk is written")
	}
	has(t, s.rowOf("w1"), "is not blank", "-reinstall w1")
	must(t, s.start(reinstall("cp")))
	if m.write() == nil {
		t.Fatal("the disk of another node is written")
	}
	must(t, s.start(reinstall("w1")))
	must(t, m.install())
	has(t, s.buildStatus(true).Notices, "w1: erasing /dev/sda (Disk, serial S1, 20 GiB)")
	if !s.bootsDisk(w1) || m.write() == nil || s.cluster.reopened != nil {
		t.Error("one request erases twice, or reopens a node that never joined")
	}

	must(t, s.start())
	must(t, s.start(reinstall("w1")))
	s.updateFromClusterView(readyView("cp", "w1"))
	if s.bootsDisk(w1) || s.buildStatus(false).Done {
		t.Error("the old system counts for the new one")
	}
	must(t, s.start())
	if !s.bootsDisk(w1) {
		t.Error("the request holds in a run that does not name the node")
	}

	must(t, s.start(reinstall("w1")))
	s.cluster.view = readyView("cp", "w1")
	must(t, m.write())
	s.updateFromClusterView(readyView("cp", "w1")) // asked before the node was taken out
	has(t, s.cluster.reopened, "[w1 true]")
	if s.bootsDisk(w1) {
		t.Error("a node that is being written counts as installed")
	}
	must(t, s.start(reinstall("w1")))
	_, answer := m.report()
	has(t, answer, "\nrestart\n")
}

// A disk that is half written gets the installer, also if the rendezvous still has the node, and gen has lost the request.
func TestReinstallThatWasCutOff(t *testing.T) {
	s := newSite(t, head+worker, reinstall("w1"))
	s.cluster.refusal = errors.New("no quorum")
	s.cluster.view = readyView("cp", "w1")
	s.machine(w1).report()
	has(t, s.buildStatus(true).Notices, "w1 cannot join again until `gen reopen w1` succeeds: no quorum")
	must(t, s.start())
	view := readyView("cp", "w1")
	view.ControlPlanes[0].Ready["w1"] = false
	s.now = s.now.Add(time.Hour)
	s.updateFromClusterView(view)
	if s.bootsDisk(w1) {
		t.Error("the machine is sent to its half-written disk")
	}
	s.now = s.now.Add(time.Hour)
	s.updateFromClusterView(readyView("cp", "w1"))
	if !s.bootsDisk(w1) {
		t.Error("a node that has come up without its last report is not installed")
	}
}

// A node is not reopened if it was revoked, or if nobody has asked to reinstall it.
func TestWhoIsNotReopened(t *testing.T) {
	s := newSite(t, head+worker, reinstall("w1"))
	s.cluster.view = readyView("cp", "w1")
	s.cluster.view.Nodes[1].Revoked = true
	must(t, s.machine(cp).install())
	must(t, s.machine(w1).install())
	if s.cluster.reopened != nil {
		t.Error(s.cluster.reopened)
	}
}

func TestJoinedNodesAreInstalled(t *testing.T) {
	s := newSite(t, head+worker)
	view := readyView()
	view.Nodes = []rendezvous.Node{{Name: "cp", Closed: true}}
	s.updateFromClusterView(view)
	if !s.bootsDisk(cp) || s.bootsDisk(w1) {
		t.Error("the nodes' state does not follow the rendezvous")
	}
}

func TestDecisionThatIsOutOfDate(t *testing.T) {
	s := newSite(t, head, reinstall("cp"))
	if s.recordDecision(s.machines[0], installRecord{}, &installer.Report{}, installer.Decision{Finished: true}) || s.bootsDisk(cp) {
		t.Error("a decision about an earlier state counts")
	}
}

func TestState(t *testing.T) {
	s := newSite(t, head)
	must(t, s.machine(cp).install())
	info, err := os.Stat(s.stateFile)
	must(t, err)
	if info.Mode() != 0o600 {
		t.Error(info.Mode())
	}
	moved := resultOf(t, strings.Replace(head, macOf(cp), macOf(w1), 1))
	must(t, s.start(func(o *Options) { o.Result = moved }))
	if s.bootsDisk(w1) {
		t.Error("another machine inherits the node's state")
	}
	must(t, s.start(func(o *Options) { o.Result = resultOf(t, head) }))
	if !s.bootsDisk(cp) {
		t.Error("a run with another spec has lost the node's state")
	}

	must(t, s.start(reinstall("cp")))
	must(t, errors.Join(os.Remove(s.stateFile), os.MkdirAll(s.stateFile+"/in the way", 0o700)))
	if code, _ := s.machine(cp).report(); code != 503 {
		t.Errorf("a plan is given without its record: %d", code)
	}
	has(t, s.rowOf("cp"), "gen cannot save its progress")
	must(t, errors.Join(os.RemoveAll(s.stateFile), os.WriteFile(s.stateFile, []byte("{"), 0o600)))
	has(t, s.start(), s.stateFile+" cannot be read", "If you delete it")
}

func TestAddressByDHCP(t *testing.T) {
	s := newSite(t, regexp.MustCompile(`  network:.*\n`).ReplaceAllString(head, ""))
	s.machine(cp).report()
	has(t, s.buildStatus(true).Notices, "cp has got 127.0.0.2 by DHCP, and the cluster will look for it at 192.168.31.130")
	s = newSite(t, head)
	s.machine(cp).report()
	if s.buildStatus(true).Notices != nil {
		t.Error("a static address needs no reservation")
	}
}

// base returns the path below which a machine's iPXE script has its files.
func (s *site) base(ip string) string {
	s.t.Helper()
	_, script := s.ask(ip, "/muster.ipxe")
	found := regexp.MustCompile(`kernel http://127.0.0.1:7480(/[0-9a-f]{32})/assets/`).FindStringSubmatch(script)
	if found == nil {
		s.t.Fatalf("the script of %s: %s", ip, script)
	}
	return found[1]
}

// ignition returns the config that a packed one has in it.
func (s *site) ignition(from, path string) string {
	s.t.Helper()
	_, text := s.ask(from, path)
	_, packed, _ := strings.Cut(text, "base64,")
	packed, _, _ = strings.Cut(packed, `"`)
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	must(s.t, err)
	config, err := io.ReadAll(unpacked)
	must(s.t, err)
	if !json.Valid(config) { // only single files are packed
		return text
	}
	return string(config)
}

func TestOwnInstaller(t *testing.T) {
	s := newSite(t, flatcar, withPool)
	base := s.base(cp)
	config := base + "/nodes/cp/config.ign"
	for _, name := range []string{"flatcar_production_pxe.vmlinuz", "4230.2.3/flatcar_production_image.bin.bz2",
		"4230.2.3/flatcar_production_image.bin.bz2.sig"} {
		if _, got := s.ask(cp, base+"/assets/flatcar/"+name); got == "" || !strings.HasSuffix(name, got) {
			t.Errorf("%s: %q", name, got)
		}
	}
	text := s.ignition(unknown, config) // by its second NIC
	has(t, text, "flatcar-install -d ${MUSTER_DISK} -b http://127.0.0.1:7480"+base+"/assets/flatcar", "guard.sh after")
	if strings.Contains(text, "--no-block reboot") {
		t.Error("the installer restarts the machine before gen knows that it is written")
	}
	s.refuses(elsewhere, config)
	s.refuses(unknown, "/muster.ipxe")
	s.refuses(cp, "/nodes/cp/config.ign")
	s.refuses(member, s.base(member)+"/nodes/cp/config.ign")
	s.refuses(cp, base+"/assets/../../../etc/passwd")
	s.refuses(cp, "/installer/report", "end\n")
	s.refuses(cp, base+"/tell/erasing", "/dev/sda")
	tells := func(event, text, want string) {
		t.Helper()
		if _, got := s.ask(cp, base+"/tell/"+event, text); got != want {
			t.Errorf("%s: got %q, want %q", event, got, want)
		}
	}
	s.refuses(cp, base+"/tell/asking", "")
	has(t, s.rowOf("cp"), "restart the machine")
	guard := s.guarded(cp, base)
	tells("failed", "no disk\nbuy one", "ok")
	has(t, s.rowOf("cp"), "Trouble:no disk Advice:buy one")
	must(t, guard.write())
	must(t, s.start())
	tells("written", "", "ok")
	s.refuses(cp, config)
	s.refuses(cp, base+"/tell/writing", "/dev/sda")
	has(t, s.guarded(cp, base).write(), "cp was installed")
	_, text = s.ask(cp, "/muster.ipxe")
	has(t, text, "sanboot")

	must(t, s.start(reinstall("cp")))
	s.cluster.view = readyView("cp")
	guard.used, guard.head = true, nil
	must(t, guard.write())
	has(t, s.cluster.reopened, "[cp true]")
}

func TestPools(t *testing.T) {
	s := newSite(t, flatcar, withPool)
	for range 2 {
		if code, _ := s.ask(member, s.base(member)+"/pools/burst/config.ign"); code != 200 || !s.KeepServing {
			t.Errorf("the pool's config: %d", code)
		}
	}
	s.updateFromClusterView(readyView("burst-52-54-00-00-01-07"))
	has(t, s.rowOf("burst-52-54-00-00-01-07"), "Ready:true")
	s.refuses(member, s.base(member)+"/tell/written", "")
	s.targets[1].macPrefixes = []string{"02"}
	for i := range maxStatusEntries {
		if s.selectBootFile(fmt.Sprintf("02:00:00:00:%02x:%02x", i>>8, i&255), firmwareByClientArch[0], true) == "" ||
			len(s.machines) > maxStatusEntries {
			t.Fatalf("machine %d gets no answer, or takes memory", i)
		}
	}
	s = newSite(t, flatcar)
	s.refuses(member, "/muster.ipxe")
	has(t, s.buildStatus(true).Notices, "-pool burst=PREFIX")
}

func TestRefusedAtTheStart(t *testing.T) {
	pools := func(words ...string) func(*Options) { return func(o *Options) { o.Pools = words } }
	ofProfile := func(name string) string {
		return strings.Replace(flatcar, "maxNodes: 3", "maxNodes: 3, profile: "+name, 1)
	}
	for _, c := range []struct {
		spec   string
		change func(*Options)
		want   string
	}{
		{head, reinstall("w9"), `-reinstall: the spec has no node "w9" with a mac`},
		{flatcar, pools("other=52"), `-pool: the spec has no pool "other"`},
		{flatcar, pools("burst"), "-pool: use burst=PREFIX"},
		{flatcar, pools("burst=5"), "-pool: use burst=PREFIX"},
		{flatcar, func(o *Options) { o.Image = "os.raw" }, "-image is for nodes"},
		{ofProfile("debian13-containerd"), withPool, "profile debian13-containerd has no pxe.boot, which gen serve needs for burst"},
		{ofProfile("debian12-containerd"), withPool, "/pxe/assets/debian12/vmlinuz: A live system"},
		{ofProfile("fcos-containerd"), withPool, "stable.json"},
	} {
		has(t, siteOf(t, c.spec).start(c.change), c.want)
	}
	s := siteOf(t, flatcar)
	s.put("flatcar_production_pxe.vmlinuz", "another")
	has(t, s.start(), "cp (flatcar-containerd for amd64)", "its digest is wrong")
}

func TestFedoraCoreOS(t *testing.T) {
	s := siteOf(t, strings.Replace(flatcar, "flatcar-", "fcos-", 1))
	const folder, empty = "https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/43.20260105.3.0/x86_64/",
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	var files []string
	for _, name := range []string{"kernel.x86_64", "initramfs.x86_64.img", "rootfs.x86_64.img", "iso.x86_64.iso", "kernel.aarch64"} {
		name = "fedora-coreos-43.20260105.3.0-live-" + name
		s.put(name, "")
		files = append(files, `"`+name+`": {"location": "`+folder+name+`", "sha256": "`+empty+`"}`)
	}
	s.put("stable.json", `{"pxe": {`+strings.Join(files, ",")+"}}")
	must(t, s.start())
	if code, _ := s.ask(cp, s.base(cp)+"/assets/fcos/rootfs.img"); code != 200 {
		t.Error(code)
	}
	has(t, s.ignition(cp, s.base(cp)+"/nodes/cp/config.ign"), "coreos-installer install ${MUSTER_DISK} ")
}

// Whatever others ask for, they get nothing of the control plane.
func FuzzRequests(f *testing.F) {
	s := newSite(f, head+strings.Replace(worker, "}", ", profile: flatcar-containerd}", 1))
	base := s.base(w1)
	_, answer := s.machine(cp).report()
	paths, _ := pieces(answer)
	for _, path := range append(paths, "//shim.efi", "/installer/report", base+"/tell/failed", base+"/assets/flatcar/1.2/x") {
		f.Add(path, "a\x1b[2J\nb")
	}
	f.Fuzz(func(t *testing.T, path, body string) {
		s.t = t
		for _, from := range []string{w1, unknown, elsewhere} {
			_, got := s.ask(from, path)
			_, posted := s.ask(from, path, body)
			if strings.Contains(got+posted, "CD001") || (from == elsewhere && !strings.HasPrefix(got, "no node")) {
				t.Fatalf("%s gets %.80q", from, got)
			}
		}
		if row := s.rowOf("w1"); strings.ContainsAny(row.Trouble+row.Advice+row.Detail, "\x1b\n\r") {
			t.Fatalf("%q", row.Trouble)
		}
		if strings.Contains(s.rowOf("cp").Step, "system") {
			t.Fatal("others have finished the control plane")
		}
	})
}

func TestWarningOfARevokedImage(t *testing.T) {
	s := newSite(t, head)
	if notices := s.buildStatus(true).Notices; notices != nil {
		t.Error(notices)
	}
	s.installers["amd64"] = fakeLoaders{revokes: "its GRUB"}
	must(t, s.initFromCluster(t.Context()))
	has(t, s.buildStatus(true).Notices, "shim revokes its GRUB")
}
