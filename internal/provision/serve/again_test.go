//go:build linux

package serve

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"muster/internal/operate"
	"muster/internal/provision/serve/installer"
	"muster/internal/secrets"
)

// installedPair returns a site whose control plane and worker are installed.
func installedPair(t *testing.T) (s *site, first, second *blankMachine) {
	s = newSite(t, head+worker)
	first = s.machine(cp)
	second = s.machine(w1)
	must(t, first.install())
	must(t, second.install())
	return s, first, second
}

func withSpec(t *testing.T, text string) func(*Options) {
	return func(o *Options) { o.Result = resultOf(t, text) }
}

// A start of the site is a kill -9 of the run before.
func TestSameCommandAfterAStop(t *testing.T) {
	s, first, second := installedPair(t)
	must(t, s.start(reinstall("cp", "w1")))
	must(t, first.install())
	has(t, s.PendingReinstalls(), "[w1]")
	must(t, s.start())
	has(t, s.buildStatus(true).Notices, "`gen serve -reinstall w1` resumes")
	if !s.bootsDisk(w1) {
		t.Error("the request holds in a run that does not name the node")
	}
	for range 2 {
		must(t, s.start(reinstall("w1", "cp")))
		if !s.bootsDisk(cp) || first.write() == nil {
			t.Fatal("the node that the stopped run has reinstalled is erased a second time")
		}
	}
	has(t, s.buildStatus(true).Notices, "cp is not erased again", "`gen serve -reinstall cp` erases it once more")

	must(t, second.write()) // and gen is stopped before the machine says so
	must(t, s.start())
	must(t, s.start(reinstall("cp", "w1")))
	_, answer := second.report()
	has(t, answer, "\nrestart\n")
	must(t, s.start(reinstall("cp", "w1")))
	if s.PendingReinstalls() != nil {
		t.Errorf("erased again: %q", s.PendingReinstalls())
	}
	must(t, s.start(reinstall("cp")))
	must(t, first.install())
}

func TestNewRequestForTheSameNode(t *testing.T) {
	s, _, m := installedPair(t)
	mended := strings.Replace(head, "gateway: 192.168.31.1,", "gateway: 192.168.31.254,", 1) + worker
	must(t, s.start(reinstall("w1")))
	must(t, m.install())
	for _, c := range []struct {
		name    string
		between func()
	}{
		{"a run without the flag", func() { must(t, s.start()) }},
		{"a mended spec", func() { s.Result = resultOf(t, mended) }},
		{"a run that has ended well", func() {
			s.cluster.view = readyView("cp", "w1")
			must(t, <-s.run().ended)
		}},
	} {
		must(t, s.start(reinstall("w1")))
		if !s.bootsDisk(w1) {
			t.Fatalf("before %s the same command erases it again", c.name)
		}
		has(t, s.buildStatus(true).Notices, "start and stop gen serve without -reinstall")
		c.between()
		must(t, s.start(reinstall("w1")))
		must(t, m.install())
	}
}

func TestInstalledFromAnEarlierSpec(t *testing.T) {
	wrong := strings.Replace(head, "gateway: 192.168.31.1,", "gateway: 192.168.31.254,", 1)
	s := newSite(t, wrong)
	m := s.machine(cp)
	must(t, m.write())
	must(t, s.start(withSpec(t, head))) // the last report comes to the run with the mended spec
	m.report()
	has(t, s.rowOf("cp"), "earlier boot config", "`gen serve -reinstall cp`")
	must(t, s.start(withSpec(t, wrong)))
	if s.rowOf("cp").Trouble != "" {
		t.Errorf("with the spec of the disk: %+v", s.rowOf("cp"))
	}

	s.updateFromClusterView(readyView("cp"))
	s.cluster.view = unanswered
	must(t, s.start(withSpec(t, head)))
	now := s.buildStatus(true)
	has(t, now.Notices, "changes no node that has joined: cp")
	if strings.Contains(fmt.Sprint(now), "-reinstall") {
		t.Errorf("people are told to erase a node that has joined: %+v", now)
	}
}

func TestIgnitionFromAnEarlierSpec(t *testing.T) {
	s := newSite(t, flatcar)
	s.mu.Lock()
	written := s.recordInstallStart(s.machines[0], installer.Disk{Device: "/dev/sda"}, false) && s.markInstalled(s.machines[0])
	s.mu.Unlock()
	must(t, s.start(func(o *Options) { o.Link.Port++ }))
	if !written || s.rowOf("cp").Trouble != "" {
		t.Errorf("with another port: %+v", s.rowOf("cp"))
	}
	must(t, s.start(withSpec(t, strings.Replace(flatcar, ".130", ".140", 1))))
	has(t, s.rowOf("cp"), "earlier boot config")
}

