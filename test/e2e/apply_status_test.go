//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

const smallQuota = 32 << 20

// gen status -check names each problem of a cluster with one line: an old Kubernetes, a worker from an outdated boot config, a
// near joinUntil, a failing backup, an expiring certificate, a full disk, a stray member of etcd, a full pool, a stopped worker, a
// missing Node, and a full etcd. The pool's only machine dies, and the next one waits for its place.
func TestApply_Status(t *testing.T) {
	a := newManaged(t, takesPods+fmt.Sprintf(`kubernetes: {etcd: {extraArgs: {quota-backend-bytes: "%d"}}}
backup: {command: "test ! -e /run/no-backups && cp {} /var/backups/"}
pools: [{name: burst, role: worker, maxNodes: 1}]`, smallQuota), "w1")
	a.gen()
	for _, name := range []string{"cp1", "w1", "p1", "p2"} {
		a.machine(name) // a machine ends with the test that has made it
	}
	serveDHCP(t, "10.77.0.200", "10.77.0.210")
	a.up("cp1", "w1")
	a.part("Sound", a.hasSoundStatus)
	a.part("Spec", a.noticesChangedSpec)
	a.part("Cordon", a.noticesCordon)
	a.part("Backup", a.noticesFailedBackup)
	a.part("ControlPlane", a.noticesControlPlane)
	a.part("Machines", a.noticesMachines)
	a.part("Etcd", a.noticesFullEtcd)
}

// ofHarness matches the problems that a case cannot avoid: its Kubernetes ages, and its disk is the host's.
// They count only where a check asks for them.
var ofHarness = regexp.MustCompile(`has had no security fixes|the disk of etcd has only`)

// aboutRuns matches what gen status says about the last runs, which many cases stop on purpose.
var aboutRuns = regexp.MustCompile(`the last run (has|was) |the latest plan was refused`)

// hasProblems waits until gen status -check has one problem for each pattern, in that order, and no other.
func (c *cluster) hasProblems(patterns ...string) {
	c.t.Helper()
	want := regexp.MustCompile("^" + strings.Join(patterns, ".*\n") + ".*$")
	c.wait(soon, fmt.Sprintf("gen status -check says %q", patterns), func() string {
		gen := exec.Command(build+"/gen", "status", "-check", "-json", "-spec", c.spec())
		gen.Env = append(os.Environ(), "HOME="+c.dir)
		var warnings strings.Builder
		gen.Stderr = &warnings
		out, failure := gen.Output()
		var answer struct {
			Problems []struct{ Machine, Text string }
		}
		if err := json.Unmarshal(out, &answer); err != nil || strings.Contains(warnings.String(), "are not looked for") {
			return fmt.Sprint(failure, err, warnings.String())
		}
		if code := gen.ProcessState.ExitCode(); code != min(1, len(answer.Problems)) {
			c.t.Fatalf("exit code %d with the problems %v", code, answer.Problems)
		}
		var lines []string
		for _, p := range answer.Problems {
			if strings.Contains(want.String(), ofHarness.FindString(p.Text)) && !aboutRuns.MatchString(p.Text) {
				lines = append(lines, p.Machine+": "+p.Text)
			}
		}
		text := strings.Join(lines, "\n")
		return unless(len(lines) == len(patterns) && want.MatchString(text), text)
	})
}

// hasSoundStatus checks that gen status finds no problem, although each Node names its boot config.
func (c *cluster) hasSoundStatus() {
	c.t.Helper()
	digests, err := c.nodes("{.metadata.annotations.muster-boot-config}")
	must(c.t, err)
	for _, m := range c.machines {
		if m.running() {
			c.says(m.name+" "+digests[m.name], " [0-9a-f]{8}$")
		}
	}
	c.hasProblems()
}

func (a *managed) noticesChangedSpec() {
	restore := a.saveSpec()
	a.change(`worker: {system: {sysctl: {net.ipv4.tcp_keepalive_probes: "4"}}}`)
	a.hasProblems("w1: the spec has changed since its boot config")
	a.says(a.operator(0, "status"), `(?s)w1 +worker +joined +yes.*\nw1: the spec has changed since its boot config`)
	restore()
	a.change("packages: {extra: [tree]}")
	a.hasProblems("cp1: the spec has changed since its boot config", "w1: the spec has changed since its boot config")
	restore()
	until := time.Now().AddDate(0, 0, 20).UTC().Format(time.RFC3339)
	a.change(`pools: [{name: burst, role: worker, maxNodes: 1, joinUntil: "`+until+`"}]`, "pools")
	a.hasProblems("burst: the pool's joinUntil is on")
	restore()
}

