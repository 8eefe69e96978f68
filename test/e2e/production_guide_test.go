//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// production is the cluster of examples/production. The example's spec is example.yaml, and cluster.yaml is the layer of
// specs/production.yaml.
type production struct {
	*managed
	controlPlanes   []string
	workers         []string
	updates         *updateSource
	writer, shopper *loadClient
	fluxVersion     string // that the cluster has to run
	backups         string // plays /mnt/backups
	summary         strings.Builder
}

func newProduction(t *testing.T, controlPlanes, workers []string) *production {
	t.Helper()
	must(t, checkRoom())
	site := serveProductionSite(t)
	folder := filepath.Join(runs, t.Name())
	c := &cluster{t: t, dir: folder + "/production", kept: filepath.Join(last, t.Name()), started: time.Now()}
	must(t, os.RemoveAll(c.kept))
	t.Cleanup(c.keepResult)
	c.system = debianWith("")
	c.system.layers = []string{"machines/production/root", site.trust, applyBuild + "/debian13/mirror/image", plain13Root}
	c.system.kubectl = prebuilt + "/bin/kubectl"
	a := &managed{cluster: c, site: site, computer: folder, web: shopURL(nodeAddress("w1")), base: "example.yaml"}
	programs := []string{
		absolute(build), absolute(prebuilt + "/bin"), absolute(build + "/helm/bin"), absolute(productionBuild + "/rclone/bin"),
		os.Getenv("PATH"),
	}
	a.environment = []string{
		"MUSTER_SPEC=example.yaml:cluster.yaml", "PATH=" + strings.Join(programs, ":"),
		"HTTPS_PROXY=http://" + proxyAddress, "NO_PROXY=10.77.0.0/24",
		"SSL_CERT_FILE=" + absolute(site.trust+"/usr/local/share/ca-certificates/test.crt"),
		"GIT_AUTHOR_NAME=tester", "GIT_COMMITTER_NAME=tester", "EMAIL=tester@example.com",
	}
	p := &production{managed: a, controlPlanes: controlPlanes, workers: workers, fluxVersion: fluxVersion}
	p.backups = absolute(folder + "/backups")
	t.Cleanup(func() { t.Logf("step, seconds, failed writes, failed requests to the shop:\n%s", &p.summary) })
	return p
}

// bootExample follows docs/boot/production.md until the nodes are Ready. The arguments are those of change.
func (p *production) bootExample(settings string, removed ...string) {
	p.t.Helper()
	p.shell(strings.Join(p.guide("Copy the example"), "\n"))
	p.computer = p.dir
	p.editFiles()
	p.change(settings, removed...)
	p.follow("Pin the chart, and check the downloads")
	p.follow("Render the boot configs")

	p.boot(p.controlPlanes...)
	p.boot(p.workers...)
	p.wait(patience, "a control plane founds the cluster", func() string { return unless(len(p.initialised()) > 0, "none has") })
	p.query("apply", "-f", "machines/prebuilt/corefile.yaml")
	p.ready(p.on()...)
}

// judge waits as long as for a boot. After each start of a machine, its first pod waits until Cilium has compiled its programs,
// and the machines share the host's cores for that.
func (p *production) judge() {
	p.t.Helper()
	p.judgeWithin(patience, p.kubectl)
}

// create follows docs/boot/production.md.
func (p *production) create() {
	p.t.Helper()
	p.bootExample("")
	p.judge() // a node's first pod can take longer here than gen status waits
	p.part("Guide", func() {
		p.follow("Boot the machines")
		p.validateFluxObjects()
		p.simulateFluxSync()
		p.follow("Check that Flux syncs")
		p.awaitCopies(time.Time{})
		p.follow("Verify the backups")
		const withBucketCheck = "backups,no_check_bucket=false:production-backups"
		p.says(p.shell("! rclone --config private/rclone.conf --retries 1 copy site.cfg "+withBucketCheck), "CreateBucket.*AccessDenied")
		p.follow("Monitor the cluster")
		p.everywhere("cat /etc/motd; tree --version", "^This is a production machine.\ntree")
		p.says(p.ofAllNodes("{.status.nodeInfo.containerRuntimeVersion}"), `^containerd://2\.\S+$`)
	})
}

