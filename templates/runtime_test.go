//go:build consumers

package templates

import (
	"fmt"
	"strings"
	"testing"
)

// runtimeData are files with times and random names that a container runtime writes, and the copy that keep_layers
// makes.
var runtimeData = []string{"/var/lib/containerd", "/var/lib/docker", "/var/lib/muster/layers",
	"/etc/docker/key.json", "/etc/docker/.tmp-key.json"}

func TestRuntime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, conf, text string
		service
	}{
		{"docker", dockerConf, dockerConfig, docker},
		{"containerd", "", "version = 2\n", containerd},
	} {
		t.Run(c.name, func(t *testing.T) {
			exercise{
				phase: "prepare", steps: []string{"runtime-" + c.name}, conf: c.conf,
				setup: func(m *machine) {
					m.serve(c.service)
					m.write(c.config, c.text, 0o644)
				},
				check: func(t *testing.T, m *machine) {
					if got := m.readRun("active/" + c.unit); got != c.text {
						t.Errorf("%s runs with %q, not %q", c.unit, got, c.text)
					}
				},
				restless: runtimeData,
				fewCuts:  true,
			}.run(t)
		})
	}
}

// playedCRIO answers the call of the step like CRI-O (internal/criocli/status.go of 1.30 to 1.37), if its service is
// active.
const playedCRIO = `#!/bin/bash
[[ $* == "status --socket /var/run/crio/crio.sock info" && -e /run/active/crio.service ]]`

const crioConf = "RUNTIME=crio RUNTIME_CONFIG=/etc/crio/crio.conf.d/20-muster.conf RUNTIME_SERVICE=crio.service " +
	"CRI_SOCKET=unix:///var/run/crio/crio.sock\n"

func installCRIO(m *machine) {
	m.unit("crio.service", "/etc/crio/crio.conf.d/20-muster.conf")
	m.write("usr/local/sbin/crio", playedCRIO, 0o755)
	m.write("etc/crio/crio.conf.d/20-muster.conf", "[crio]\n", 0o644)
}

// CRI-O is also restarted if only the spec's registries have changed, because it reads them only when it starts.
func TestCRIO(t *testing.T) {
	t.Parallel()
	exercise{
		phase: "prepare", steps: []string{"runtime-crio"}, conf: crioConf, setup: installCRIO,
		check: func(t *testing.T, m *machine) {
			m.wantLink(t, "etc/systemd/system/multi-user.target.wants/crio.service", "/usr/lib/systemd/system/crio.service")
			if got := m.readRun("active/crio.service"); got != "[crio]\n" {
				t.Errorf("CRI-O runs with %q", got)
			}
		},
		fewCuts: true,
	}.run(t)

	m := newMachine(t, []string{"prepare/runtime-crio"}, crioConf)
	installCRIO(m)
	const twice = "/bin/bash $1 prepare && /bin/bash $1 prepare && mkdir -p /etc/containers/registries.conf.d && " +
		"echo '[[registry]]' >/etc/containers/registries.conf.d/muster.conf && /bin/bash $1 prepare"
	out, err := m.run(nil, "/bin/bash", "-c", twice, "twice", runner)
	if err != nil || strings.Count(out, "runtime-crio: done (") != 2 || strings.Count(out, "runtime-crio: nothing to do") != 1 {
		t.Errorf("want CRI-O to start, to go on, and to restart for its registries: %v\n%s", err, out)
	}
}

// cutWhileUnpacking cuts the power while containerd unpacks the second image. It then removes data that may not have
// been synced: the contents of an unpacked file, and the name of a manifest.
const cutWhileUnpacking = `
/bin/bash $1 prepare &
until [[ $(find /var/lib/containerd/*.snapshotter.v1.$CONTAINERD_SNAPSHOTTER -name large) ]]; do :; done
kill -KILL $(</run/containerd.service.pid)
ctr -n k8s.io version && exit 1
cd /var/lib/containerd
name=$(find *.snapshotter.v1.$CONTAINERD_SNAPSHOTTER -name one -size +0 -print -quit) && : >"$name" &&
rm "$(grep -l '"layers"' $(ls -t *.content/blobs/sha256/*) | head -n 1)"`

// After a power cut, unpacked files may be empty or missing, so all images are unpacked again.
func TestUnpackedAgainAfterPowerCut(t *testing.T) {
	t.Parallel()
	images := []string{
		imageArchive(t, "example.org/whole:1", layer{{"one", "1"}}, layer{{"two", "2"}}),
		imageArchive(t, "example.org/cut:1", layer{{"one", "1"}},
			layer{{"three", "3"}, {"large", strings.Repeat("0123456789abcdef", 8<<20)}}),
	}
	for _, snapshotter := range []string{"overlayfs", "native"} {
		m := newMachine(t, []string{"prepare/runtime-containerd", "prepare/images"},
			"IMAGE_PATHS=(/media/0.tar /media/1.tar) IMAGE_URLS=('' '') IMAGE_SHA256=("+digest(images[0])+" "+digest(images[1])+")\n")
		m.serve(containerd)
		m.unit("kubelet.service", "")
		m.write(containerd.config, "version = 2\n", 0o644)
		for i, image := range images {
			m.write(fmt.Sprintf("media/%d.tar", i), image, 0o644)
		}
		env := []string{"CONTAINERD_SNAPSHOTTER=" + snapshotter}
		if out, err := m.run(env, "/bin/bash", "-c", cutWhileUnpacking, "cut", runner); err != nil {
			t.Fatalf("%s: %v\n%s", snapshotter, err, out)
		}
		if out, err := m.run(env, "/bin/bash", "-c", "ctr -n k8s.io snapshots ls && /bin/bash $1 prepare", "next",
			runner); err != nil || !strings.Contains(out, "\nextract-") || strings.Contains(out, "FAILED") {
			t.Errorf("%s: the step fails after the cut: %v\n%s", snapshotter, err, out)
		}
		const mount = "mkdir /mnt/whole /mnt/cut && for i in whole cut; do ctr -n k8s.io images mount example.org/$i:1 /mnt/$i " +
			">/dev/null || exit; done && cd /mnt && cat whole/one whole/two cut/one cut/three"
		if out, err := m.run(env, "/bin/bash", "-c", mount); err != nil || out != "1213" {
			t.Errorf("%s: the images are still damaged: %v\n%s", snapshotter, err, out)
		}
	}
}

