//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"muster/internal/base/durable"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/secrets"
	"muster/test/support/clustertest"
)

const caOfW1 = "nodes/w1/files/etc/muster/rendezvous/ca.crt"

var startOnly = []string{"up", "-image", "image.raw", "-timeout", "1ms"}

// inOwnNetwork is inOwnProcess in a network namespace without a way out, which has the address.
func inOwnNetwork(t *testing.T, address string) bool {
	if !hasNamespaces() {
		t.Skip("no network namespace can be made")
	}
	return inOwnProcess(t, ownNetwork(address)...)
}

func stateFile(name string) string { return filepath.Join(os.Getenv(vm.StateDirEnvVar), "k8s", name) }

// filesIn returns the names and contents of all files below a folder.
func (d *desk) filesIn(folder string) string {
	var all strings.Builder
	d.must(fs.WalkDir(os.DirFS(d.path(folder)), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all.WriteString(path + "\n" + d.read(filepath.Join(folder, path)))
		}
		return err
	}))
	return all.String()
}

type anyMembers struct{}

func (anyMembers) CanRemove(string) error               { return nil }
func (anyMembers) Remove(context.Context, string) error { return nil }

// runKubernetes gives the control plane a cluster, which revoke and reopen need.
func (d *desk) runKubernetes() *clustertest.Kubernetes {
	k := clustertest.New("k8s")
	k.Init("cp1")
	d.service.Cluster = clustertest.Certain(k)
	d.service.Members = anyMembers{}
	return k
}

func TestTargetDoesNotDependOnWhatRuns(t *testing.T) {
	if !inOwnNetwork(t, "10.0.0.1") {
		return
	}
	d, gen := withMachines(t)
	d.runKubernetes()
	realPlane, err := net.Listen("tcp", "10.0.0.1:7443")
	d.must(err)
	defer realPlane.Close()
	var calls atomic.Int32
	go func() {
		for {
			c, err := realPlane.Accept()
			if err != nil {
				return
			}
			calls.Add(1)
			c.Close()
		}
	}()
	check := func(commands map[string]bool) {
		t.Helper()
		for command, wantReal := range commands {
			var said bytes.Buffer
			d.options(&said).run(t.Context(), strings.Fields(command))
			if called := calls.Swap(0) > 0; called != wantReal {
				t.Errorf("gen %s has called the real control plane: %v\n%s", command, called, &said)
			}
		}
	}
	withMachines := map[string]bool{"reopen w1": false, "reopen -local -force w1": false, "revoke w1": false, "revoke -local w1": false,
		"kubeconfig -user bob": false, "kubeconfig -revoke bob": false, "status": false, "backup -local mine/": false,
		"backup nightly/": false, "backup -real nightly/": true,
		"status -real": true, "revoke -real w1": true, "reopen -via 10.0.0.1 w1": true}
	gen(3, `started w1`, startOnly...)
	check(withMachines)
	gen(0, `powered off`, "down")
	check(withMachines)
	gen(0, `deleted w1.* reopen NODE -local`, "down", "-delete", "w1")
	check(withMachines)
	gen(3, `the virtual machines of k8s are off: \S+ up starts them`, "reopen", "w1", "-local")
	d.must(os.WriteFile(stateFile("cluster.json"), []byte("{"), 0o600))
	check(withMachines)
	gen(0, `deleted cp1`, "down", "-cluster", "k8s", "-delete")
	check(map[string]bool{"reopen -local w1": false, "status -local": false, "reopen w1": true, "revoke w1": true, "status": true})
}

