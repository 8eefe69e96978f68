package online

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"muster/internal/download/repository"
	"muster/test/support/publishertest"
)

// keyCase is a row of the table of verifiers: which copies of the key there are, and when the source was signed.
type keyCase struct {
	copies string
	signed time.Time
	// The verifiers that refuse.
	refusing string
}

var keyCases = []keyCase{
	{"expired", before, "gpgv"},
	{"expired", after, "gpgv sqv rpm-sequoia"},
	{"extended", before, "sqv"},
	{"extended", after, ""},
	{"expired extended", before, ""},
	{"expired extended", after, ""},
}

// copiesOf returns the copies of a key that a case names.
func (c keyCase) copiesOf(key *publishertest.Key) (copies [][]byte) {
	if strings.Contains(c.copies, "expired") {
		copies = append(copies, key.Copy(created, expiry))
	}
	if strings.Contains(c.copies, "extended") {
		copies = append(copies, key.Copy(extended, extended.AddDate(0, 0, 800)))
	}
	return copies
}

func TestKeysAsEachVerifierJudgesThem(t *testing.T) {
	for profile, verifier := range map[string]string{ubuntu: "gpgv", debian13: "sqv", el9: "rpm", el10: "rpm-sequoia"} {
		s := newSite(t)
		result := s.render(profile, "v1.37.3", "")
		for _, c := range keyCases {
			copies := c.copiesOf(s.Kubernetes)
			s.PublishKubernetes(37, copies[0], c.signed)
			s.PublishKubernetes(38, copies[len(copies)-1], after)
			want := ""
			if strings.Contains(" "+c.refusing+" ", " "+verifier+" ") {
				want = "error"
			}
			f := s.beforeBoot(result, false)
			if f.severity(verifier+" refuses") != want || (want == "" && f.severity("") == "error") {
				t.Errorf("%s, %+v:\n%s", profile, c, strings.Join(f.lines, "\n"))
			}
			if (f.severity("has no extended copy") == "warning") != (c.copies == "expired") {
				t.Errorf("%s, %+v, the warning:\n%s", profile, c, strings.Join(f.lines, "\n"))
			}
		}
	}
}

func TestExpiredKey(t *testing.T) {
	s := newSite(t)
	s.PublishKubernetes(37, s.Kubernetes.Copy(created, expiry), before)
	expired := `warning: .*the key ` + s.Kubernetes.Fingerprint() + ` expired on 2026-12-29, and pkgs.k8s.io has no extended copy`
	s.check(ubuntu, "v1.37.3", "").are(expired,
		`^6:25: spec.*source \S+: the key \w{40} expired on 2026-12-29, so gpgv refuses the signature of 2026-12-09; under packages.repos`)
	// gen does not know this system's verifier.
	s.check("ubuntu2604-containerd", "v1.37.3", "").are(expired, `warning: .*so gpgv refuses`)

	// The next minor's URL may have the extended copy.
	s.Handle("pkgs.k8s.io", func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "v1.38") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		http.Redirect(w, r, "https://"+strings.TrimSuffix(cdn, "/core:/stable:/v1.")+r.URL.Path, http.StatusFound)
	})
	s.check(ubuntu, "v1.37.3", "").are(expired, `warning: .*so gpgv refuses .* unless a URL that gen could not read has another copy`)
}

func TestKeyThatExpiresSoon(t *testing.T) {
	s := newSite(t)
	s.PublishKubernetes(37, s.Kubernetes.Copy(created, today.AddDate(0, 0, 29)), before)
	s.check(ubuntu, "v1.37.3", "").are(`warning: .*the key \w{40} expires on 2027-01-28`)
	s.PublishKubernetes(37, s.Kubernetes.Copy(created, today.AddDate(0, 0, 31)), before)
	s.check(ubuntu, "v1.37.3", "").are()
}

func TestOtherKeys(t *testing.T) {
	s := newSite(t)
	other := publishertest.NewKey(t)
	s.Put(cdn+"37/deb/Release.key", other.Copy(created, never))
	s.check(ubuntu, "v1.37.3", "").are(`^6:25: spec.*the key \S+Release.key: it has the fingerprint ` + other.Fingerprint() + `, and not`)
	s.Put(cdn+"37/deb/Release.key", append(other.Copy(created, never), s.Kubernetes.Copy(created, never)...))
	s.check(ubuntu, "v1.37.3", "").are()
	s.Put(cdn+"37/deb/Release.key", []byte("no key"))
	s.check(ubuntu, "v1.37.3", "").are(`warning: .*cannot read it as an OpenPGP key`)

	own := s.Kubernetes.Copy(created, never)
	s.Kubernetes = other
	s.PublishKubernetes(37, own, before)
	s.check(ubuntu, "v1.37.3", "").are(
		`^6:25: spec.*source \S+ it is signed by the key ` + other.Fingerprint()[24:] + `, which is not among`)
	s.check(el9, "v1.37.3", "").are(`^6:25: spec.*package kubeadm-1.37.3-\* in .* is signed by the key`, `^6:25: spec.*package kubelet`,
		`^6:25: spec.*package kubectl`, `notice: .*whether the repomd.xml of .* is signed by the key`)
}