// Nothing is unpacked again if the runtime ran before the first boot, in the image, or if the machine is already in
// the cluster.
func TestUnpackedOnlyDuringFirstBoot(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/runtime-containerd"}, "")
	m.serve(containerd)
	m.link(containerd.unit)
	m.write(containerd.config, "version = 2\n", 0o644)
	m.outside("image.tar", imageArchive(t, "example.org/a:1", layer{{"one", "1"}}))
	const prepare = "{ ctr -n k8s.io snapshots ls | grep sha256 || ctr -n k8s.io images import /standin/image.tar; } && " +
		"/bin/bash $1 prepare && ctr -n k8s.io snapshots ls"
	for _, when := range []string{"has its own runtime", "is in the cluster"} {
		if out, err := m.run(nil, "/bin/bash", "-c", prepare, "prepare", runner); err != nil || !strings.Contains(out, " Committed") {
			t.Errorf("a machine that %s unpacks again: %v\n%s", when, err, out)
		}
		m.write(strings.TrimPrefix(SetUp, "/"), "", 0o644)
	}
}

// If the image's runtime was started before the document's configuration was written, it is restarted.
func TestRuntimeWithAnOldConfiguration(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/runtime-containerd"}, "")
	m.serve(containerd)
	m.link(containerd.unit)
	m.write(containerd.config, "version = 2\noom_score = 1\n", 0o644)
	const script = `printf 'version = 2\noom_score = 2\n' >/etc/containerd/config.toml; /bin/bash $1 prepare && cat ` +
		`/run/active/containerd.service /proc/$(</run/containerd.service.pid)/oom_score_adj`
	if out, err := m.run(nil, "/bin/bash", "-c", script, "prepare", runner); err != nil || !strings.HasSuffix(out, "\noom_score = 2\n2\n") {
		t.Errorf("containerd was not started again with its configuration (%v):\n%s", err, out)
	}
}

// If containerd runs without its CRI plugin, the step fails.
func TestRuntimeDoesNotAnswer(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/runtime-containerd"}, "")
	m.serve(containerd)
	m.write(containerd.config, "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", 0o644)
	p := m.start(nil, "/usr/bin/env", "MUSTER_WAIT=1", "/bin/bash", runner, "prepare")
	p.waitFor(t, "| containerd runs, but does not answer on unix:///run/containerd/containerd.sock",
		"what to do: see journalctl -u containerd.service", "FAILED at try 2")
	p.write(t, containerd.config, "version = 2\n", 0o644)
	if out, err := p.wait(); err != nil || !strings.Contains(out, "runtime-containerd: done") {
		t.Errorf("the step does not succeed with a right configuration: %v\n%s", err, out)
	}
}

func TestPreinstalled(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/preinstalled"}, "ROLE=control-plane KUBERNETES_VERSION=v1.34.4 PROGRAMS=(keepalived)\n")
	m.unit("containerd.service", "")
	m.write("usr/local/bin/kubelet", "#!/bin/sh\necho Kubernetes v1.33.1\n", 0o755)
	p := m.start(nil, "/bin/bash", runner, "prepare")
	p.waitFor(t, "| kubelet.service is missing", "| keepalived is missing", "what to do: the spec says packages.preinstalled")
	p.write(t, "usr/sbin/keepalived", "", 0o755)
	p.write(t, "usr/lib/systemd/system/kubelet.service", "", 0o644)
	p.waitFor(t, "| kubelet is Kubernetes v1.33.1, not v1.34.4")
	p.write(t, "usr/local/bin/kubelet", "#!/bin/sh\necho Kubernetes v1.34.4\n", 0o755)
	if out, err := p.wait(); err != nil {
		t.Errorf("the step fails although nothing is missing: %v\n%s", err, out)
	}
}

func TestPreinstalledPackages(t *testing.T) {
	t.Parallel()
	_, withRPMs := yumMachine(t)
	for manager, has := range map[string]string{"apt": "bash awk", "yum": "ipset"} {
		m := newMachine(t, []string{"prepare/preinstalled-" + manager}, "PACKAGES_EXTRA=("+has+" $(cat /standin/more))\n")
		withRPMs(m)
		m.outside("more", "")
		m.mustRun("prepare")
		m.outside("more", "tmux")
		m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "FAILED", "tmux")
	}
}