func TestChangesNameTheirCluster(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	d.runKubernetes()
	gen(3, `started w1`, startOnly...)
	const last = `\ngen: done in the virtual machines of gen up for k8s, not in the real cluster\n$`
	gen(0, `wrote \S+/.kube/k8s.local.kubeconfig.*`+last, "kubeconfig", "-user", "bob", "-local")
	if !strings.Contains(d.read(".kube/k8s.local.kubeconfig"), "name: bob@k8s.local\n") {
		t.Error("the context has the name of the real cluster's")
	}
	gen(2, `add -real for the real cluster, or -local`, "apply", "-yes")
	gen(2, `-kubeconfig and -server are for the real cluster`, "apply", "-yes", "-local", "-kubeconfig", "theirs")
	gen(3, `looking in the virtual machines.*needs Kubernetes 1.31`, "apply", "-yes", "-local")
	gen(2, `add -real for the real cluster, or -local`, "revoke", "w1")
	gen(2, `add -real for the real cluster, or -local`, "kubeconfig", "-revoke", "bob")
	gen(2, `up -restore file restores new virtual machines, and \S+ restore file -real the real`, "restore", "file")
	gen(2, `restore file -out prod -signer cp9 -real the real`, "restore", "file", "-out", "prod", "-signer", "cp9")
	gen(2, `use only one of them`, "revoke", "w1", "-local", "-via", d.address)
	gen(0, `node w1 is revoked`+last, "revoke", "w1", "-local")
	gen(3, "`\\S+ reopen w1 -local`", "status", "-wait", "-timeout", "1ms", "-local")
	gen(0, `node w1 is reopened`+last, "reopen", "w1", "-local")
	gen(0, `no rights any more.*`+last, "kubeconfig", "-revoke", "bob", "-local")
	gen(0, `wrote file.*`+last, "backup", "file", "-local")

	// Advice about the real cluster leads there, although it has virtual machines.
	gen(0, ` status -wait -real\n`, "-out", "second")
	d.must(os.WriteFile("cluster.yaml", []byte(strings.Replace(d.read("cluster.yaml"), "name: w1", "name: w2", 1)), 0o644))
	gen(0, ` revoke nodes/w1 -real`, "-out", "out")
}

// One rule: whoever has virtual machines and may have real ones names the cluster.
func TestEveryCommandAsksForTheCluster(t *testing.T) {
	if !inOwnNetwork(t, "10.0.0.1") {
		return
	}
	d, gen := withMachines(t)
	d.runKubernetes()
	gen(3, `started w1`, startOnly...)
	for _, command := range []string{"status", "status -check", "status -wait", "kubeconfig -user bob", "kubeconfig -revoke bob",
		"backup file", "backup -key", "backup -check file", "reopen w1", "revoke w1", "apply -yes", "remove -yes w1"} {
		gen(exitUsage, `add -real for the real cluster, or -local for the virtual machines\nusage`, strings.Fields(command)...)
	}
	if said := gen(0, ``, "status", "-local"); strings.Contains(said, "-real") {
		t.Errorf("the cluster is named, and gen says\n%s", said)
	}
}

func TestRealClusterIsNamedToo(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.runKubernetes()
	d.gen(0, `node w1 is revoked\ngen: .* new list under revoked.*\ngen: done in the real cluster k8s at 127.0.0.1\n$`, "revoke", "w1")
}

// The spec of gen init has addresses that no real machine has.
func TestExampleSpecNeedsNoFlag(t *testing.T) {
	if !inOwnNetwork(t, "192.0.2.1") {
		return
	}
	d, gen := withMachines(t)
	d.must(os.WriteFile("cluster.yaml", []byte(strings.ReplaceAll(d.read("cluster.yaml"), "10.0.0.", "192.0.2.")), 0o644))
	gen(3, `started w1`, startOnly...)
	gen(0, `powered off`, "down")
	gen(3, `virtual machines of k8s are off`, "backup", "file")
	gen(3, `virtual machines of k8s are off`, "revoke", "w1")
}

func TestClustersRefuseEachOther(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d := newDesk(t)
	bundle, err := secrets.Load(d.path("cluster.secrets"))
	d.must(err)
	d.gen(0, ``, "backup", "real.age")
	_, gen := withMachinesAt(t, d)
	d.addToSpec("  secretsFingerprint: " + bundle.Fingerprint() + "\n")
	gen(3, `started cp1`, startOnly...)
	gen(3, `uses other secrets`, "status", "-local") // the real control plane is behind the forwarded port
	if d.read(stateFile("boot-configs/"+caOfW1)) == d.read("out/"+caOfW1) {
		t.Error("the virtual machines trust the real cluster's CA")
	}
	d.becomeLocal()
	d.join()
	d.gen(3, `uses other secrets`, "status")
	gen(0, `wrote local.age`, "backup", "-local", "local.age")
	gen(3, `real.age is a backup of the real cluster, and not of the virtual`, "backup", "-local", "-check", "real.age")
	gen(0, `deleted`, "down", "-delete")
	gen(3, `local.age is a backup of the virtual machines of gen up`, "backup", "-check", "local.age")
	d.gen(3, `local.age is a backup of the virtual machines of gen up`, "restore", "local.age")
	gen(0, `local.age is good`, "backup", "-local", "-check", "local.age")
}

