//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fetching makes a machine that fetches two files. The script takes the place of muster.sh, which exercises run.
func fetching(m *machine) {
	m.write(scriptsFolder+"/muster.sh", string(FetcherScript()), 0o755)
	m.write("etc/muster/fetch.list", digest("script")+" 0755 /opt/new folder/a.sh\n"+digest("manifest")+" 0644 /etc/muster/b.yaml\n", 0o644)
	m.outside("www/files/"+digest("script"), "script")
	m.outside("www/files/"+digest("manifest"), "manifest")
}

func hasFetched(t *testing.T, m *machine) {
	t.Helper()
	if m.read("opt/new folder/a.sh") != "script" || m.mode("opt/new folder/a.sh") != 0o755 || m.read("etc/muster/b.yaml") != "manifest" ||
		m.mode("etc/muster/b.yaml") != 0o644 || !m.exists(FetchDoneFile) {
		t.Error("the files are not as the list says, or the note is missing")
	}
}

// fetchAtOnce boots the machine, and fails if the script wants to try again.
func fetchAtOnce(t *testing.T, m *machine) {
	t.Helper()
	m.write("usr/local/sbin/sleep", "#!/bin/sh\nkill $PPID\n", 0o755)
	if out, err := m.run(nil, "/bin/bash", "-c", `/bin/bash "$0"; exit`, runner); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

const filesURL = "FILES_URL=http://127.0.0.1/files\n"

func TestFetchScripts(t *testing.T) {
	t.Parallel()
	exercise{conf: filesURL, setup: fetching, check: hasFetched}.run(t)
}

// A missing and a wrong file are both named on the console, without the URL's login, until they are right.
func TestFetchScriptsWaitsForTheUpload(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "FILES_URL=http://user:test-password@127.0.0.1/files\n")
	fetching(m)
	must(t, os.Remove(filepath.Join(m.base, "standin/www/files", digest("script"))))
	m.outside("www/files/"+digest("manifest"), "another manifest")
	missing := "FAILED: /opt/new folder/a.sh from http://127.0.0.1/files/" + digest("script") + ": curl: (22) "
	wrong := "FAILED: /etc/muster/b.yaml from http://127.0.0.1/files/" + digest("manifest") +
		": wrong digest"
	p := m.start([]string{"MUSTER_RETRY=1"}, "/bin/bash", runner)
	p.waitFor(t, missing, wrong, "what to do: serve out/rendezvous/")
	if m.exists("etc/muster/b.yaml") || m.exists(FetchDoneFile) {
		t.Error("a wrong file was taken")
	}
	m.outside("www/files/"+digest("script"), "script")
	m.outside("www/files/"+digest("manifest"), "manifest")
	out, err := p.wait()
	must(t, err)
	hasFetched(t, m)
	if console := m.readOutside("console"); !strings.Contains(console, missing) || !strings.Contains(console, wrong) ||
		strings.Contains(console+out, "test-password") {
		t.Errorf("the console has\n%s", console)
	}
}

// A later boot needs no server, and keeps what commands have changed. The list of another boot config counts.
func TestFetchScriptsAtLaterBoots(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, filesURL)
	fetching(m)
	fetchAtOnce(t, m)
	must(t, os.RemoveAll(filepath.Join(m.base, "standin/www/files")))
	m.write("etc/muster/b.yaml", "changed", 0o644)
	fetchAtOnce(t, m)
	if m.read("etc/muster/b.yaml") != "changed" {
		t.Error("a change was undone")
	}
	m.write("etc/muster/fetch.list", digest("script")+" 0755 /opt/new folder/a.sh\n"+digest("new")+" 0644 /etc/muster/b.yaml\n", 0o644)
	m.outside("www/files/"+digest("new"), "new")
	fetchAtOnce(t, m)
	if m.read("etc/muster/b.yaml") != "new" {
		t.Error("the file of the old list is still there")
	}
}

