package status

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

var (
	now   = time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	names = []string{"cp1", "cp2", "w1"}
)

func blank() ClusterView {
	return ClusterView{StatusReport: rendezvous.StatusReport{Cluster: "k8s", Now: now, Nodes: []rendezvous.Node{
		{Name: "cp1", Role: credential.ControlPlane, Step: StepNoContact},
		{Name: "cp2", Role: credential.ControlPlane, Step: StepNoContact},
		{Name: "w1", Role: credential.Worker, Step: StepNoContact},
	}}, ControlPlanes: []rendezvous.Health{{Node: "cp1"}}, Silent: map[string]string{"cp2": "no answer"}}
}

func TestLogHasALineForEachChange(t *testing.T) {
	var log strings.Builder
	w, v := &ProgressDisplay{Out: &log}, blank()
	fails := func(try int) func() {
		return func() { v.Nodes[2].Error = fmt.Sprintf("joining: \x1b[2Jtimeout %d; what to do: see journalctl", try) }
	}
	var news []bool
	for _, change := range []func(){
		func() {},
		func() { v.Now = now.Add(time.Minute) },
		func() {
			v.Silent = nil
			v.Store.UID = "u"
			v.Init.Holder = "cp1"
			v.Init.Epoch = 1
			v.Nodes[0].Step, v.Nodes[0].Since = "kubeadm init", now
		},
		func() {
			v.Init.Committed, v.Nodes[2].Step = &rendezvous.Commit{Node: "cp1"}, "joining"
			v.Nodes[0].Close(now)
			v.ControlPlanes[0].Ready = map[string]bool{"cp1": true, "cp2": true} // cp2 is left of the time before a restore
		},
		fails(1), fails(2),
	} {
		change()
		news = append(news, w.Show(now, v, v.Machines(names)))
	}
	const want = `03:04:05 cluster k8s: the control planes are still forming their store
03:04:05 cp1: not heard of yet; waits for cp2
03:04:05 cp2: not heard of yet
03:04:05 w1: not heard of yet; waits for cp2
03:04:05 cluster k8s: kubeadm init is running on cp1 (epoch 1)
03:04:05 cp1: kubeadm init (for 1m)
03:04:05 cp2: not heard of yet; waits for cp1, which runs kubeadm init
03:04:05 w1: not heard of yet; waits for cp1, which runs kubeadm init
03:04:05 cluster k8s: made by cp1
03:04:05 cp1: Ready
03:04:05 cp2: not heard of yet
03:04:05 w1: joining
03:04:05 w1: joining; last error: joining: �[2Jtimeout 1; what to do: see journalctl
03:04:05 w1: joining; last error: joining: �[2Jtimeout 2; what to do: see journalctl
`
	if diff := cmp.Diff(want, log.String()); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]bool{true, false, true, true, true, false}, news); diff != "" {
		t.Errorf("time that passes and an error that repeats are no news:\n%s", diff)
	}
}

func TestLongStepShowsSignsOfLife(t *testing.T) {
	var log, screen strings.Builder
	inLog := &ProgressDisplay{Out: &log}
	onScreen := &ProgressDisplay{Out: &screen, Size: func() (int, int) { return 120, 24 }}
	v := blank()
	for seconds := 0; seconds < 200; seconds += 2 {
		later := now.Add(time.Duration(seconds) * time.Second)
		onScreen.Show(later, v, v.Machines(names))
		if inLog.Show(later, v, v.Machines(names)) && seconds > 0 {
			t.Fatal("a reminder counts as news, so no timeout would end the wait")
		}
	}
	const last = "still waiting, with no change for 3 min; "
	if strings.Count(log.String(), "still waiting") != 3 || !strings.HasSuffix(log.String(), last+"cp1: not heard of yet\n") {
		t.Errorf("the log needs one line a minute:\n%s", &log)
	}
	if !strings.Contains(screen.String(), last) {
		t.Error("the table does not say for how long gen has waited")
	}
}

func TestTerminalIsRedrawn(t *testing.T) {
	var screen strings.Builder
	w, v := &ProgressDisplay{Out: &screen, Size: func() (int, int) { return 70, 24 }}, blank()
	v.Nodes[2].Error = strings.Repeat("long ", 10) + "error; what to do: wait"
	const table = `cluster k8s: 0 of 3 Ready; the control planes are still forming their
  store
NAME  ROLE           READY  STEP              SINCE  WAITS FOR
cp1   control-plane  no     not heard of yet         cp2
cp2   control-plane  no     not heard of yet
w1    worker         no     not heard of yet         cp2
w1: last error: long long long long long long long long long long
  error; what to do: wait
`
	w.Show(now, v, v.Machines(names))
	w.Show(now, v, v.Machines(names))
	if diff := cmp.Diff(table+"\x1b[8A\r\x1b[J"+table, screen.String()); diff != "" {
		t.Error(diff)
	}
	many := crowd(500)
	screen.Reset()
	w.Show(now, v, many)
	if text := screen.String(); strings.Count(text, "\n") >= 24 ||
		!strings.Contains(text, "w499") || !strings.Contains(text, "and 499 more") {
		t.Error(text)
	}
}

