package profiles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// resolved reads mine.yaml among some files, and returns its text with the problems, one a line.
func resolved(t *testing.T, files map[string]string) (*Profile, *MergedYAML, string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var problems problem.List
	text := Resolve([]byte(files["mine.yaml"]), "mine.yaml", &problems)
	var p *Profile
	if text != nil {
		p = text.Parse(&problems)
	}
	var lines []string
	for _, found := range problems.Sorted() {
		lines = append(lines, found.String())
	}
	return p, text, strings.Join(lines, "\n")
}

// TestExtends: a profile is merged with the one that it extends, as specs are, and its text can be used as a file by itself.
func TestExtends(t *testing.T) {
	_, text, problems := resolved(t, map[string]string{
		"mine.yaml": `# My own system.
extends: ./shared/base.yaml
name: mine
modules: [overlay]
sysctl: {vm.swappiness: "1", net.ipv4.ip_forward: null}
pxe: null
files:
  - {path: /etc/a, contents: mine}
  - {path: /etc/systemd/network/50-muster-flannel.link, contents: null}
`,
		"shared/base.yaml": `extends: debian12-containerd
name: base
description: A base
files: [{path: /etc/a, contents: base}, {path: /etc/b, contents: base}]
`})
	if problems != "" {
		t.Fatalf("problems are\n%s", problems)
	}
	var again problem.List
	p := Read(text.Data, "again.yaml", &again)
	if found := again.Sorted(); len(found) > 0 {
		t.Fatalf("the merged text cannot be read by itself: %v", found)
	}
	var files []string
	for _, f := range p.Files.Items {
		files = append(files, f.Path.V+"="+f.Contents.V[:4])
	}
	var settings []string
	for _, e := range p.Sysctl.Entries {
		settings = append(settings, e.Key)
	}
	for _, c := range []struct{ what, got, want string }{
		{"name", p.Name.V, "mine"},
		{"description", p.Description.V, "A base"},
		{"format, of the widest", p.Format.V, "cloud-init"},
		{"a list", strings.Join(decode.Strings(p.Modules), " "), "overlay"},
		{"a map", strings.Join(settings, " "), "net.bridge.bridge-nf-call-ip6tables net.bridge.bridge-nf-call-iptables vm.swappiness"},
		{"files", strings.Join(files, " "), "/etc/systemd/network/05-muster-pods.network=[Mat /etc/b=base /etc/a=mine"},
		{"a block that was taken away", p.PXE.Boot.Kernel.V, ""},
		{"extends", p.Extends.V, ""},
	} {
		if c.got != c.want {
			t.Errorf("%s: %q, want %q", c.what, c.got, c.want)
		}
	}
	if !strings.HasPrefix(string(text.Data), "# My own system.\nname: mine\n") {
		t.Errorf("the file's own comment is not at its head:\n%.200s", text.Data)
	}
	if len(text.Files) != 3 {
		t.Errorf("%d files were read, want 3", len(text.Files))
	}
}

// TestExtendsRuntime: what a profile says of its runtime goes on under the same name, and not for another runtime.
func TestExtendsRuntime(t *testing.T) {
	const own = "{name: containerd, config: /etc/own.toml}"
	for _, c := range []struct{ base, mine, want string }{
		{"containerd", "docker", "docker "}, {own, "docker", "docker "}, {own, "{name: docker}", "docker "},
		{own, "containerd", "containerd /etc/own.toml"}, {own, "{service: a.service}", "containerd /etc/own.toml a.service"},
		{"containerd", "{service: a.service}", "containerd  a.service"},
		{"containerd\nruntimeService: a.service", "containerd", "containerd  a.service"},
	} {
		p, _, problems := resolved(t, map[string]string{"mine.yaml": "extends: ./base.yaml\nruntime: " + c.mine + "\n",
			"base.yaml": "extends: debian12-containerd\nruntime: " + c.base + "\n"})
		got := strings.TrimRight(strings.Join([]string{p.Runtime.Name.V, p.Runtime.Config.V, p.Runtime.Service.V}, " "), " ")
		if problems != "" || got != strings.TrimRight(c.want, " ") {
			t.Errorf("%s over %s is %q, want %q; problems: %s", c.mine, c.base, got, c.want, problems)
		}
	}
}