func (a *managed) noticesCordon() {
	a.query("annotate", "node", "w1", "muster-apply-cordoned=true")
	a.hasProblems("w1: gen apply, drain or remove has cordoned it")
	a.query("annotate", "node", "w1", "muster-apply-cordoned-")
}

func (a *managed) noticesFailedBackup() {
	a.root("cp1", "touch /run/no-backups; rendezvous backup || :")
	a.hasProblems("cp1: the last run for backups failed")
	a.root("cp1", "rm /run/no-backups; rendezvous backup")
	a.hasProblems()
}

func (a *managed) noticesControlPlane() {
	a.hasProblems(": Kubernetes 1.33 has had no security fixes")

	pki := a.machine("cp1").path("etc/kubernetes/pki/front-proxy-")
	setDaysLeft(a.t, pki+"client", pki+"ca", 10, 365)
	a.hasProblems("cp1: the cluster stops when front-proxy-client.crt expires .* its renewal is overdue")
	setDaysLeft(a.t, pki+"client", pki+"ca", 300, 365)

	// etcd's container keeps the folder that it has.
	a.root("cp1", "mount --make-rprivate /var/lib/etcd; mount -t tmpfs -o size=1m full /var/lib/etcd; fallocate -l 1000k /var/lib/etcd/a")
	a.root("cp1", "systemctl restart muster-rendezvous")
	a.hasProblems("cp1: the disk of etcd has only 24 KiB")
	a.root("cp1", "umount /var/lib/etcd; systemctl restart muster-rendezvous")

	const members = "cd /etc/kubernetes/pki/etcd; curl -fsS --cacert ca.crt --cert peer.crt --key peer.key " +
		"https://127.0.0.1:2379/v3/cluster/member/"
	added := a.root("cp1", members+`add -d '{"peerURLs": ["https://10.77.0.19:2380"], "isLearner": true}'`)
	a.hasProblems(": etcd has a member that has never started")
	a.root("cp1", members+"remove -d '{"+regexp.MustCompile(`"ID":"\d+"`).FindString(added)+"}'")
	a.hasProblems()
}

func (a *managed) noticesMachines() {
	a.root("w1", "systemctl stop kubelet") // Kubernetes notices that while the pool's machine boots
	a.fromPool("burst", "p1")
	a.boot("p1")
	a.await(patience, "p1", "get", "nodes", "-l", "node-restriction.kubernetes.io/muster-pool=burst", "-o", "name")
	a.hasProblems("w1: NotReady")

	a.query("delete", "node", "w1")
	a.hasProblems("w1: it is in the spec and not in the cluster; its Node was deleted")
	a.restart((*machine).stop, "w1") // its new Node has another pod subnet, which running pods would not get

	a.machine("p1").cut(a.t)
	a.fromPool("burst", "p2")
	a.boot("p2")
	a.wait(patience, "p2 is refused", func() string { return a.machine("p2").hasSaid("pool burst is full") })
	a.says(a.verdict(), "p2: it asks to join, and is refused: pool burst is full")
	a.command(0, "remove", "-yes", "-off", "p1")
	a.isRefused("p1")
	a.ready("cp1", "w1", "p2")
	a.lacks(a.operator(0, "status"), `(?m)^p1 `)
	a.hasProblems("w1: its Node does not name its boot config")
	a.apply(0, "-yes", "w1")
	a.hasProblems()
}

func (a *managed) noticesFullEtcd() {
	file := filepath.Join(a.dir, "filling")
	must(a.t, os.WriteFile(file, []byte(strings.Repeat("x", 900<<10)), 0o600))
	for i := 0; a.etcdSize() < smallQuota*82/100; i++ {
		a.mustKubectl("create", "configmap", fmt.Sprint("filling-", i), "--from-file="+file)
	}
	a.hasProblems(`cp1: etcd uses \S+ MiB of 32.0 MiB, of which`)
	for i := 0; a.etcdSize() < 2*smallQuota; i++ {
		if _, err := a.kubectl("create", "configmap", fmt.Sprint("more-", i), "--from-file="+file); err != nil {
			break
		}
	}
	a.says(a.operator(1, "status", "-check"), "cp1: etcd refuses writes")
	a.machine("cp1").cut(a.t)
	a.says(a.operator(3, "status", "-check"), "no control plane answers")
}

func (a *managed) etcdSize() int {
	size := regexp.MustCompile(`"size": (\d+)`).FindStringSubmatch(a.operator(0, "status", "-json"))
	if size == nil {
		a.t.Fatal("gen status tells no size of etcd")
	}
	bytes, err := strconv.Atoi(size[1])
	must(a.t, err)
	return bytes
}
