//go:build linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/test/support/publishertest"
)

// copyingTools stand in for the programs of the page. Each notes what it would copy: KIND SOURCE DESTINATION.
const copyingTools = `set -euo pipefail
note() { echo "$*" >>copies; }
curl() { note file "${@: -1}" "${@: -2:1}"; }
dnf() { note folder "${3#*,}" "${@: -1}"; }
skopeo() { note image "${3#docker://}" "${4#docker://}"; }
apt-mirror() {
  local root word url suite components
  root=$(sed -n "s|^set mirror_path $PWD/||p" "$1")
  while read -r word url suite components; do
    [[ $word == deb ]] || continue
    if [[ $components ]]; then
      note folder "$url/dists/$suite" "$root/${url#*://}/dists/$suite"
      note folder "$url/pool" "$root/${url#*://}/pool"
    else
      note folder "$url" "$root/${url#*://}"
    fi
  done <"$1"
}
`

// ownValues are what the page tells its reader to put in.
var ownValues = strings.NewReplacer("example.com", "rack.test", "IJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+",
	"IILR1wm0Pda9rnWAmIOWa52NlY6fA28faSzci2HgyJQY")

// TestAirGappedPage follows docs/air-gapped.md: its commands fill a mirror from the publishers. The check of the
// servers then finds everything there, and asks nobody else.
func TestAirGappedPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/air-gapped.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := func(title string) (all []string) {
		_, text, _ := strings.Cut(ownValues.Replace(string(page)), "\n### "+title+"\n")
		text, _, _ = strings.Cut(text, "\n##")
		for _, block := range regexp.MustCompile("(?s)```[a-z]*\n(.*?)```").FindAllStringSubmatch(text, -1) {
			all = append(all, block[1])
		}
		return all
	}
	systems := map[string]func(*publishertest.Publishers, *publishertest.Key, []string){
		"Rocky Linux": publishRocky, "Ubuntu": publishUbuntu,
	}
	for title, publishSystem := range systems {
		t.Run(title, func(t *testing.T) {
			steps := slices.Concat(blocks(title), blocks("Copy the files and images"))
			if len(steps) != 3 {
				t.Fatalf("the page has %d blocks for this system, and not a spec and two with commands", len(steps))
			}
			specFile := filepath.Join(t.TempDir(), "cluster.yaml")
			if err := os.WriteFile(specFile, []byte(steps[0]), 0o600); err != nil {
				t.Fatal(err)
			}
			shell := func(script string) string {
				var said strings.Builder
				bash := exec.Command("bash", "-c", copyingTools+script)
				bash.Dir = filepath.Dir(specFile)
				bash.Stderr = &said
				out, err := bash.Output()
				if err != nil || strings.Contains(said.String(), "not listed") {
					t.Fatalf("%s: %v\n%s", script, err, said.String())
				}
				return string(out)
			}
			publishers := publishertest.NewPublishers(t, 37)
			ofSystem := strings.Fields(shell(`gen check -strict && gen list packages | grep -v '^kube\|^containerd.io'`))
			publishSystem(publishers, publishertest.NewKey(t), ofSystem)
			fillMirror(t, publishers, shell(steps[1]+steps[2]+"cat copies"))
			checkMirror(t, publishers, specFile)
		})
	}
}

func withVersions(names []string, end string) (packages []string) {
	for _, name := range names {
		packages = append(packages, name+" 1.0-1 "+end)
	}
	return packages
}

func publishRocky(p *publishertest.Publishers, key *publishertest.Key, names []string) {
	p.Keys["21CB256AE16FC54C6E652949702D426D350D275D"] = key
	p.Put("dl.rockylinux.org/pub/rocky/RPM-GPG-KEY-Rocky-9", key.Copy(publishertest.Created, time.Time{}))
	for folder, has := range map[string][]string{"BaseOS": names[1:], "AppStream": names[:1]} {
		p.Yum(publishertest.Repository{Folder: "dl.rockylinux.org/pub/rocky/9/" + folder + "/x86_64/os", Key: key,
			Signed: publishertest.Created, Packages: withVersions(has, "x86_64")})
	}
}

// publishUbuntu has no universe, for which the machines need not ask.
func publishUbuntu(p *publishertest.Publishers, key *publishertest.Key, names []string) {
	for suite, host := range map[string]string{"noble": "archive", "noble-updates": "archive", "noble-security": "security"} {
		p.Apt(publishertest.Repository{Folder: host + ".ubuntu.com/ubuntu", Suite: suite, Key: key, Signed: publishertest.Created,
			Packages: withVersions(names, "amd64")})
	}
}

// fillMirror makes the copies that copyingTools have noted, and serves www/.
func fillMirror(t *testing.T, p *publishertest.Publishers, copies string) {
	var images []string
	for line := range strings.Lines(copies) {
		words := strings.Fields(line)
		kind, from, to := words[0], words[1], words[2]
		if kind == "image" {
			if !strings.HasPrefix(from, "registry.k8s.io/") && !strings.HasPrefix(from, "ghcr.io/flannel-io/") {
				t.Errorf("no publisher has %s", from)
			}
			images = append(images, to)
			continue
		}
		found := p.Copy(strings.TrimPrefix(from, "https://"), "mirror.rack.test"+strings.TrimPrefix(to, "www"))
		if isCopyOfKey := kind == "file" && strings.HasSuffix(from, ".key"); !found && !isCopyOfKey {
			t.Errorf("no publisher has %s", from)
		}
	}
	p.Registry("registry.rack.test", publishertest.Registry{Architectures: func(image string) []string {
		if slices.Contains(images, "registry.rack.test/"+image) {
			return []string{"amd64"}
		}
		return nil
	}})
}

// onlyOnMachines matches what no mirror can show: the image, and the keys that it brings.
var onlyOnMachines = regexp.MustCompile(`^not checked: the (cloud image|signature of the package source \S+/ubuntu )`)

// checkMirror is gen check -online, with the test's keys in place of the publishers'.
func checkMirror(t *testing.T, p *publishertest.Publishers, specFile string) {
	var problems problem.List
	result, err := generate.FromFile(specFile, generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	for _, m := range result.Machines {
		for i, f := range m.Config.Files {
			m.Config.Files[i].Contents = p.Pin(f.Contents)
		}
	}
	checker := online.Checker{Limits: online.ThoroughLimits, Network: online.Network{Dial: p.Dial, Roots: p.Roots()},
		Now: publishertest.Created.Add(time.Hour)}
	found := checker.CheckSpec(t.Context(), result, &problems)
	for _, one := range problems.Sorted() {
		if one.Severity != problem.Notice || !onlyOnMachines.MatchString(one.Message) {
			t.Error(one)
		}
	}
	if found.Sources != 4 || found.Images != 9 || found.Keys == 0 || found.Packages < 10 {
		t.Errorf("the check has found only %+v", found)
	}
	for _, request := range p.Requests() {
		if !strings.Contains(request.URL, ".rack.test/") {
			t.Errorf("the check has asked %s", request.URL)
		}
	}
}