func TestDHCPOnTheNICThatHasBooted(t *testing.T) {
	withoutNetwork := regexp.MustCompile(`  network:.*\n`).ReplaceAllString(head, "")
	s := newSite(t, withoutNetwork)
	m := s.machine(cp)
	must(t, m.write())
	if !bytes.Contains(m.all, []byte(`macaddress: "`+macOf(cp))) {
		t.Error("the seed has no network-config for the node's mac")
	}
	for profile, renames := range map[string]bool{
		"debian12-containerd": false, "ubuntu2604-containerd": false, "el9-containerd": false, "el10-containerd": false,
		"centos7-docker": true, "al2023-containerd": true,
	} {
		result := resultOf(t, strings.Replace(withoutNetwork, "debian13-containerd", profile, 1))
		seed, err := result.ServedSeedISO(result.Machines[0])
		must(t, err)
		config := regexp.MustCompile(`version: 2\nethernets:[^\x00]*`).Find(seed.Bytes())
		has(t, string(config), `macaddress: "`+macOf(cp), "dhcp4: true")
		if bytes.Contains(config, []byte("set-name")) != renames {
			t.Errorf("%s: %s", profile, config)
		}
	}
}

const bios, uefi = false, true

func (s *site) isAnswered(ip string, byUEFI bool) bool {
	return s.selectBootFile(macOf(ip), firmware{architecture: "amd64", uefi: byUEFI}, false) != ""
}

func TestInstalledMachinesStartTheirOwnSystem(t *testing.T) {
	s, _, _ := installedPair(t)
	if !s.isAnswered(cp, uefi) || s.isAnswered(cp, bios) {
		t.Error("GRUB starts a system that was just written, and PXELINUX does not")
	}
	s.updateFromClusterView(readyView("cp"))
	if s.isAnswered(cp, uefi) {
		t.Error("a node that has joined gets Debian's shim")
	}
	s.cluster.view = unanswered // w1 has joined while gen did not run
	must(t, s.start())
	if s.isAnswered(cp, uefi) || s.isAnswered(w1, uefi) {
		t.Error("after a restart of gen an installed node gets Debian's shim")
	}
	has(t, s.rowOf("w1"), "was left to start its disk")
	must(t, s.start(reinstall("w1")))
	if !s.isAnswered(w1, uefi) || !s.isAnswered(w1, bios) {
		t.Error("a node that is to be reinstalled gets no answer")
	}

	for _, text := range []string{head, flatcar} {
		s = siteOf(t, text) // another computer, without the records
		s.cluster.view = readyView("cp")
		must(t, s.start())
		if s.isAnswered(cp, uefi) || s.isAnswered(cp, bios) {
			t.Error("a node that has joined is answered before gen has asked the cluster")
		}
	}
}

func TestRefusedMachineRestarts(t *testing.T) {
	s := newSite(t, head)
	m := s.machine(cp)
	m.used = true
	for _, want := range []string{"\nwait\n", "\nwait\n", "\nrestart\n"} {
		_, answer := m.report()
		has(t, answer, want)
		s.now = s.now.Add(refusalTimeout * 2 / 3)
	}
	if s.isAnswered(cp, uefi) {
		t.Error("it boots the installer again")
	}
	has(t, s.rowOf("cp"), "is not blank", "has restarted")
	s.now = s.now.Add(ignoreAfterRefusalPeriod)
	if !s.isAnswered(cp, uefi) {
		t.Error("it is never answered again")
	}
}

func otherSecrets(t *testing.T) *secrets.Bundle {
	bundle, err := secrets.New(rand.Reader, time.Now())
	must(t, err)
	return bundle
}

func TestReinstallWithOtherSecrets(t *testing.T) {
	s := siteOf(t, head+worker)
	s.Bundle = otherSecrets(t)
	must(t, s.start())
	must(t, s.machine(w1).install())
	s.Bundle = secrets.Test()
	must(t, s.start(reinstall("cp")))
	pin := fmt.Sprintf("secretsFingerprint: %q", s.Bundle.Fingerprint())
	for range 2 {
		has(t, s.start(reinstall("w1")), "w1 was installed with other secrets", pin)
	}
	renamed := head + strings.Replace(worker, "w1", "w2", 1)
	has(t, s.start(reinstall("w2"), withSpec(t, renamed)), "w2 was installed with other secrets")
	must(t, s.start(reinstall("w1"), withSpec(t, head+worker+"  "+pin+"\n")))
}

func TestReinstallNextToAnotherCluster(t *testing.T) {
	other := httptest.NewUnstartedServer(nil)
	other.Config.ErrorLog = log.New(io.Discard, "", 0)
	other.StartTLS()
	defer other.Close()
	s := siteOf(t, head+worker)
	cluster, err := operate.Connect(s.Result.Cluster, s.Bundle, operate.Options{Via: []string{other.Listener.Addr().String()}})
	must(t, err)
	defer cluster.Close()
	s.Cluster = cluster
	must(t, s.start())
	has(t, s.start(reinstall("w1")), "the control planes that answer have other secrets")
}

func TestPageHasTheNotices(t *testing.T) {
	s := newSite(t, flatcar)
	has(t, s.buildStatus(true).Notices, "-pool burst=PREFIX")
	has(t, s.page("127.0.0.1", "/").Body.String(), "-pool burst=PREFIX")
	if s.buildStatus(true).Notices != nil {
		t.Error("the terminal gets a notice twice")
	}
}
