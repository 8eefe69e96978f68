//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The commands of docs/operate/lifecycle.md run as they are written. They make a cluster with gen up, change it, upgrade it,
// replace its worker, back it up, and restore it on blank machines. The host reaches the internet only through a proxy
// on its loopback. Before and after the upgrade gen apply -local changes nothing, and the machines return after gen
// down and gen up. The real cluster's addresses, backups, out/ and secrets stay untouched. QEMU and the disk image are
// stand-ins: each guest is a container, which boots from the files of gen's seed ISO and has its only NIC in gen's
// network. So the spec gets their system, versions and settings.
func TestApply_Lifecycle(t *testing.T) {
	sections := strings.Split(trimmed(t, "../../docs/operate/lifecycle.md"), "\n## ")[1:]
	firstSpec := tourBlock.FindStringSubmatch(sections[0])[2]
	r := &tour{laptop: newLaptop(t, firstSpec, "8080"), sections: sections}

	begin := time.Now()
	r.says(r.follow("Make the cluster"), "new machines use the proxy 127.0.0.1:")
	r.describeSince(begin, r.get("node/k8s-master", runtimeVersionField))
	r.hasVersion(olderVersion)
	r.serves()
	deployment := r.get("deployment/web", "{.metadata.uid}")

	r.shell(0, "gen render") // for a real cluster of the same spec
	r.changesNothing()

	r.follow("Change it")
	r.workerIsChanged()

	r.rehearsesUpgrade(func() string { return r.follow("Upgrade it") })
	r.changesNothing()
	r.returnsAfterDown()
	must(t, os.RemoveAll(r.dir+"/out")) // the page's readers have none

	const identity = "{.status.nodeInfo.machineID} {.metadata.uid}"
	worker := r.get("node/k8s-node1", identity)
	r.follow("Replace a node")
	if r.get("node/k8s-node1", identity) == worker {
		t.Errorf("the worker is still %s", worker)
	}
	r.workerIsChanged()
	r.hasVersion(newerVersion)
	r.serves()

	r.follow("Back it up")
	r.follow("Lose it, and restore it")
	if now := r.get("deployment/web", "{.metadata.uid}"); now != deployment {
		t.Errorf("the Deployment is %s, and the backup has %s", now, deployment)
	}
	r.workerIsChanged()
	r.hasVersion(newerVersion)
	r.serves()
	r.trustsNewCA()
	r.judgeWith(func(args ...string) (string, error) {
		kubectl := r.bash(r.exports + `kubectl "$@"`)
		kubectl.Args = append(append(kubectl.Args, "bash"), args...)
		out, err := kubectl.Output()
		return string(out), err
	})

	r.follow("Clean up")
	if len(r.on()) > 0 || len(r.sections) > 0 {
		t.Errorf("these machines are still on: %v; sections of the page that have not run: %d", r.on(), len(r.sections))
	}
}

// tour is a laptop on which somebody follows docs/operate/lifecycle.md.
type tour struct {
	*laptop
	sections []string // those that have not run yet
	exports  string   // the page's lines that set variables, which each later line needs
}

var tourBlock = regexp.MustCompile("(?ms)^```(yaml)?\n(.*?)^```$")

// follow does what each block of the next section says, and returns the output of its commands.
func (r *tour) follow(title string) (said string) {
	r.t.Helper()
	if len(r.sections) == 0 || !regexp.MustCompile(`^\d\. `+title+`\n`).MatchString(r.sections[0]) {
		r.t.Fatalf("the next section of docs/operate/lifecycle.md is not %q", title)
	}
	blocks := tourBlock.FindAllStringSubmatch(r.sections[0], -1)
	r.sections = r.sections[1:]
	for _, block := range blocks {
		language, text := block[1], block[2]
		switch {
		case language == "":
			for line := range strings.Lines(text) {
				said += r.enter(strings.TrimSpace(line))
			}
		case strings.HasPrefix(text, "apiVersion:"): // newLaptop has written it
		case strings.Contains(text, "version:"):
			r.setVersion(newerVersion)
		default:
			r.change(strings.TrimPrefix(text, "spec:\n"))
		}
	}
	return said
}

// enter runs one line of the page.
func (r *tour) enter(line string) (said string) {
	r.t.Helper()
	switch {
	case strings.HasPrefix(line, "export "):
		r.exports += line + "; "
	case strings.Contains(line, " -dry-run"):
		said = r.shell(1, r.exports+line) // there is something to do
	default:
		said = r.shell(0, r.exports+line)
	}
	r.wipeDeleted()
	return said
}

// wipeDeleted takes the disk from each guest whose machine gen has deleted. The stand-in for QEMU has no real disk.
func (r *tour) wipeDeleted() {
	r.t.Helper()
	for _, g := range r.guests {
		if _, err := os.Stat(g.folder); err == nil || g.booted.IsZero() {
			continue
		}
		r.wait(soon, g.name+" is off", func() string {
			g.obey(r.t)
			return unless(g.host == nil, "it still runs")
		})
		g.wipe(r.t)
	}
}

// get returns fields of an object. It tries again if kubectl fails, because the API server may be restarting.
func (r *tour) get(object, fields string) (value string) {
	r.t.Helper()
	r.wait(soon, "kubectl gets "+object, func() string {
		out, err := r.bash(r.exports + "kubectl get " + object + " -o jsonpath='" + fields + "'").Output()
		value = string(out)
		return unless(err == nil && value != "", "kubectl fails, or prints nothing")
	})
	return value
}

// workerIsChanged waits until the worker has the label and the room of the page's change.
func (r *tour) workerIsChanged() {
	r.t.Helper()
	r.wait(soon, "the worker has its label, and room for 150 pods", func() string {
		is := r.get("node/k8s-node1", `{.metadata.labels.example\.com/disk} {.status.capacity.pods}`)
		return unless(is == "ssd 150", is)
	})
}

// trustsNewCA checks the pods that start first in the restored cluster. kube-proxy is Ready even if it cannot call the API.
func (r *tour) trustsNewCA() {
	r.t.Helper()
	r.wait(soon, "a pod reaches nginx by the name of its service", func() string {
		call := "kubectl exec deployment/web -- busybox wget -q -O- http://web.default.svc.cluster.local/"
		out, err := r.bash(r.exports + call).CombinedOutput()
		return unless(err == nil, string(out))
	})
	r.lacks(r.shell(0, r.exports+"kubectl -n kube-system logs -l k8s-app=kube-proxy --tail=-1"), "unknown authority")
}