// editFiles is the guide's second step.
func (p *production) editFiles() {
	p.t.Helper()
	must(p.t, os.Rename(p.spec(), filepath.Join(p.dir, p.base)))
	must(p.t, os.WriteFile(p.dir+"/private/rclone.conf", []byte(serveBucket(p.t)), 0o600))
	run(p.t, "cp", "machines/production/debian13-older.yaml", p.dir)
	p.writeSpec(strings.NewReplacer(
		"HELM", digest(p.t, applyBuild+"/mirror/helm.tar.gz"),
		"CILIUM", digest(p.t, ciliumChart(p.t)),
		"FINGERPRINT", trimmed(p.t, applyBuild+"/mirror/kubernetes/FINGERPRINT"),
	).Replace(readSpec(p.t, "production.yaml")))
	for _, name := range p.controlPlanes {
		p.machine(name)
		p.change(fmt.Sprintf("nodes: [{name: %s, role: control-plane, address: %s}]", name, nodeAddress(name)))
	}
	for _, name := range p.workers {
		m := p.machine(name)
		m.device = blankDisk(p.t, filepath.Join(p.dir, "..", name+".img"))
		p.change(fmt.Sprintf(`nodes: [{name: %s, role: worker, address: %s,
  system: {mounts: [{path: /var/lib/data, device: %s, fsType: ext4, format: true}]}}]`, name, nodeAddress(name), m.device))
	}
	p.serveDockerRepository()
	p.updates = p.newUpdateSource()
}

var guideBlock = regexp.MustCompile("(?ms)^```(text)?\n(.*?)^```$")

// guide returns the commands in a section of docs/boot/production.md. In a block with output they follow a dollar sign.
func (p *production) guide(title string) (commands []string) {
	p.t.Helper()
	_, section, _ := strings.Cut(read(p.t, "../../docs/boot/production.md"), ". "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	ours := strings.NewReplacer("MUSTER", absolute("../.."), "/mnt/backups", p.backups)
	for _, block := range guideBlock.FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(block[2]) {
			command, hasPrompt := strings.CutPrefix(strings.TrimSpace(line), "$ ")
			if hasPrompt || block[1] == "" {
				commands = append(commands, ours.Replace(command))
			}
		}
	}
	if len(commands) == 0 {
		p.t.Fatalf("docs/boot/production.md has no command in %q", title)
	}
	return commands
}

// follow runs the commands of a section. FILE stands for the newest backup in the bucket.
func (p *production) follow(title string) {
	p.t.Helper()
	for _, command := range p.guide(title) {
		if strings.Contains(command, "FILE") {
			command = strings.ReplaceAll(command, "FILE", p.awaitCopies(time.Time{}))
		}
		if strings.HasPrefix(command, "gen status -check") {
			p.checkStatus(command)
			continue
		}
		p.shell(command)
	}
}

// checkStatus runs a gen status -check of the guide. It may report only problems of the test host, such as a nearly full disk.
func (p *production) checkStatus(command string) {
	p.t.Helper()
	out := p.shell(command + " || [ $? = 1 ]")
	unavoidable := ofHarness.FindAllString(out, -1)
	p.says(out, fmt.Sprintf(`cluster production: %d problems?\n`, len(unavoidable)))
}

// shell runs commands on the administrator's computer, and demands that they succeed.
func (p *production) shell(commands string) string {
	p.t.Helper()
	return p.startCommand(p.program("bash", "-ec", commands), p.t.Output()).end(0)
}

var backupName = regexp.MustCompile(`production_(\d{8}T\d{6}Z)_\S+`)

// awaitCopies waits until the bucket has a backup that is not older than a time, and returns the name of the newest.
func (p *production) awaitCopies(since time.Time) (newest string) {
	p.t.Helper()
	p.wait(soon, "a backup is copied to the bucket", func() string {
		list := p.shell("rclone --config private/rclone.conf lsf backups:production-backups || :")
		for _, found := range backupName.FindAllStringSubmatch(list, -1) {
			if found[1] >= since.UTC().Format("20060102T150405Z") {
				newest = max(newest, found[0])
			}
		}
		return unless(newest != "", list)
	})
	return newest
}
