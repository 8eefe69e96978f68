//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// aging is the cluster of test/e2e/specs/upgrade.yaml. Its administrator logs in to the machines.
type aging struct {
	*cluster
	planes, all []string
}

// agingNodes has the address of each machine, and its kubelet's containerLogMaxFiles. That of cp3 is the default.
var agingNodes = map[string]struct {
	address string
	logs    int
}{"cp1": {"10.77.0.11", 11}, "cp2": {"10.77.0.12", 12}, "cp3": {"10.77.0.13", 5}, "w1": {"10.77.0.21", 21}}

// Three control planes and a worker with settings of their own go from Kubernetes 1.34 to 1.35, with the commands of
// docs/reference/by-hand.md and packages from apt. Then their certificates are near their end, and they renew them in turn.
// One loses its power meanwhile.
func TestDebian12_Upgrade(t *testing.T) {
	page := readUpgradePage(t)
	out, err := exec.Command(build+"/bin/kubeadm", "version", "-o", "short").Output()
	must(t, err)
	version := strings.TrimSpace(string(out))

	a := newAging(t)
	a.bootInOrder("cp2", "cp3", "cp1", "w1")
	a.ready(a.all...)
	a.oneInit()
	if anyMinor.FindString(a.result.Kubernetes) == anyMinor.FindString(version) {
		t.Fatalf("the cluster begins with %s, so %s is no other minor version", a.result.Kubernetes, version)
	}
	a.nginx(1)
	a.hasSettings("before")
	a.renewsNothing()

	for i, name := range a.all {
		begin := time.Now()
		values := map[string]string{"version": version[1:], "node": name}
		if i > 0 {
			values["step"] = "node"
		}
		a.shell(a.planes[0], with(page.drain, values))
		t.Logf("%s:\n%s", name, a.shell(name, with(page.upgrade, values)))
		a.shell(a.planes[0], fmt.Sprintf("version=%s node=%s\n%s", version[1:], name, page.uncordon))
		t.Logf("%s is upgraded after %.0f s", name, time.Since(begin).Seconds())
	}
	a.runs(version)
	a.hasSettings("after")
	a.nginxAnswers(1)
	a.renewsNothing()

	a.renews()
	a.hasSettings("renewed")
	a.nginxAnswers(1)
	t.Logf("gen status:\n%s", a.gen("status"))
}

// newAging serves the packages and images of both versions, under the names of their real sites.
func newAging(t *testing.T) aging {
	t.Helper()
	const mirrored = build + "/upgrade/mirror"
	example := readSpec(t, "upgrade.yaml")
	older := anyMinor.FindString(anyVersion.FindString(example))
	packages := http.FileServer(http.Dir(mirrored))
	files := http.NewServeMux()
	files.Handle("/", packages)
	files.HandleFunc("/core:/stable:/", func(w http.ResponseWriter, r *http.Request) {
		source, file, _ := strings.Cut(r.URL.Path, "/deb/")
		r.URL.Path = "/kubernetes/" + file
		if strings.HasSuffix(source, "/"+older) {
			r.URL.Path = "/kubernetes-older/" + file
		}
		packages.ServeHTTP(w, r)
	})
	folder := filepath.Join(runs, t.Name()) // of the spec
	image := filepath.Join(folder, "image")
	trusted := filepath.Join(image, "usr/local/share/ca-certificates/test.crt")
	must(t, os.MkdirAll(filepath.Dir(trusted), 0o755))
	var archives []string
	for _, layer := range []string{build + "/layer", build + "/upgrade/layer"} {
		archives = append(archives, layer+"/opt/images/node.tar", layer+"/opt/images/control-plane.tar")
	}
	serveMirror(t, gateway+":443", trusted, files, archives...)
	serveNames(t, gateway)
	trustIn(t, image, build+"/root", trusted)

	run(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "admin", "-f", filepath.Join(folder, "key"))
	public, err := os.ReadFile(filepath.Join(folder, "key.pub"))
	must(t, err)
	fingerprint, err := os.ReadFile(mirrored + "/kubernetes/FINGERPRINT")
	must(t, err)
	c := clusterOf(t, strings.NewReplacer(placeholder, strings.TrimSpace(string(public)),
		"DE15B14486CD377B9E876E1A234654DA9A296436", strings.TrimSpace(string(fingerprint))).Replace(example))
	c.system.layers = []string{image, mirrored + "/image", build + "/root"}
	planes := []string{"cp1", "cp2", "cp3"}
	return aging{c, planes, append(slices.Clone(planes), "w1")}
}