// TestExtendsReportsAtTheLine: whatever is wrong is reported in the file where it was written, with what to write there.
func TestExtendsReportsAtTheLine(t *testing.T) {
	const head = "extends: debian12-containerd\nname: mine\n"
	for name, c := range map[string]struct {
		mine, other, want string
	}{
		"nothing": {head, "", ""},
		"unknown name": {"extends: debian12-containrd\n", "",
			`mine.yaml:1:10: extends: there is no profile "debian12-containrd"; did you mean debian12-containerd?`},
		"path without its ./": {"extends: other.yaml\n", "",
			"mine.yaml:1:10: extends: a profile's path starts with ./, ../ or /; use ./other.yaml"},
		"address": {"extends: https://example.com/other.yaml\n", "",
			"mine.yaml:1:10: extends: a profile's path starts with ./, ../ or /; download the file, and use its path"},
		"missing file": {"extends: ./none.yaml\n", "",
			"mine.yaml:1:10: extends: the profile cannot be read: open none.yaml: " +
				"no such file or directory; name a built-in profile, or a file by its path from this one"},
		"itself": {"extends: ./mine.yaml\n", "",
			"mine.yaml:1:10: extends: ./mine.yaml extends this file in turn; extend another profile, or repeat the keys instead"},
		"in a circle": {"extends: ./other.yaml\n", "extends: ./mine.yaml\n",
			"other.yaml:1:10: extends: ./mine.yaml extends this file in turn; extend another profile, or repeat the keys instead"},
		"no name": {"extends: [a]\n", "", "mine.yaml:1:10: extends: a string is expected here, not a list; use, for example, extends: " +
			"debian12-containerd"},
		"an unknown key, and an unknown profile": {"extends: suse\nmodulse: []\n", "",
			`mine.yaml:1:10: extends: there is no profile "suse"; ` + UnknownNameAdvice("suse", AllNames()) +
				"\nmine.yaml:2:1: modulse: unknown key; did you mean modules?"},
		"a mistake in the other file": {"extends: ./other.yaml\n", head + "runtime: dokcer\n",
			`other.yaml:3:10: runtime: "dokcer" is not known here; did you mean docker? It may be containerd, docker, crio`},
		"a required key taken away": {head + "paths:\n  scripts: null\n", "",
			"mine.yaml:4:3: paths.scripts: is missing; use, for example, scripts: /usr/local/lib/muster"},
		"a required block taken away": {head + "time: null\n", "",
			"mine.yaml:1:1: time: is missing; use, for example, time: {service: systemd-timesyncd.service, kind: timesyncd}"},
		"an item that lacks a key": {head + "files:\n  - {path: /etc/a}\n", "",
			"mine.yaml:4:5: files[0].contents: is missing; use, for example, contents: \"\""},
		"a new entry that lacks a key": {head + "time: {others: {x: {kind: chrony}}}\n", "",
			"mine.yaml:3:20: time.others.x.service: is missing; use, for example, service: systemd-timesyncd.service"},
		"a key without a value": {head + "pxe:\n", "",
			"mine.yaml:3:5: pxe: a mapping is expected here, not nothing (null); " +
				"use, for example, pxe: {boot: {kernel: flatcar/flatcar_production_pxe.vmlinuz, source: the release's page}}, " +
				"or remove the key"},
		"nothing to take away": {head + "curlArgs: null\nfiles: [{path: /etc/a, contents: null}]\n", "",
			"mine.yaml:3:1: warning: curlArgs: there is nothing to remove here; remove it\n" +
				"mine.yaml:4:9: warning: files[0]: there is nothing to remove here; remove it"},
		"null where nothing is extended": {"name: null\ndescription: x\nformat: cloud-init\n", "", "mine.yaml:1:7: name: there is no " +
			"value here (null); use, for example, name: debian12-containerd"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, got := resolved(t, map[string]string{"mine.yaml": c.mine, "other.yaml": c.other})
			if name == "null where nothing is extended" { // what is missing besides has cases of its own
				got, _, _ = strings.Cut(got[strings.Index(got, "mine.yaml:1:7"):], "\n")
			}
			if got != c.want {
				t.Errorf("problems are\n%s\nwant\n%s", got, c.want)
			}
		})
	}
}

