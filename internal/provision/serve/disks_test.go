//go:build linux

package serve

import (
	"strings"
	"testing"
)

// guarded returns a machine whose system has its own installer, and makes its calls below its ticket.
func (s *site) guarded(ip, base string) *blankMachine {
	return &blankMachine{ip: ip, ask: func(from, path string, body ...string) (int, string) {
		return s.ask(from, base+strings.TrimPrefix(path, installerURLPath), body...)
	}}
}

// withSerial returns the machine as it is when its only disk has a seed and that serial.
func (m *blankMachine) withSerial(serial string) *blankMachine {
	return &blankMachine{ip: m.ip, used: true, ask: func(from, path string, body ...string) (int, string) {
		for i := range body {
			body[i] = strings.Replace(body[i], "serial S1\n", "serial "+serial+"\nholds FS_LABEL_ENC cidata\n", 1)
		}
		return m.ask(from, path, body...)
	}}
}

func TestRecordKnowsTheSystemDisk(t *testing.T) {
	s := newSite(t, head+worker)
	must(t, s.machine(w1).install())
	s.bootsDisk(w1)
	has(t, s.rowOf("w1"), "erases the disk that has its system (serial S1)")
	has(t, s.machine(w1).withSerial("CEPH").write(), "nothing shows that it is the system disk of w1")
	must(t, s.start(reinstall("w1")))
	has(t, s.machine(w1).withSerial("CEPH").write(), "nothing shows that it is the system disk of w1")
	must(t, s.machine(w1).withSerial("S1").write())
}

func TestOnlyTheDiskOfTheAdviceIsErased(t *testing.T) {
	s := newSite(t, head+worker, reinstall("w1"))
	for range 2 {
		has(t, s.machine(w1).withSerial("OLD").write(), "nothing shows")
	}
	must(t, s.start())
	has(t, s.machine(w1).withSerial("OLD").write(), "-reinstall w1` erases /dev/sda (Disk, serial OLD, 20 GiB)")
	must(t, s.start(reinstall("w1")))
	has(t, s.machine(w1).withSerial("OTHER").write(), "nothing shows")
	must(t, s.machine(w1).withSerial("OLD").write())
}

// Without its state gen takes a node for new until the cluster answers.
func TestAdviceEndsWhenTheNodeHasJoined(t *testing.T) {
	s := newSite(t, head+worker)
	has(t, s.machine(w1).withSerial("CEPH").write(), "-reinstall w1` erases")
	s.updateFromClusterView(readyView("cp", "w1"))
	must(t, s.start(reinstall("w1")))
	has(t, s.machine(w1).withSerial("CEPH").write(), "nothing shows")
}

func TestRecordKnowsTheDiskOfAnUnfinishedInstallation(t *testing.T) {
	s := newSite(t, head+worker)
	s.machine(w1).report()
	must(t, s.start(reinstall("w1")))
	has(t, s.machine(w1).withSerial("CEPH").write(), "nothing shows")
	must(t, s.machine(w1).withSerial("S1").write())
}

func TestAdviceForAReinstallSaysWhatIsErased(t *testing.T) {
	s := newSite(t, head+worker)
	must(t, s.machine(w1).install())
	s.bootsDisk(w1)
	s.Result = resultOf(t, head+strings.Replace(worker, "}", ", disk: /dev/disk/by-id/ata-a, rootSize: 10Gi}", 1))
	must(t, s.start())
	has(t, s.reinstallAdvice(s.byMAC[macOf(w1)]), "erases /dev/disk/by-id/ata-a, apart from a partition muster-data")
}

func TestSelectorsAndRootSizeReachTheDecision(t *testing.T) {
	const report = "architecture x86_64\ndisk /dev/sda\nsize 21474836480\nsector 512\ncontent blank\n" +
		"kind transport: sata, rotational: true, model: \"M\"\nend\n"
	for fields, want := range map[string]string{
		"diskSelector: {transport: nvme}": "the selectors leave no blank",
		"rootSize: 30Gi":                  "rootSize ",
		"system: {mounts: [{path: /a, label: a, diskSelector: {transport: sata}, fsType: ext4, format: true}]}": "matches the mount /a",
	} {
		s := newSite(t, head+strings.Replace(worker, "}", ", "+fields+"}", 1))
		_, answer := s.ask(w1, installerURLPath+"/report", report)
		has(t, answer, want)
	}
}

func TestReleasedRecordsHaveNoSerial(t *testing.T) {
	s, machines := releasedSite(t, reinstall("installed"))
	has(t, machines["installed"].withSerial("CEPH").write(), "nothing shows")
	must(t, machines["installed"].install())
	machines["joined"].report()
	if disk := s.byMAC[macOf(machines["joined"].ip)].Disk; disk.Serial != "S1" {
		t.Errorf("the record of a node whose system was found has the disk %v", disk)
	}
}

func TestMountsAndLabelsReachTheDecision(t *testing.T) {
	const mount = `, system: {mounts: [{path: /data, device: LABEL=data, fsType: xfs, options: [logdev=/dev/sda1]}]}}`
	s := newSite(t, head+strings.Replace(worker, "}", mount, 1))
	has(t, s.machine(w1).write(), "the spec mounts every disk")

	s = newSite(t, flatcar)
	const blank = "size 21474836480\nsector 512\ncontent blank\n"
	_, answer := s.ask(cp, s.base(cp)+"/report", "architecture x86_64\ndisk /dev/sda\n"+blank+"disk /dev/sdb\n"+blank+
		"signature gpt\nholds FS_LABEL_ENC ROOT\nend\n")
	has(t, answer, "has a file system with LABEL=ROOT")
}

func TestOwnInstallerWithAnEarlierConfig(t *testing.T) {
	s := newSite(t, flatcar)
	base := s.base(cp)
	s.ignition(cp, base+"/nodes/cp/config.ign")
	s.Result = resultOf(t, strings.Replace(flatcar, "192.168.31.130", "192.168.31.140", 1))
	must(t, s.start())
	has(t, s.guarded(cp, base).write(), "the boot config has changed\nrestart\n")
	s.ignition(cp, base+"/nodes/cp/config.ign")
	must(t, s.start())
	must(t, s.guarded(cp, base).write())
}