// crowd returns machines of which only the last is not Ready.
func crowd(n int) (all []MachineProgress) {
	for i := range n {
		all = append(all, MachineProgress{Name: fmt.Sprint("w", i), Ready: i < n-1})
	}
	return all
}

func TestHealth(t *testing.T) {
	v := blank()
	v.Init.Committed = &rendezvous.Commit{}
	ends := func(days int) rendezvous.CertificateHealth {
		return rendezvous.CertificateHealth{File: "apiserver.crt", NotAfter: now.AddDate(0, 0, days)}
	}
	v.ControlPlanes = []rendezvous.Health{
		{Node: "a", Backups: rendezvous.BackupHealth{EveryHours: 12, Last: now.Add(-3 * time.Hour), Copied: true}, Certificate: ends(300),
			Etcd: rendezvous.EtcdHealth{Version: "3.6.5", Size: 5 << 20, Quota: 2 << 30, HasLeader: true}},
		{Node: "b", Backups: rendezvous.BackupHealth{EveryHours: 12, Last: now.Add(-72 * time.Hour)}, Certificate: ends(3),
			Etcd: rendezvous.EtcdHealth{Version: "3.5.16", Size: 2 << 30, Alarms: []string{"NOSPACE", "NOSPACE"}}},
		{Node: "c", Backups: rendezvous.BackupHealth{EveryHours: 12, Failure: "no space"}, Certificate: ends(-1),
			Problems: []string{"no etcd"}},
	}
	for i := range v.ControlPlanes {
		v.ControlPlanes[i].InCluster, v.ControlPlanes[i].Now = true, now
	}
	v.ControlPlanes[0].Etcd.DiskFree, v.ControlPlanes[0].Etcd.DiskSize = 5<<30, 20<<30
	const want = `CONTROL PLANE  SCHEDULED BACKUP              CERTIFICATES EXPIRE  ETCD                          FREE DISK
a              3h0m ago, copied              2027-10-29, in 300d  5.0 MiB of 2.0 GiB, no alarm  5.0 GiB of 20.0 GiB
b              3d ago, only on this machine  2027-01-05, in 3d    2.0 GiB, alarm NOSPACE        unknown
c              none yet                      2027-01-01, expired  no answer                     unknown
b: a backup is overdue: see systemctl status muster-backup.timer muster-backup.service there
b: the cluster stops when apiserver.crt expires on 2027-01-05: see docs/operate/certificates.md
b: etcd has no quorum: power on more than half of the control planes
b: etcd refuses writes until its alarm is cleared: docs/operate/troubleshooting.md has the steps
c: no etcd
c: the last run for backups failed: no space
c: the cluster stops when apiserver.crt expires on 2027-01-01: see docs/operate/certificates.md
cp2: no answer
`
	if diff := cmp.Diff(want, v.FormatHealthTable()); diff != "" {
		t.Error(diff)
	}
}

func TestNotesOnBackupsAndCAs(t *testing.T) {
	in := func(file string, days int) rendezvous.CertificateHealth {
		return rendezvous.CertificateHealth{File: file, NotAfter: now.AddDate(0, 0, days)}
	}
	for want, h := range map[string]rendezvous.Health{
		"":                          {Certificate: in("apiserver.crt", 200), CA: in("ca.crt", 400)},
		"no backup yet":             {Backups: rendezvous.BackupHealth{EveryHours: 12}},
		"CA ca.crt expires on 2027": {Certificate: in("apiserver.crt", 200), CA: in("ca.crt", 300)},
	} {
		h.Now = now
		if notes := (ClusterView{}).controlPlaneWarnings(h); len(notes) != min(1, len(want)) || !strings.Contains(fmt.Sprint(notes), want) {
			t.Errorf("the notes are %q, want %q", notes, want)
		}
	}
}

// A control plane that still installs its packages refuses connections.
func TestMachineThatIsOnIsNotCalledOff(t *testing.T) {
	v := blank()
	v.Silent["cp2"] = "10.0.0.2:7443 cannot be reached: " + (&net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}).Error()
	for _, text := range []string{DescribeUnreadyMachines(v.Machines(names)), v.FormatHealthTable()} {
		if !strings.Contains(text, "the machine is on") || strings.Contains(text, "switch") {
			t.Errorf("while it refuses connections:\n%s", text)
		}
	}
	if step := v.Machines(names)[1].Step; step != "on, preparing" {
		t.Errorf("its step is %q", step)
	}
	v.Silent["cp2"] = "10.0.0.2:7443 cannot be reached: dial tcp: connect: no route to host"
	text := DescribeUnreadyMachines(v.Machines(names)) + v.FormatHealthTable()
	if !strings.Contains(text, "boot it with its boot config") || strings.Contains(text, "is on") {
		t.Errorf("while it is off:\n%s", text)
	}
}

func TestReminderPointsToTheJournalOfAPreparingMachine(t *testing.T) {
	var log strings.Builder
	display := &ProgressDisplay{Out: &log}
	machines := []MachineProgress{{Name: "cp1", Step: stepPreparing}}
	display.Show(now, blank(), machines)
	display.Show(now.Add(reminderInterval), blank(), machines)
	if !strings.Contains(log.String(), "journalctl -u muster-prepare") {
		t.Errorf("the log has no advice:\n%s", &log)
	}
}
