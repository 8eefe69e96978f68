//go:build consumers

package templates

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// These tests have a key with the life of Kubernetes' own: it expired yesterday, and was extended two weeks before. The
// verifiers are real: gpgv and rpm 4.18 on Debian 12, and sqv and rpm 4.20 with Sequoia on Debian 13.

// datedKey has the copies of the key, and sources that were signed "before" the extension and "after" the expiry. Each
// source is there as deb-NAME and rpm-NAME. Those from after have a newer patch too.
type datedKey struct {
	www, fingerprint, expired, extended, stranger string
	// expiry is the last day of the expired copy.
	expiry string
}

var datedKeyOnce = sync.OnceValues(func() (k datedKey, err error) {
	base, err := os.MkdirTemp("", "dated-key-")
	if err != nil {
		return k, err
	}
	scratch = append(scratch, base)
	k.www = filepath.Join(base, "www")
	home := filepath.Join(base, "gpg")
	if err := os.Mkdir(home, 0o700); err != nil {
		return k, err
	}
	defer command([]string{"GNUPGHOME=" + home}, "gpgconf", "--kill", "all")
	now := time.Now().UTC()
	var failure error
	setClock := func(daysAgo float64) {
		then := now.Add(-time.Duration(daysAgo * 24 * float64(time.Hour)))
		text := fmt.Appendf(nil, "faked-system-time %d!\n", then.Unix())
		failure = firstError(failure, os.WriteFile(filepath.Join(home, "gpg.conf"), text, 0o600))
	}
	gpg := func(args ...string) string {
		out, err := exec.Command("gpg", append([]string{"--homedir", home, "--batch", "--passphrase", ""}, args...)...).Output()
		if err != nil {
			failure = firstError(failure, fmt.Errorf("gpg %v: %w", args, err))
		}
		return string(out)
	}
	publish := func(name string, patches ...string) {
		var forApt debs
		var forYum []rpmPackage
		for _, patch := range patches {
			forApt = append(forApt, debs{{name: "kubelet", version: patch + "-1.1"}}...)
			forYum = append(forYum, rpmPackage{name: "kubelet", version: patch + "-1"})
		}
		failure = firstError(failure, aptSources{www: k.www}.repository(base, "deb-"+name, home, forApt))
		failure = firstError(failure, yumSources{www: k.www}.repository(base, "rpm-"+name, forYum))
	}
	setClock(801)
	gpg("--quick-gen-key", "kubernetes", "rsa2048", "sign,cert", "800d")
	k.expiry = now.AddDate(0, 0, -1).Format(time.DateOnly)
	k.fingerprint = regexp.MustCompile(`[0-9A-F]{40}`).FindString(gpg("--with-colons", "--fingerprint"))
	k.expired = gpg("--armor", "--export")
	setClock(21)
	publish("before", "1.34.4")
	failure = firstError(failure, yumSources{www: k.www}.repository(base, "image", []rpmPackage{{name: "rpm", version: "4-1"}}))
	setClock(14)
	gpg("--quick-set-expire", k.fingerprint, "800d")
	k.extended = gpg("--armor", "--export-options", "export-minimal", "--export")
	setClock(0.5)
	publish("after", "1.34.4", "1.34.9")
	gpg("--quick-gen-key", "stranger", "ed25519", "sign,cert", "never")
	k.stranger = gpg("--armor", "--export", "stranger")
	return k, failure
})

// keyMachine runs Kubernetes 1.34, and has the URL of 1.37 for its key.
type keyMachine struct {
	*machine
	datedKey
	manager, file string
}