// Terraform makes and destroys real machines by out/manifest.json.
func TestUpLeavesOutAlone(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	before := d.filesIn("out")
	small := strings.Replace(d.read("cluster.yaml"), ", {name: w1, role: worker, address: 10.0.0.2}", "", 1)
	d.must(os.WriteFile("small.yaml", []byte(small), 0o644))
	said := gen(3, `started cp1`, append(startOnly, "-spec", "small.yaml", "-secrets", "cluster.secrets")...)
	if d.filesIn("out") != before || strings.Contains(said, "revoke") {
		t.Errorf("gen up has changed the list of the real machines, or asks to revoke one:\n%s", said)
	}
	if !strings.Contains(d.read(stateFile("cluster.json")), `"10.0.0.2/32"`) {
		t.Error("the machines can reach the real w1")
	}
}

func TestUpReachesRealStorageOnlyOnRequest(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	d.addToSpec(`  backup: {command: "rclone copy {} s3:backups"}
  worker: {system: {mounts: [{device: "192.0.2.50:/export", path: /srv/data, fsType: nfs}]}}
`)
	reaches := func() (found []string) {
		seeds := d.filesIn(stateFile("boot-configs"))
		for _, word := range []string{"s3:backups", "192.0.2.50"} {
			if strings.Contains(seeds, word) {
				found = append(found, word)
			}
		}
		return found
	}
	gen(3, `leaves backup.command out.*does not mount 192.0.2.50:/export.*started w1`, startOnly...)
	if found := reaches(); len(found) > 0 {
		t.Errorf("the machines have %q", found)
	}
	d.runKubernetes()
	gen(3, `leaves backup.command out.*does not mount 192.0.2.50:/export.*looking in`, "apply", "-local", "-dry-run")
	gen(0, `deleted`, "down", "-delete")
	gen(3, `machines run backup.command.*machines mount 192.0.2.50:/export`, append(startOnly, "-real-storage")...)
	if found := reaches(); len(found) != 2 {
		t.Errorf("the machines have %q", found)
	}
	if !strings.Contains(d.read(stateFile("cluster.json")), `"RealStorage"`) {
		t.Error("the ports of storage servers stay closed")
	}
	gen(3, `cp1 was created with -real-storage, and keeps using backup.command`, "up", "-timeout", "1ms")
}

func TestUpIsolatesPodsWithPrivateAddons(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	const manifest = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"
	outside := filepath.Join(t.TempDir(), "private.yaml")
	d.must(os.WriteFile(outside, []byte(manifest), 0o600))
	d.must(os.Symlink(outside, "private.yaml"))
	d.must(os.WriteFile("public.yaml", []byte(manifest), 0o644))
	d.addToSpec("  manifests:\n    - ./public.yaml\n")
	if said := gen(3, `started w1`, startOnly...); strings.Contains(said, "-real-network") {
		t.Errorf("a plain cluster is isolated:\n%s", said)
	}
	d.addToSpec("    - ./private.yaml\n")
	d.runKubernetes()
	gen(3, `private.yaml is private.* up first`, "apply", "-local", "-dry-run")
	gen(3, `has private add-on values, so pods`, "up", "-timeout", "1ms")
	gen(3, `looking in`, "apply", "-local", "-dry-run")
	if said := gen(3, ``, "up", "-timeout", "1ms", "-real-network"); strings.Contains(said, "private add-on values") {
		t.Errorf("the flag does not end the isolation:\n%s", said)
	}
}