// The machine's web server also answers as a proxy. No name can be looked up on the machine, and port 1 is closed.
func TestFetchScriptsByProxy(t *testing.T) {
	t.Parallel()
	for _, conf := range []string{"FILES_URL=http://files.invalid/files HTTP_PROXY=http://127.0.0.1:80\n",
		filesURL + "HTTP_PROXY=http://127.0.0.1:1 NO_PROXY=127.0.0.1\n"} {
		m := newMachine(t, nil, conf)
		fetching(m)
		fetchAtOnce(t, m)
		hasFetched(t, m)
	}
}

const testBundle = "fest, script, mani"

// bundled makes a machine that cuts the two files from a bundle.
func bundled(m *machine) {
	fetching(m)
	m.write(scriptsFolder+"/fetch-bundle.sh", string(BundleFetcherScript()), 0o644)
	m.write("etc/muster/fetch.index", digest(testBundle)+" 18\n"+digest("script")+" 6+6\n"+digest("manifest")+" 14+4 0+4\n", 0o644)
	m.outside("www/rendezvous", "the binary"+testBundle)
}

const signedURL = "RENDEZVOUS_URL='http://user:test-password@127.0.0.1/rendezvous?a=b&c=test-signature'\n"

func TestFetchScriptsFromBinary(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, signedURL)
	bundled(m)
	m.outside("www/rendezvous", "the binary of another version")
	p := m.start([]string{"MUSTER_RETRY=1"}, "/bin/bash", runner)
	p.waitFor(t, "a.sh from http://127.0.0.1/rendezvous: this is not the rendezvous binary of the gen", "what to do: serve the binary")
	m.outside("www/rendezvous", "the binary"+testBundle)
	out, err := p.wait()
	must(t, err)
	hasFetched(t, m)
	if strings.Contains(out+m.readOutside("console"), "test-") {
		t.Errorf("the login or the signature is shown:\n%s", out)
	}
}

// The first control plane stays too old. The second is off, then sends something else, and then the bundle.
func TestFetchScriptsFromRendezvous(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	bundled(m)
	// The real curl asks the machine's web server, which has a folder for each control plane.
	m.outside("bin/curl", `#!/bin/bash
[[ -e /standin/on ]] || exit 7
url=${*: -1}
exec /usr/bin/curl -fsS -o "${*: -2:1}" "http://127.0.0.1/${url:8:8}/${url##*/}"
`)
	p := m.start([]string{"MUSTER_RETRY=1"}, "/bin/bash", runner)
	p.waitFor(t, "waiting for the rendezvous at 10.0.0.1:7443 10.0.0.2:7443")
	m.outside("www/10.0.0.2/"+digest(testBundle), "fest; script; mani")
	m.outside("on", "")
	p.waitFor(t, "10.0.0.1:7443: curl: (22)", "10.0.0.2:7443: wrong digest", "update the rendezvous")
	m.outside("www/10.0.0.2/"+digest(testBundle), testBundle)
	_, err := p.wait()
	must(t, err)
	hasFetched(t, m)
}

func TestWriteUnits(t *testing.T) {
	t.Parallel()
	files := []UnitFile{
		{"/etc/systemd/system/a.timer", "[Timer]\nOnCalendar=hourly\n\n[Install]\nWantedBy=timers.target\n"},
		{"/etc/systemd/system/b.service.d/20-muster.conf", "[Service]\nExecStartPre=/bin/sh -c 'echo $HOME `id`'\n"},
	}
	exercise{
		setup: func(m *machine) {
			m.write(scriptsFolder+"/muster.sh", string(UnitWriterScript(files, []string{"a.timer"})), 0o755)
		},
		check: func(t *testing.T, m *machine) {
			for _, f := range files {
				if m.read(f.Path) != f.Contents || m.mode(f.Path) != 0o644 {
					t.Errorf("%s has other contents or another mode", f.Path)
				}
			}
			if !m.exists("etc/systemd/system/multi-user.target.wants/a.timer") { // the stand-in knows only this target
				t.Error("the timer is not enabled")
			}
		},
	}.run(t)
}
