//go:build e2e

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Plain Debian 12 boots from the directory of gen mirror while upstream is off. It is upgraded from 1.33 to 1.34, and patched
// with an index that expired yesterday. The secrets are rotated, and a worker joins. Then gen apply moves both machines to another
// server, removes the mirror, and adds it again. Upstream gets no request while it is off.
func TestApply_Mirror(t *testing.T) {
	m := newAirGapped(t)
	m.change("mirror: {address: " + firstMirror + "}")
	m.fill("-also", "image:nginx:1.28-alpine", "-also", "package:tree")
	m.serve()
	m.command(0, "check", "-online", "-strict")
	m.gen()
	m.up("cp1")
	m.machine("w1") // it must outlive the part that boots it
	m.upstreamWasLeftAlone()
	m.part("Upgrade", m.upgrades)
	m.part("Patch", m.patches)
	m.part("Rotation", func() { m.rotateSecrets() })
	m.part("NewNode", m.addsWorker)
	m.part("Move", m.moves)
	m.part("Remove", m.removes)
	m.part("Add", m.adds)
	m.upstreamWasLeftAlone()
}

// The addresses of the computers that serve the mirror.
const (
	firstMirror  = "10.77.0.5"
	secondMirror = "10.77.0.6"
)

// airGapped is a cluster whose upstream can be switched off.
type airGapped struct {
	*managed
	// outer belongs to the whole case, so that a server outlives the part that starts it.
	outer   *cluster
	archive *debianArchive
	server  *command

	mutex    sync.Mutex
	isOnline bool
	// refused has the requests that upstream got while it was off.
	refused []string
}

// claimSynchronized replaces timedatectl, because apt checks the dates of indexes only with a synchronized clock, and a
// container has the clock of its host.
const claimSynchronized = "#!/bin/bash\nset -o pipefail\n/usr/bin/timedatectl \"$@\" | sed 's/synchronized: no/synchronized: yes/'\n"

func newAirGapped(t *testing.T) *airGapped {
	t.Helper()
	serveSiteProxy(t)
	a := newManaged(t, takesPods+"system: {ntp: {servers: ["+gateway+"]}}")
	m := &airGapped{managed: a, outer: &cluster{t: t, dir: a.dir}, archive: a.newDebianArchive(applyBuild + "/mirror/debian")}
	for _, address := range []string{firstMirror, secondMirror} {
		run(t, "ip", "address", "add", address+"/32", "dev", bridge)
	}
	m.archive.security.age = 9 * day
	m.archive.security.publish("less", "999.1", "", nil)
	must(t, os.MkdirAll(filepath.Join(m.archive.image, "usr/local/bin"), 0o755))
	must(t, os.WriteFile(filepath.Join(m.archive.image, "usr/local/bin/timedatectl"), []byte(claimSynchronized), 0o755))
	a.system.layers = []string{a.site.trust, m.archive.image, plainRoot}

	upstream := a.site.files.(*http.ServeMux)
	m.archive.addTo(upstream)
	a.site.lose("/", func(w http.ResponseWriter, r *http.Request) {
		m.refuseIfOffline(r)
		upstream.ServeHTTP(w, r)
	})
	return m
}

func (m *airGapped) refuseIfOffline(r *http.Request) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if !m.isOnline {
		m.refused = append(m.refused, r.RemoteAddr+" "+r.Host+r.URL.Path)
		panic(http.ErrAbortHandler)
	}
}

func (m *airGapped) setOnline(isOnline bool) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.isOnline = isOnline
}

func (m *airGapped) upstreamWasLeftAlone() {
	m.t.Helper()
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if len(m.refused) > 0 {
		m.t.Errorf("upstream got these requests while it was off:\n%s", strings.Join(m.refused, "\n"))
	}
	m.refused = nil
}

// fill runs gen mirror, and switches upstream off afterwards.
func (m *airGapped) fill(flags ...string) {
	m.t.Helper()
	m.setOnline(true)
	m.fillMirror(m.site.trust, flags...)
	m.setOnline(false)
}

// update runs gen mirror -update, and waits until the running server has switched to the result.
func (m *airGapped) update() {
	m.t.Helper()
	loads := strings.Count(m.server.text(), "verified")
	m.fill("-update")
	m.server.until("the server has the new lock", func() bool { return strings.Count(m.server.text(), "verified") > loads })
}

func (m *airGapped) serve() { m.server = m.outer.serveSiteMirror() }