func TestUpNeedsConsentForPrivateCommands(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	private := filepath.Join(t.TempDir(), "private.yaml")
	d.must(os.WriteFile("token", []byte("only-for-tests"), 0o600))
	public := d.read("cluster.yaml")
	const tokenFile = "  files: [{path: /etc/token, mode: '0600', source: ./token}]\n"
	withPrivate := append(slices.Clone(startOnly), "-spec", private, "-spec", "cluster.yaml")
	for _, text := range []string{
		"spec: {commands: {after: [echo only-for-tests]}}",
		"spec: {worker: {units: [{name: vpn.service, contents: \"[Service]\\nExecStart=/bin/echo only-for-tests\\n\"}]}}",
		"spec: {cloudConfig: [{text: 'runcmd: [echo only-for-tests]'}]}",
	} {
		d.must(os.WriteFile(private, []byte(text), 0o600))
		said := gen(3, `private.yaml is private.* add -real-network`, append(withPrivate, "-real-host-network")...)
		if strings.Contains(said, "only-for-tests") {
			t.Errorf("gen quotes the private file:\n%s", said)
		}
	}
	d.addToSpec(tokenFile + "  commands: {after: [cat /etc/token]}\n")
	gen(3, `token is private.* add -real-network`, startOnly...)
	if local.HasMachines("k8s") {
		t.Fatal("a refused run has created machines")
	}

	// A public command that does not name the private file needs no flag, and neither do machines that exist.
	d.must(os.WriteFile("cluster.yaml", []byte(public+tokenFile+"  commands: {after: [echo public]}\n"), 0o644))
	gen(3, `started w1`, startOnly...)
	if said := gen(3, ``, withPrivate...); strings.Contains(said, "add -real-network") {
		t.Errorf("existing machines need the flag:\n%s", said)
	}
	gen(0, ``, "down", "-delete")
	gen(3, `started w1`, append(withPrivate, "-real-network")...)
}

func TestApplyLocalNeedsConsentForPrivateUnits(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	gen(3, `started w1`, startOnly...)
	d.runKubernetes()
	private := filepath.Join(t.TempDir(), "private.yaml")
	withPrivate := func(args ...string) []string { return append(args, "-spec", private, "-spec", "cluster.yaml") }
	d.must(os.WriteFile(private, []byte("spec: {commands: {after: [echo only-for-tests]}}"), 0o600))
	gen(3, `looking in`, withPrivate("apply", "-local", "-dry-run")...)

	const unit = `spec: {worker: {units: [{name: vpn.service, contents: "[Service]\nExecStart=/bin/echo only-for-tests\n"}]}}`
	d.must(os.WriteFile(private, []byte(unit), 0o600))
	gen(3, `private.yaml is private, and w1 .* up .*-real-network`, withPrivate("apply", "-local", "-dry-run")...)
	gen(3, ``, withPrivate("up", "-timeout", "1ms", "-real-network")...)
	gen(3, `looking in`, withPrivate("apply", "-local", "-dry-run")...)
}

func TestUpRefusesHostNetworkNextToPrivateAddons(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	outside := filepath.Join(t.TempDir(), "agent.yaml")
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: agent}\nspec:\n  containers: [{name: agent, image: agent:1}]\n"
	d.must(os.WriteFile(outside, []byte(pod+"  # hostNetwork: true\n"), 0o600))
	d.must(os.Symlink(outside, "agent.yaml"))
	before := d.read("cluster.yaml")
	d.addToSpec("  manifests: [./agent.yaml]\n")
	gen(3, `has private add-on values.*started w1`, startOnly...)
	d.runKubernetes()

	d.must(os.WriteFile(outside, []byte(pod+"  hostNetwork: true\n"), 0o600))
	d.must(os.WriteFile("cluster.yaml", []byte(before), 0o644))
	digest := "sha256: " + strings.Repeat("a", 64)
	d.addToSpec("  manifests: [./agent.yaml, {url: 'https://files.example.com/csi.yaml', " + digest + "}]\n" +
		"  charts: [{name: cloud, chart: 'https://files.example.com/cloud.tgz', " + digest + "}]\n")
	const refusal = `agent.yaml is private.*: ./agent.yaml, csi.yaml and cloud\. .* up -real-host-network`
	gen(3, refusal, "apply", "-local", "-dry-run")
	gen(3, refusal, "up", "-timeout", "1ms")
	gen(3, `has private add-on values`, "up", "-timeout", "1ms", "-real-host-network")
	gen(3, `has private add-on values`, "up", "-timeout", "1ms")
	gen(3, `looking in`, "apply", "-local", "-dry-run")
}