func newKeyMachine(t *testing.T, release, manager, signed string) keyMachine {
	t.Helper()
	k, err := datedKeyOnce()
	must(t, err)
	m := keyMachine{datedKey: k, manager: manager, file: "/etc/apt/keyrings/muster-kubernetes-0.asc"}
	if manager == "yum" {
		m.file = "/etc/pki/rpm-gpg/muster-kubernetes-0.asc"
	}
	m.machine = newMachine(t, []string{"prepare/packages-" + manager}, fmt.Sprintf("PACKAGES_KUBERNETES=(%s)\n"+
		"KEY_URLS=(http://127.0.0.1/v1.37/key) KEY_FILES=(%s) KEY_FINGERPRINTS=(%s)\n", m.kubelet("1.34.4"), m.file, k.fingerprint))
	m.root = rootOf(t, release)
	must(t, os.Remove(m.path("usr/local/sbin/curl")))
	m.write("etc/apt/sources.list", "deb [signed-by="+m.file+"] http://127.0.0.1/deb /\n", 0o644)
	m.write("etc/yum.repos.d/kubernetes.repo", "[kubernetes]\nbaseurl=http://127.0.0.1/rpm/\ngpgcheck=1\nexclude=kubelet\n"+
		"gpgkey=file://"+m.file+"\n", 0o644)
	m.write("etc/dnf/vars/releasever", "10", 0o644)
	m.write("etc/rpm/macros", "%_dbpath /var/lib/rpm\n", 0o644)
	must(t, os.Symlink("/usr/bin/dnf", m.path("usr/local/sbin/yum")))
	if release == "debian12" { // its gpg is unpacked, and apt does not know it
		m.hasPackage("gpg", "install", "")
	}
	if manager == "yum" { // the step takes a database without this package for damaged
		must(t, os.CopyFS(filepath.Join(m.base, "standin/image"), os.DirFS(filepath.Join(k.www, "image"))))
		m.mustShell("rpm --install --justdb --nodeps --nosignature /standin/image/*.rpm")
	}
	m.publish(signed)
	m.offer("v1.34", k.expired)
	m.offer("v1.37", k.expired)
	return m
}

func (m keyMachine) kubelet(version string) string {
	if m.manager == "yum" {
		return "kubelet-" + version
	}
	return "kubelet=" + version + "-1.1"
}

// publish replaces the sources. Their files get a later time, or the server would call them unchanged.
func (m keyMachine) publish(signed string) {
	later := time.Now().Add(time.Duration(m.boot) * time.Minute)
	for _, kind := range []string{"deb", "rpm"} {
		folder := filepath.Join(m.base, "standin/www", kind)
		must(m.t, os.RemoveAll(folder))
		must(m.t, os.CopyFS(folder, os.DirFS(filepath.Join(m.www, kind+"-"+signed))))
		must(m.t, filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			return os.Chtimes(path, later, later)
		}))
	}
}

func (m keyMachine) offer(minor, key string) { m.outside("www/"+minor+"/key", key) }

func (m keyMachine) withdraw(minor string) {
	must(m.t, os.RemoveAll(filepath.Join(m.base, "standin/www", minor)))
}

// age gives the machine the key as it has it if it was made before the extension.
func (m keyMachine) age() {
	m.write(m.file, m.expired, 0o644)
	if m.manager == "yum" {
		m.mustShell("rpm -e --allmatches gpg-pubkey && rpm --import " + m.file)
	}
}

// works demands that the package manager trusts the source when people run it by hand.
func (m keyMachine) works() {
	m.t.Helper()
	if m.manager == "yum" {
		m.mustShell("rpm --checksig /standin/www/rpm/*.rpm")
		return
	}
	m.mustShell("rm /var/lib/apt/lists/*Release; apt-get -o Acquire::Check-Date=false -o APT::Update::Error-Mode=any update")
}

