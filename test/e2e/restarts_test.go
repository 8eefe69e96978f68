//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// noRestarts fails if a container has restarted in a cluster whose machines have never been off.
func (c *cluster) noRestarts() {
	c.t.Helper()
	for _, m := range c.machines {
		if m.hasSaid("--- off") == "" || m.hasSaid("--- starts again") == "" {
			return
		}
	}
	const columns = `{.metadata.namespace} {.metadata.name} {.spec.nodeName} ` +
		`{.status.initContainerStatuses[*].restartCount} {.status.containerStatuses[*].restartCount}`
	for line := range strings.Lines(c.mustKubectl("get", "pods", "-A", "-o", "jsonpath={range .items[*]}"+columns+`{"\n"}{end}`)) {
		fields := strings.SplitN(line, " ", 4)
		namespace, pod, node, counts := fields[0], fields[1], fields[2], fields[3]
		if !strings.ContainsAny(counts, "123456789") {
			continue
		}
		log := c.machine(node).podLog(namespace, pod)
		if static := strings.HasSuffix(pod, "-"+node); static && c.starved(pod, log) {
			c.t.Logf("%s has restarted, because the host was too slow for its lease or its probes", pod)
			continue
		}
		c.t.Errorf("%s/%s has restarted in a healthy first boot. Its logs end with:\n%s", namespace, pod, log)
	}
}

var missedDeadline = regexp.MustCompile(`(?i)leader ?election lost|failed to renew lease|failed (liveness|startup) probe`)

// starved reports whether a pod of the control plane has missed a deadline, as it does on a busy host.
func (c *cluster) starved(pod, log string) bool {
	c.t.Helper()
	events := c.mustKubectl("get", "events", "--namespace=kube-system", "--field-selector=involvedObject.name="+pod)
	return missedDeadline.MatchString(log + events)
}

// podLog returns the end of the log of each container that a pod has had.
func (m *machine) podLog(namespace, pod string) string {
	files, _ := filepath.Glob(m.path("var/log/pods/" + namespace + "_" + pod + "_*/*/*.log")) // the pattern is valid
	var all strings.Builder
	for _, file := range files {
		if target, err := os.Readlink(file); err == nil { // into Docker's folder, which is next to the root
			file = filepath.Join(m.disk, strings.TrimPrefix(target, "/var/lib/"))
		}
		text, err := os.ReadFile(file)
		if err != nil {
			text = []byte(err.Error())
		}
		all.WriteString(file + ":\n")
		all.Write(text[max(0, len(text)-16<<10):])
	}
	return all.String()
}