func TestChangedIndex(t *testing.T) {
	s := newSite(t)
	index, _ := s.File(cdn + "37/deb/InRelease")
	s.Put(cdn+"37/deb/InRelease", bytes.Replace(index, []byte("Origin: tests"), []byte("Origin: other"), 1))
	s.check(ubuntu, "v1.37.3", "").are(`^6:25: spec.*its signature does not fit its contents`)
	s.Put(cdn+"37/deb/InRelease", index)
	s.Put(cdn+"37/deb/Packages.gz", []byte("newer"))
	s.check(ubuntu, "v1.37.3", "").are(`warning: .*its list Packages.gz does not have the digest in its index`)
}

func TestListedPackageWithoutItsFile(t *testing.T) {
	s := newSite(t)
	s.Remove(cdn + "37/deb/arm64/kubelet_1.37.3-")
	s.Remove(cdn + "37/rpm/aarch64/kubelet-1.37.3-")
	for _, profile := range []string{ubuntu, el9} {
		s.check(profile, "v1.37.3", "").are()
		s.check(profile, "v1.37.3", "  architecture: arm64").are(`^6:25: spec.*the package kubelet.* does not have it .* copy its file`)
	}
}

func TestVendorWithoutThePackage(t *testing.T) {
	s := newSite(t)
	s.Yum(publishertest.Repository{Folder: "download.docker.com/linux/centos/9/x86_64/stable", Signed: created,
		Key: s.Keys["060A61C51B558A7F742B77AAC52FEB6B621E9F35"], Packages: []string{"containerd.io 2.2.0-1 aarch64"}})
	s.check(el9, "v1.37.3", "").are(`^5:12: warning: .*download.docker.com\S+ has none of the machine's packages for amd64`)
}

// pooled returns the lines of a spec with a pooled source, and packages from it.
func pooled(key *publishertest.Key, extra string) string {
	return fmt.Sprintf(`  packages:
    extra: [%s]
    repositories:
      - name: example
        baseURL: https://packages.example.com/debian
        suite: noble
        components: [main]
        gpgKeys: [{url: "https://packages.example.com/key.asc", fingerprint: %q}]`, extra, key.Fingerprint())
}

func TestPooledSources(t *testing.T) {
	for _, r := range []publishertest.Repository{{}, {Detached: true}, {Fields: "Acquire-By-Hash: yes\n"}} {
		s := newSite(t)
		r.Folder = "packages.example.com/debian"
		r.Suite = "noble"
		r.Key = publishertest.NewKey(t)
		r.Signed = before
		r.Packages = []string{"driver 1.9-1 amd64", "driver 1.10-1 amd64", "driver 2.0-1 arm64", "manual 1-1 all"}
		s.Apt(r)
		s.Put("packages.example.com/key.asc", r.Key.Copy(created, never))
		s.check(ubuntu, "v1.37.3", pooled(r.Key, `"driver=1.9-*", manual`)).are()
		if s.summary.Packages != 5 {
			t.Errorf("%+v: %+v", r, s.summary)
		}
		s.check(ubuntu, "v1.37.3", pooled(r.Key, `"driver=2.0-1"`)).are(
			`^8:13: warning: spec.packages.extra\[0\]: .* has driver=2.0-1 for amd64; the newest version in \S+ is 1.10-1`)

		s.checker.MaxListSize = 100
		s.check(ubuntu, "v1.37.3", pooled(r.Key, "driver")).are(
			`^11:\d+: notice: .*not checked: the packages in .*example.*their list has more`)
	}
}

func TestLoginsOfPackageSources(t *testing.T) {
	s := newSite(t)
	key := publishertest.NewKey(t)
	s.Apt(publishertest.Repository{Folder: "packages.example.com/debian", Suite: "noble", Key: key, Signed: before,
		Packages: []string{"driver 1-1 amd64"}})
	s.Yum(publishertest.Repository{Folder: "packages.example.com/rpm", Key: key, Signed: before, Packages: []string{"driver 1-1 noarch"}})
	s.Put("packages.example.com/key.asc", key.Copy(created, never))
	s.Handle("packages.example.com", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/key.asc" && r.Header.Get("Authorization") != publishertest.Basic("me:$only-for-tests@") {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		s.ServeFile(w, r)
	})
	logins := func(machine string) string {
		return pooled(key, "driver") + `
  files:
    - path: /etc/apt/auth.conf.d/own.conf
      mode: "0600"
      contents: "machine other.example.com login you password no\nmachine ` + machine + `\nlogin me password $only-for-tests@\n"`
	}
	s.check(ubuntu, "v1.37.3", logins("packages.example.com/debian")).are()
	s.check(ubuntu, "v1.37.3", logins("packages.example.com/other")).are(`^11:\d+: warning: .*answers 401 Unauthorized to this computer`)
	s.check(el9, "v1.37.3", `  packages: {extra: [driver]}
  files:
    - path: /etc/yum.repos.d/own.repo
      mode: "0600"
      contents: "[own]\nbaseurl=https://packages.example.com/rpm\ngpgcheck=0\nusername=me\npassword=$only-for-tests@\n"`).are()
	if s.summary.Packages != 5 {
		t.Errorf("%+v", s.summary)
	}
}