func (m *airGapped) upgrades() {
	m.setVersion(newerVersion)
	m.setOnline(true) // containerd asks upstream for an image that the mirror lacks
	m.says(m.apply(3, "-yes"), "refused: .* lack the package kubelet=.*: run .*gen mirror -update")
	m.update()
	m.apply(0, "-yes")
	m.runs(newerVersion)
	m.upstreamWasLeftAlone()
}

// The spec does not name less, so only the list of the image's packages brings its update into the mirror.
func (m *airGapped) patches() {
	m.archive.security.age = 8 * day
	m.archive.security.publish("less", "999.2", "", nil)
	m.update()
	m.says(m.apply(0, "-yes", "-patch"), "1 update: less 999.2")
	m.everywhere("dpkg-query --show less", `\s999\.2$`)
	m.everywhere("apt-get -q -o Acquire::Check-Valid-Until=true -o Dir::State::Lists=$(mktemp -d) update 2>&1 || :",
		`bookworm-security/InRelease is expired \(invalid since 1d`)
	m.upstreamWasLeftAlone()
}

func (m *airGapped) addsWorker() {
	m.addNode("w1")
	m.command(0, "render")
	m.apply(0, "-yes")
	m.boot("w1")
	m.ready(m.on()...)
	m.runs(m.version())
	m.upstreamWasLeftAlone()
}

func (m *airGapped) version() string {
	return strings.TrimPrefix(anyVersion.FindString(read(m.t, m.spec())), "version: ")
}

const listSources = "cd /etc/apt; grep -r . sources.list sources.list.d /etc/containerd/certs.d 2>&1 | sort\n" +
	"ls /var/lib/muster/image-sources* 2>&1 || :"

// downloadsWork installs a package and pulls an image on each machine, and removes both.
func (m *airGapped) downloadsWork() {
	m.t.Helper()
	m.everywhere("apt-get -q --error-on=any update; apt-get -qy install tree; apt-get -qy purge tree; apt-get clean", "Setting up tree")
	for _, name := range m.on() {
		m.query("run", "pull", "--image=nginx:1.28-alpine", "--image-pull-policy=Always", "--restart=Never", "--rm", "--attach",
			"--pod-running-timeout=3m", `--overrides={"spec":{"nodeName":"`+name+`"}}`, "--command", "--", "busybox", "true")
	}
}

func (m *airGapped) moves() {
	m.change("mirror: {address: " + secondMirror + ", ca: ./second.crt}")
	m.server.kill()
	m.fill()
	untouched := m.unchanged(listSources)
	m.says(m.apply(3, "-yes"), "the step mirror failed, and the machine has rolled back")
	untouched()

	m.serve()
	m.apply(0, "-yes")
	m.everywhere(listSources, secondMirror)
	for _, name := range m.on() {
		m.lacks(m.root(name, listSources), firstMirror)
	}
	m.downloadsWork()
	m.agrees()
	m.upstreamWasLeftAlone()
}

func (m *airGapped) removes() {
	m.archive.security.age = 0
	m.archive.security.release()
	m.server.kill()
	m.setOnline(true)
	m.change("{}", "mirror")
	m.says(m.apply(0, "-yes"), "mirror: restore "+stockSources)
	for _, name := range m.on() {
		if got, want := m.root(name, "cat "+stockSources), trimmed(m.t, m.archive.image+stockSources); got != want {
			m.t.Errorf("%s has these sources:\n%s", name, got)
		}
		m.lacks(m.root(name, listSources+"; ls /etc/apt/apt.conf.d"), ":7481|air-gapped")
	}
	m.downloadsWork()
	m.agrees()
}

// The same run needs a package that only the new mirror can provide.
func (m *airGapped) adds() {
	if strings.Contains(read(m.t, m.spec()), "mirror:") { // -run has left out the previous part
		m.removes()
	}
	m.change("mirror: {address: " + firstMirror + "}\npackages: {extra: [keepalived]}")
	var also []string
	for image := range strings.FieldsSeq(m.query("get", "pods", "-A", "-o", "jsonpath={.items[*].spec..image}")) { // as in the manual
		also = append(also, "-also", "image:"+image)
	}
	m.says(strings.Join(also, " "), "image:nginx:1.28-alpine")
	m.fill(also...)
	untouched := m.unchanged(listSources)
	m.says(m.apply(3, "-yes"), "the step mirror failed")
	untouched()

	m.serve()
	stop := m.watchService()
	m.says(m.apply(0, "-yes"), "mirror: .*disable "+stockSources)
	stop()
	m.everywhere("dpkg-query --show --showformat '${Status}' keepalived; cat "+stockSources, "^install ok installed# Muster has switched")
	m.downloadsWork()
	m.agrees()
}