// shell runs commands as the administrator of a machine, until the first one fails. It returns their output.
func (a aging) shell(name, commands string) string {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, "ssh", "-F", "none", "-i", filepath.Join(a.dir, "key"), "-o", "BatchMode=yes",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
		"admin@"+agingNodes[name].address, "set -e\n"+commands).CombinedOutput()
	if err != nil {
		a.t.Fatalf("on %s: %v\n%s\n%s", name, err, commands, out)
	}
	return string(out)
}

// upgradePage has the commands of docs/reference/by-hand.md for a machine with Debian and containerd.
type upgradePage struct{ drain, upgrade, uncordon string }

func readUpgradePage(t testing.TB) upgradePage {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/by-hand.md")
	must(t, err)
	blocks := func(title string, want int) (commands []string) {
		_, section, _ := strings.Cut(string(page), "## "+title+"\n")
		section, _, _ = strings.Cut(section, "\n##")
		for i, part := range strings.Split(section, "```\n") {
			if i%2 == 1 {
				commands = append(commands, part)
			}
		}
		if len(commands) != want {
			t.Fatalf("%q in docs/reference/by-hand.md has %d blocks of commands, not %d", title, len(commands), want)
		}
		return commands
	}
	debian := blocks("Debian and Ubuntu", 3) // the second one is for CRI-O
	upgrade := blocks("Upgrade the machine", 1)[0] + debian[0] + debian[2]
	return upgradePage{blocks("Drain the machine", 1)[0], upgrade, blocks("Uncordon the machine", 1)[0]}
}

// with gives other values to the variables that commands set in lines of their own, as a reader of the page does.
func with(commands string, values map[string]string) string {
	for name, value := range values {
		commands = regexp.MustCompile(`(?m)^`+name+`=.*$`).ReplaceAllLiteralString(commands, name+"="+value)
	}
	return commands
}

// runs checks that all programs of Kubernetes have the version, and that the packages are held at it.
func (a aging) runs(version string) {
	a.t.Helper()
	if is := a.ofAllNodes("{.status.nodeInfo.kubeletVersion}{.spec.unschedulable}"); is != version {
		a.t.Errorf("the kubelets are %s, not %s, or a node takes no pods", is, version)
	}
	a.wait(patience, "all pods of Kubernetes run "+version, func() string {
		images, err := a.kubectl("-n", "kube-system", "get", "pods", "-o", "jsonpath={.items[?(@.status.phase==\"Running\")].spec..image}")
		if err != nil {
			return err.Error()
		}
		if want := 3*len(a.planes) + len(a.all); strings.Count(images, ":"+version) != want {
			return fmt.Sprintf("not %d of these have it: %s", want, images)
		}
		return ""
	})
	for _, name := range a.all {
		is := a.shell(name, `dpkg-query --show --showformat '${db:Status-Want} v${Version}\n' kubeadm kubelet kubectl`)
		if is != strings.Repeat("hold "+version+"-1.1\n", 3) {
			a.t.Errorf("%s has these packages:\n%s", name, is)
		}
	}
}

// hasSettings asks the programs that run for the settings of the spec. The moment is a word that was not used before.
func (a aging) hasSettings(moment string) {
	a.t.Helper()
	has := func(what, text string, wants ...string) {
		a.t.Helper()
		for _, want := range wants {
			if !strings.Contains(text, want) {
				a.t.Errorf("%s: %s lacks %s: %s", moment, what, want, text)
			}
		}
	}
	for _, name := range a.all {
		has("the kubelet of "+name, a.mustKubectl("get", "--raw", "/api/v1/nodes/"+name+"/proxy/configz"),
			`"maxPods":200`, `"failSwapOn":false`, fmt.Sprintf(`"containerLogMaxFiles":%d,`, agingNodes[name].logs))
		proxy := a.shell(name, "curl -fsS --retry 20 --retry-delay 3 --retry-connrefused 127.0.0.1:10249/configz")
		has("kube-proxy of "+name, strings.ToLower(proxy), `"mode":"iptables"`, `"syncperiod":"47s"`)
	}
	for _, name := range a.planes {
		asked := moment + "-" + name
		has("the audit log of "+name, a.shell(name, fmt.Sprintf("kubectl --server https://%s:8443 create configmap %s >/dev/null\n"+
			"sleep 1; sudo tail -n 20 /var/log/kubernetes/audit.log", agingNodes[name].address, asked)), `"name":"`+asked+`"`)
		has("etcd of "+name, a.shell(name, "pgrep -ax etcd"), "--heartbeat-interval=300")
	}
	has("the worker", a.mustKubectl("get", "node", "w1", "--show-labels"), "disk=fast")
}