func TestIndexThatIsNoLongerValid(t *testing.T) {
	s := newSite(t)
	key := publishertest.NewKey(t)
	s.Apt(publishertest.Repository{Folder: "packages.example.com/debian", Suite: "noble", Key: key, Signed: before,
		Fields: "Valid-Until: Wed, 16 Dec 2026 08:12:30 UTC\n", Packages: []string{"driver 1-1 amd64"}})
	s.Put("packages.example.com/key.asc", key.Copy(created, never))
	s.check(ubuntu, "v1.37.3", pooled(key, "driver")).are(`^11:\d+: warning: .*its index was valid until 2026-12-16`)
	s.check(ubuntu, "v1.37.3", pooled(key, "driver")+`
  airGapped: {hosts: [packages.example.com, pkgs.k8s.io, ghcr.io, registry.k8s.io]}
  check: {accept: [spec.packages.source, spec.system.ntp]}`).are()
}

// A mirror of the system has to have everything. Without gpgCheck it needs no index.
func TestMirrorOfTheSystem(t *testing.T) {
	s := newSite(t)
	var packages []string
	for _, name := range strings.Fields("ca-certificates conntrack curl ebtables ethtool gpg ipset iptables ipvsadm kmod tzdata " +
		"containerd nftables runc systemd-timesyncd kubelet kubeadm kubectl") {
		packages = append(packages, name+" 1.35.12-1 amd64")
	}
	s.Apt(publishertest.Repository{Folder: "mirror.example.com/all", Packages: packages})
	s.Remove("mirror.example.com/all/Release")
	s.check(debian12, "v1.35.12", `  packages:
    source: repositories
    gpgCheck: false
    repositories:
      - {name: debian, baseURL: "http://mirror.example.com/all"}
      - {name: debian-security, baseURL: "http://mirror.example.com/all/"}`,
	).are(`warning: .*no package source that gen has read has socat for amd64`)
}

// FuzzAnswers: nothing that a server sends makes a parser panic.
func FuzzAnswers(f *testing.F) {
	p := publishertest.NewPublishers(f, 37)
	for _, name := range []string{"deb/Release", "deb/Release.key", "rpm/repodata/repomd.xml.asc",
		"rpm/x86_64/kubelet-1.37.3-150500.1.1.x86_64.rpm"} {
		data, _ := p.File(cdn + "37/" + name)
		f.Add(data)
		f.Add(data[:len(data)/2])
	}
	f.Fuzz(func(_ *testing.T, data []byte) {
		repository.ParseRelease(data)
		_, _ = parseAptPackages(bytes.NewReader(data))
		_, _ = parsePrimaryXML(bytes.NewReader(data))
		_, _, _ = extractRPMHeaderAndSignature(data)
		_, _ = parseSignatures(data)
		keys, _ := parsePublicKeys(data)
		if len(keys) > 0 {
			mergedKey{copies: keys}.primarySelfSignatures().newest()
		}
	})
}

func TestPackagesInABucket(t *testing.T) {
	s := newSite(t)
	key := publishertest.NewKey(t)
	s.Apt(publishertest.Repository{Folder: "packages.example.com/debian", Suite: "noble", Key: key, Signed: before,
		Packages: []string{"driver 1%3a1.0~rc1+dfsg-1 amd64"}})
	s.Yum(publishertest.Repository{Folder: "packages.example.com/debian", Key: key, Signed: before,
		Packages: []string{"driver 1^2+git-1 noarch"}})
	s.Put("packages.example.com/key.asc", key.Copy(created, never))
	s.Handle("packages.example.com", func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.RequestURI, "+") { // S3 looks for a name with a space
			http.NotFound(w, r)
			return
		}
		s.ServeFile(w, r)
	})
	s.check(ubuntu, "v1.37.3", pooled(key, "driver")).are()
	s.check(el9, "v1.37.3", strings.NewReplacer("suite: noble", "", "components: [main]", "").Replace(pooled(key, "driver"))).are()
}