// job runs a job of gen apply, and returns its state and its log.
func (m keyMachine) job(conf string) (state, log string) {
	m.t.Helper()
	script, err := ApplyScript(m.manager)
	must(m.t, err)
	for name, text := range map[string]string{"apply.sh": string(script), "node.conf": m.read("etc/muster/node.conf"),
		"../state": "running start", "job.conf": "WAIT=0 POLL=0 PACKAGES_KUBERNETES=() manager=" + m.manager + "\n" + conf} {
		m.write(jobFolder+name, text, 0o600)
	}
	m.outside("bin/kubectl", "#!/bin/sh\necho True")
	if out, err := m.run(nil, "/bin/bash", "-c", startJob); err != nil {
		m.t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(m.read("var/lib/muster/apply/state")), m.read("var/lib/muster/apply/log")
}

func (m keyMachine) wantJob(conf, want string) (log string) {
	m.t.Helper()
	state, log := m.job(conf)
	if state != want {
		m.t.Fatalf("the job %s ends with %q, not %q:\n%s", conf, state, want, log)
	}
	return log
}

// expiredMessage is what a machine says if no copy is valid.
func (m keyMachine) expiredMessage() string {
	return fmt.Sprintf("the package key %s in %s expired on %s, and no valid copy was found: in packages.repositories, "+
		"add {url: URL, fingerprint: %[1]s}", m.fingerprint, m.file, m.expiry)
}

// onEach runs a test for pairs of a release and a package manager.
func onEach(t *testing.T, pairs string, test func(t *testing.T, release, manager string)) {
	t.Parallel()
	for pair := range strings.FieldsSeq(pairs) {
		t.Run(pair, func(t *testing.T) {
			t.Parallel()
			release, manager, _ := strings.Cut(pair, "-")
			test(t, release, manager)
		})
	}
}

const (
	allVerifiers = strictVerifiers + " debian12-yum"
	// rpm 4.18 does not look at a key's dates.
	strictVerifiers = "debian12-apt debian13-apt debian13-yum"
)

// The key is extended only at a later version's URL, and the download there has a stranger's key too.
func TestKeyIsExtendedElsewhere(t *testing.T) {
	onEach(t, allVerifiers, func(t *testing.T, release, manager string) {
		for _, signed := range []string{"before", "after"} {
			m := newKeyMachine(t, release, manager, signed)
			m.offer("v1.38", m.stranger+m.extended)
			m.mustRun("prepare")
			m.works()
			m.mustShell("[[ $(gpg --with-colons --show-keys " + m.file + " | grep -c ^pub:) == 1 ]]")
		}
	})
}

// The step says what to do, and ends by itself when the publisher has an extended copy.
func TestKeyHasNoValidCopy(t *testing.T) {
	onEach(t, strictVerifiers, func(t *testing.T, release, manager string) {
		m := newKeyMachine(t, release, manager, "after")
		p := m.start(nil, "/bin/bash", runner, "prepare")
		p.waitFor(t, "| "+m.expiredMessage(), "what to do: a package key needs another copy")
		m.offer("v1.39", m.extended)
		if out, err := p.wait(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	})
}

// These verifiers accept the expired copy, so the step has no reason to stop.
func TestKeyIsExpiredButAccepted(t *testing.T) {
	onEach(t, "debian13-apt debian12-yum debian13-yum", func(t *testing.T, release, manager string) {
		newKeyMachine(t, release, manager, "before").mustRun("prepare")
	})
}

// A mirror has a fresh key and an older snapshot, which only sqv refuses. The way out that the message names works.
func TestKeyIsNewerThanTheSource(t *testing.T) {
	onEach(t, "debian13-apt", func(t *testing.T, release, manager string) {
		m := newKeyMachine(t, release, manager, "before")
		m.withdraw("v1.34")
		m.offer("v1.37", m.extended)
		p := m.start(nil, "/bin/bash", runner, "prepare")
		p.waitFor(t, "| the package key "+m.fingerprint+" in "+m.file+" was extended after its source was signed")
		must(t, p.cmd.Process.Kill())
		<-p.done
		m.offer("old", m.expired)
		m.write("etc/muster/node.conf", m.read("etc/muster/node.conf")+
			"KEY_URLS+=(http://127.0.0.1/old/key) KEY_FILES+=(/etc/second.asc) KEY_FINGERPRINTS+=("+m.fingerprint+")\n", 0o600)
		m.mustRun("prepare")
		m.works()
	})
}

// agedMachine has its packages, the lists from before the extension, and the expired copy. The source has been signed
// again since, and no URL has the extended copy.
func agedMachine(t *testing.T, release, manager string) keyMachine {
	t.Helper()
	m := newKeyMachine(t, release, manager, "before")
	m.offer("v1.38", m.extended)
	m.mustRun("prepare")
	m.age()
	m.withdraw("v1.38")
	m.publish("after")
	return m
}

// A machine of a baked image installs nothing. It boots without a valid copy and without a server, and takes a valid
// copy if there is one.
func TestKeyOfABakedImage(t *testing.T) {
	onEach(t, strictVerifiers, func(t *testing.T, release, manager string) {
		m := agedMachine(t, release, manager)
		conf := m.read("etc/muster/node.conf")
		m.write("etc/muster/node.conf", conf+"KEY_URLS=(http://127.0.0.1:1/v1.37/key)\n", 0o600)
		m.mustRun("prepare")
		m.write("etc/muster/node.conf", conf, 0o600)
		m.offer("v1.38", m.extended)
		m.mustRun("prepare")
		m.works()
		if out := m.mustRun("prepare"); !strings.Contains(out, "nothing to do") {
			t.Errorf("a valid key is fetched again:\n%s", out)
		}
	})
}

// With earlier lists, apt only warns of the expired key. A job that fails, or only downloads, leaves the old file.
func TestKeyInAPatchUpgrade(t *testing.T) {
	onEach(t, strictVerifiers, func(t *testing.T, release, manager string) {
		m := agedMachine(t, release, manager)
		packages := " packages=(" + m.kubelet("1.34.9") + ")"
		download := "restore_files=true steps=(apply_download)" + packages
		wantOldFile := func(when string) {
			if m.read(m.file) != m.expired {
				t.Errorf("the key's file has changed %s", when)
			}
		}
		if log := m.wantJob(download, "undone download"); !strings.Contains(log, m.expiredMessage()) {
			t.Errorf("the log does not name the key:\n%s", log)
		}
		wantOldFile("without a valid copy")
		m.offer("v1.38", m.extended)
		m.wantJob(download, "done")
		wantOldFile("in the download")
		m.wantJob("steps=(apply_packages apply_confirm)"+packages, "undone confirm")
		wantOldFile("in a job that was undone")
		m.wantJob("steps=(apply_packages)"+packages, "done")
		m.works()
	})
}

// The plan asks without changing anything, and the job fetches what it has found.
func TestKeyOfAnUnchangedSpec(t *testing.T) {
	onEach(t, strictVerifiers, func(t *testing.T, release, manager string) {
		m := agedMachine(t, release, manager)
		ask := func() (end, offered int64) {
			out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+"maybe key_offers")
			must(t, err)
			if out == "" {
				return 0, 0
			}
			_, err = fmt.Sscanf(out, "0 %d %d", &end, &offered)
			must(t, err)
			return end, offered
		}
		if end, offered := ask(); time.Unix(end, 0).UTC().Format(time.DateOnly) != m.expiry || offered != end {
			t.Errorf("without an extended copy the key ends at %d, and the offer at %d", end, offered)
		}
		m.offer("v1.38", m.extended)
		_, offered := ask()
		if offered < time.Now().AddDate(2, 0, 0).Unix() || m.read(m.file) != m.expired {
			t.Fatalf("the offer ends at %d, or the question has changed the file", offered)
		}
		job := fmt.Sprintf("steps=(apply_package-keys) key_ends=(%d)", offered)
		m.withdraw("v1.38")
		m.wantJob(job, "undone package-keys")
		m.offer("v1.38", m.extended)
		m.wantJob(job, "done")
		m.works()
		if end, _ := ask(); end != 0 {
			t.Errorf("the key still expires at %d", end)
		}
	})
}

// Keys that somebody has put into the file stay.
func TestKeyFileWasEdited(t *testing.T) {
	t.Parallel()
	m := newKeyMachine(t, "debian12", "apt", "after")
	m.offer("v1.38", m.extended)
	m.write(m.file, m.stranger, 0o644)
	m.wantJob("steps=(apply_package-keys)", "done")
	if m.read(m.file) != m.stranger {
		t.Error("a file with another key was replaced")
	}
	m.write(m.file, m.stranger+m.expired, 0o644)
	m.wantJob("steps=(apply_package-keys)", "done")
	m.mustShell("[[ $(gpg --with-colons --show-keys " + m.file + " | grep -c ^pub:-:) == 2 ]]")
}

// The cluster has Kubernetes 1.34.
func TestKeyURLsOfOtherMinors(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	var tenYears []string
	for minor := 34; minor <= 64; minor++ {
		tenYears = append(tenYears, fmt.Sprint(minor))
	}
	for _, test := range []struct{ url, answer, want string }{
		{"http://a/v1.37/key", `[[ $2 == *v1.3[78]* ]] || return 22`, "37 34 35 36 38 39 40"},
		{"http://a/v1.37/key", `[[ $2 == *v1.39* ]] || return 22`, "37 34 35 36 38 39 40 41"},
		{"http://a/v1.28/key", `false`, "28 34 35 36"},
		{"http://a/v1.37/key", `return 7`, "37"},
		{"http://a/v1.20/v1.34/key?v=/v1.9/", `true`, strings.Join(tenYears, " ")},
		{"http://v1.37/key?v=/v1.9/", `true`, "37"},
	} {
		out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+"KEY_FILES=(f) KEY_FINGERPRINTS=(A) KEY_URLS=('"+test.url+"')\n"+
			`fetch_copy() { echo "$2" >&3; `+test.answer+"; }\nfetch_copies 0 3>&1 >/dev/null || :")
		must(t, err)
		got := strings.Join(strings.Fields(regexp.MustCompile(`.*v1\.(\d+)/key.*`).ReplaceAllString(out, "$1")), " ")
		if got != test.want {
			t.Errorf("%s with the answer %s: it asks for %s, not %s", test.url, test.answer, got, test.want)
		}
	}
}