// TestFileCalledLikeABuiltinProfile: it can extend the profile whose name it has.
func TestFileCalledLikeABuiltinProfile(t *testing.T) {
	var problems problem.List
	text := Resolve([]byte("extends: debian12-containerd\nmodules: [overlay]\n"), "debian12-containerd.yaml", &problems)
	if found := problems.Sorted(); len(found) > 0 || text == nil {
		t.Fatalf("problems are %v", found)
	}
	if len(text.Files) != 2 {
		t.Errorf("the two files are kept as %d", len(text.Files))
	}
}

// TestOrigin: each value of a merged profile leads to the line that holds it, those in a text included.
func TestOrigin(t *testing.T) {
	p, text, problems := resolved(t, map[string]string{"mine.yaml": `extends: debian12-containerd
files:
  - path: /etc/a
    contents: |
      first
      second
units: [{name: a.service, enabled: true}]
`})
	if problems != "" {
		t.Fatalf("problems are\n%s", problems)
	}
	seen := 0
	decode.Walk(p, func(part decode.Part) bool {
		value, set := part.Scalar()
		if !set || !part.At.Known() {
			return true
		}
		seen++
		origin := text.Origin(part.At)
		lines := strings.Split(string(text.Files[origin.File]), "\n")
		if origin.At.Line < 1 || origin.At.Line > len(lines) {
			t.Fatalf("%v leads to %+v", part.At, origin)
		}
		line := lines[origin.At.Line-1]
		if s, ok := value.(string); ok && !strings.Contains(s, "\n") && s != "" && !strings.Contains(line, s) {
			t.Errorf("%v leads to %+v, which is %q", part.At, origin, line)
		}
		return true
	})
	if seen < 100 {
		t.Errorf("only %d values were looked at", seen)
	}
	i := slices.IndexFunc(p.Files.Items, func(f File) bool { return f.Path.V == "/etc/a" })
	at := p.Files.Items[i].Contents.At
	at.Line += 2
	want := decode.Origin{File: "mine.yaml", At: decode.At{Path: "files[0].contents", Line: 6, Column: 7}}
	if origin := text.Origin(at); origin != want {
		t.Errorf("the second line of the text leads to %+v", origin)
	}
}

// TestFind: systems that share a profile find it by their own names, and no name stands for two.
func TestFind(t *testing.T) {
	for name, want := range map[string]string{"el9-containerd": "el9-containerd.yaml", "rocky9-containerd": "el9-containerd.yaml",
		"rhel10-containerd": "el10-containerd.yaml", "../profile": "", "": ""} {
		if file, data, err := Find(name); file != want || (err == nil) != (want != "") || (len(data) > 0) != (want != "") {
			t.Errorf("%q finds %q, %d bytes (%v), want %q", name, file, len(data), err, want)
		}
	}
	count := len(Names(Builtin))
	for _, name := range Names(Builtin) {
		data, err := Builtin.ReadFile(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		count += len(parseHeader(data).Aliases.Items)
	}
	if all := AllNames(); len(all) != count {
		t.Errorf("%d names for %d: one stands for two profiles", len(all), count)
	}
}