func TestUpRestoresRealBackupWithNewKeys(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d := newDesk(t)
	d.gen(0, ``, "backup", "real.age")
	realPlane := d.plane
	before := d.filesIn("out") + d.read("real.age")
	d.becomeLocal()
	d.plane.Joined.Store(false)
	d.off()
	_, gen := withMachinesAt(t, d)
	d.must(os.WriteFile("cut.age", []byte(d.read("real.age")[:1000]), 0o600))
	gen(3, `cut short`, append(startOnly, "-restore", "cut.age")...)
	d.pipeSpec()
	said := gen(3, `has the backup's Secrets.*started cp1.*restore is not finished`,
		append(startOnly, "-restore", "real.age", "-spec", "-")...)
	if strings.Contains(said, "started w1") {
		t.Error("w1 boots while the backup's Node has its name")
	}
	var mark backup.RestoreMarker
	d.must(durable.ReadJSON(stateFile("boot-configs/nodes/cp1/files"+backup.RestoreMarkerPath), &mark))
	d.plane.WriteJSON(backup.RestoreMarkerPath, mark)
	d.boot(d.plane)
	gen(3, `cp1 has the backup`, "up", "-timeout", "1ms")

	var pki []string
	for _, name := range kubernetes.Shared {
		pki = append(pki, "pki/"+name)
	}
	kept := map[string]string{}
	for _, name := range pki {
		kept[name] = d.read(d.plane.Path(name))
	}
	mark.PeerURL = "https://127.0.0.1:2380"
	d.must(d.plane.RestoreBeforeInit(mark, t.TempDir()+"/etcd"))
	for _, name := range pki {
		if restored := d.read(d.plane.Path(name)); restored == d.read(realPlane.Path(name)) || restored == kept[name] {
			t.Errorf("%s is not a new one", name)
		}
		d.plane.Write(name, []byte(kept[name])) // the stand-in for the API server has these
	}

	d.join()
	cluster := d.runKubernetes()
	cluster.SetNode("w1", rendezvous.NodeObject{UID: "of the backup", Ready: true})
	gen(0, ``, "revoke", "-local", "w1") // so that the store knows w1, as after a real restore
	said = gen(3, `cp1: Ready.*started w1.*w1: reopened`, "up", "-restore", "real.age", "-timeout", "1ms")
	if _, err := os.Stat(stateFile("restoring.age")); err == nil || strings.Contains(said, "boot config of") {
		t.Errorf("the copy of the backup is left, or a boot config seems to have changed:\n%s", said)
	}
	if slices.Contains(cluster.NodeNames(), "w1") {
		t.Error("the backup's Node keeps the blank w1 out")
	}
	gen(3, `restored from real.age already`, "up", "-restore", "real.age", "-timeout", "1ms")
	gen(0, ``, "backup", "-local", "other.age")
	gen(3, `a restore needs blank machines`, "up", "-restore", "other.age")
	if d.filesIn("out")+d.read("real.age") != before {
		t.Error("out/ or the backup has changed")
	}
}

func TestUpKeepsOtherContextsOfItsKubeconfig(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	gen(3, `started w1`, startOnly...)
	gen(0, ``, "kubeconfig", "-user", "bob", "-merge", stateFile("kubeconfig"), "-local")
	d.plane.SetReady("cp1", true)
	d.plane.SetReady("w1", true)
	gen(0, `--context local@k8s get nodes`, "up")
	gen(0, `deleted`, "down", "-delete")
	if !strings.Contains(d.read(stateFile("kubeconfig")), "bob@k8s") {
		t.Error("the other context is lost")
	}
	d.must(os.RemoveAll(stateFile("")))
}

func TestBackupDir(t *testing.T) {
	t.Parallel()
	rehearsal := local.RunningCluster{Machines: &vm.Cluster{Dir: "/state/k8s"}}
	inCI := environment{"CI": "true"}
	for _, c := range []struct {
		flags applyFlags
		env   environment
		want  string // empty if gen must ask for -backup
	}{
		{applyFlags{}, environment{"CI": "false", "HOME": "/tmp/home"}, stateFile("real-backups")},
		{applyFlags{}, inCI, ""},
		{applyFlags{}, environment{"JENKINS_URL": "https://ci.example.com/"}, ""},
		{applyFlags{}, environment{"HOME": "/tmp"}, ""},
		{applyFlags{backupFlag: "mine", backupFlagSet: true}, inCI, "mine"},
		{applyFlags{running: rehearsal}, inCI, "/state/k8s/backups"},
		{applyFlags{backupFlag: "mine", backupFlagSet: true, running: rehearsal}, nil, "mine"},
	} {
		c.flags.services = newServices(released(""))
		c.flags.proc.getenv = c.env.get
		got, err := c.flags.backupDir("k8s")
		if got != c.want || errors.As(err, new(usageError)) != (c.want == "") {
			t.Errorf("with %v, the backup goes to %q (%v), want %q", c.env, got, err, c.want)
		}
	}
}
