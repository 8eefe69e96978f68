package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var lives = flag.Int("lives", 3, "number of seeds for TestRepositoryLife")

// TestRepositoryLife moves a private spec file and a private source through random events, in real git repositories. After each
// event, no command may print or commit a secret, and a committed change must be visible.
func TestRepositoryLife(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	seeds := *lives
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := newLife(t, seed)
			for _, i := range l.random.Perm(len(lifeEvents)) {
				l.play(lifeEvents[i], l.inputs[(i+seed)%2])
			}
		})
	}
}

// life is a directory with the repository infra, and whatever events put next to it.
type life struct {
	privateRepository
	random *rand.Rand
	top    string
	// checkout is infra, or an export of it.
	checkout string
	// inputs are the private spec file and the private source.
	inputs [2]*privateInput
	// A life that has only one of the two shows that each record works alone.
	hasGolden, hasOut bool
	// step numbers the committed text and the names of files. rendered is the step that out/ has.
	step, rendered int
	// fingerprint is the line for the spec.
	fingerprint string
}

type privateInput struct {
	// text has @NAME for each secret.
	text string
	// path is relative to the checkout, and empty after the file was deleted.
	path string
}

type lifeEvent struct {
	name string
	// do runs after the input was removed from its previous place.
	do func(l *life, in *privateInput)
}

const sopsText = "KEY=ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]\nsops_mac=ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]\n"

var lifeEvents = []lifeEvent{
	{"deleted", func(*life, *privateInput) {}},
	{"renamed, so that git no longer ignores it", func(l *life, in *privateInput) { l.place(in, "") }},
	{"ignored", (*life).ignore},
	{"encrypted", (*life).encrypt},
	{"filtered", func(l *life, in *privateInput) {
		l.place(in, "")
		l.write(".gitattributes", in.path+" filter=crypt\n")
		l.git(".", "add", ".gitattributes")
	}},
	{"moved out of the project", func(l *life, in *privateInput) { l.place(in, "../tmp") }},
	{"replaced with a symlink", func(l *life, in *privateInput) {
		l.place(in, "../tmp")
		link := "link-" + filepath.Base(in.path)
		l.must(os.Symlink(in.path, link))
		l.git(".", "add", link)
		in.path = link
	}},
	{"moved to a second clone", func(l *life, in *privateInput) {
		if !l.hasGolden { // only they tell which of two repositories is public
			in = l.inputs[1]
			l.remove(in)
		}
		l.place(in, "../vault")
		l.commitAll("../vault")
	}},
	{"moved to a submodule", func(l *life, in *privateInput) {
		l.place(in, "module")
		l.commitAll("module")
		l.git(".", "add", "module")
	}},
	{"exported", func(l *life, in *privateInput) {
		if l.hasGolden {
			l.encrypt(in)
			l.export()
		}
	}},
	{"exported while the golden files know no private file", func(l *life, in *privateInput) {
		if !l.hasGolden {
			return
		}
		for _, other := range l.inputs {
			l.remove(other)
		}
		l.commitChange()
		l.store()
		l.encrypt(in)
		l.export()
	}},
}

func newLife(t *testing.T, seed int) *life {
	l := &life{privateRepository: privateRepository{t}, random: rand.New(rand.NewPCG(uint64(seed), 0)), top: t.TempDir(),
		checkout: "infra", hasGolden: seed%3 != 2, hasOut: seed%3 != 1}
	l.inputs = [2]*privateInput{
		{text: "spec:\n  commands: {after: [enrol @command]}\n  files: [{path: /etc/@path, contents: a}, {path: /etc/b, contents: @b}]\n" +
			"  users: [{name: @user, groups: [@group]}]\n" +
			"  system: {kernelArguments: [key=@argument], mounts: [{path: /srv/@mount, device: 'nfs:/@export', fsType: nfs}]}\n"},
		{text: "licence @source\n"},
	}
	l.must(os.Mkdir(filepath.Join(l.top, l.checkout), 0o700))
	l.enter()
	l.git(".", "init", "-q")
	l.write(".gitignore", "/out/\n")
	l.fingerprint = regexp.MustCompile(`secretsFingerprint: \S+`).FindString(l.gen(0, "secrets -secrets ../k8s.secrets"))
	for _, in := range l.inputs {
		l.ignore(in)
	}
	l.commitChange()
	l.store()
	return l
}

func (l *life) play(event lifeEvent, in *privateInput) {
	l.Log(event.name, in.path)
	for _, other := range l.inputs {
		if other.path == "" { // gen must have seen a private file, to know one that has lost its protection
			l.ignore(other)
			l.commitChange()
			l.store()
		}
	}
	l.remove(in)
	event.do(l, in)
	l.commitChange()
	l.look()
	l.store()
}

func (l *life) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *life) enter() { l.Chdir(filepath.Join(l.top, l.checkout)) }

func (l *life) git(folder string, args ...string) {
	l.Helper()
	args = append([]string{"-C", folder, "-c", "user.name=t", "-c", "user.email=t@example.com"}, args...)
	if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
		l.Fatalf("git %s: %v: %s", args, err, out)
	}
}

func (l *life) commitAll(folder string) {
	l.git(folder, "init", "-q")
	l.git(folder, "add", ".")
	l.git(folder, "commit", "-qm", "secrets")
}

// place writes an input with new secrets, under a new name.
func (l *life) place(in *privateInput, folder string) {
	l.step++
	in.path = filepath.Join(folder, fmt.Sprintf("input%d.yaml", l.step))
	l.decrypt(in)
}

func (l *life) decrypt(in *privateInput) {
	l.must(os.MkdirAll(filepath.Dir(in.path), 0o700))
	l.write(in.path, secretSlot.ReplaceAllString(in.text, fmt.Sprintf("madeup-${1}-%d", l.step)))
}

func (l *life) ignore(in *privateInput) {
	l.place(in, "")
	l.write(".gitignore", l.read(".gitignore")+"/"+in.path+"\n")
}

func (l *life) encrypt(in *privateInput) {
	l.place(in, "")
	l.write(in.path, sopsText)
	l.git(".", "add", in.path)
	l.decrypt(in)
}

func (l *life) read(name string) string {
	data, err := os.ReadFile(name)
	l.must(err)
	return string(data)
}

// remove deletes an input, and everything by which git could tell that it was private.
func (l *life) remove(in *privateInput) {
	if in.path == "" {
		return
	}
	if filepath.Dir(in.path) == "." {
		l.git(".", "rm", "-q", "--cached", "-f", "--ignore-unmatch", in.path)
	}
	l.must(os.Remove(in.path))
	l.write(".gitignore", strings.Replace(l.read(".gitignore"), "/"+in.path+"\n", "", 1))
	in.path = ""
}

// commitChange changes a committed source, and a committed setting that shares a file with a private one.
func (l *life) commitChange() {
	l.step++
	licence := "contents: none"
	if source := l.inputs[1]; source.path != "" {
		licence = "source: ./" + source.path
	}
	l.write("motd", fmt.Sprintf("welcome %d\n", l.step))
	l.write("cluster.yaml", fmt.Sprintf(`apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
  kubernetes: {version: v1.37.3}
  commands: {before: [echo committed %d]}
  files: [{path: /etc/motd, source: ./motd}, {path: /etc/licence, %s}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.10}]
  %s
`, l.step, licence, l.fingerprint))
	l.git(".", "add", ".gitignore", "cluster.yaml", "motd")
	l.git(".", "commit", "-qm", "change")
}

// export looks at an archive of a commit whose golden files are out of date, with the private files decrypted in place.
func (l *life) export() {
	l.commitChange()
	l.must(os.RemoveAll("../archive"))
	l.git(".", "checkout-index", "--all", "--prefix=../archive/")
	l.checkout = "archive"
	l.enter()
	for _, in := range l.inputs {
		if in.path != "" {
			l.decrypt(in)
		}
	}
	l.look()
	l.checkout = "infra"
	l.enter()
}

// run runs gen from a random directory, with the spec files in a random order. ROOT stands for the checkout.
func (l *life) run(wantCode int, command string, wanted ...string) {
	l.Helper()
	specs := []string{"-spec ROOT/cluster.yaml"}
	if private := l.inputs[0]; private.path != "" {
		specs = slices.Insert(specs, l.random.IntN(2), "-spec ROOT/"+private.path)
	}
	if !strings.HasPrefix(command, "golden") {
		specs = append(specs, "-secrets ROOT/../k8s.secrets")
	}
	root := "."
	if l.random.IntN(2) == 0 {
		l.Chdir(l.top)
		defer l.enter()
		root = l.checkout
	}
	l.hides(wantCode, strings.ReplaceAll(command+" "+strings.Join(specs, " "), "ROOT", root), wanted...)
}

func (l *life) look() {
	changed := []string{fmt.Sprintf("welcome %d\n", l.step), fmt.Sprintf("echo committed %d", l.step)}
	l.run(0, "show cp1", changed...)
	if l.hasGolden {
		l.run(4, "golden -check -out ROOT/golden", changed...)
	}
	if l.hasGolden && l.checkout == "infra" {
		l.run(4, "golden -check -against HEAD -markdown -out ROOT/golden", "\nchanged on cp1: ", "\ngen apply on cp1: ")
	}
	if l.hasOut && l.checkout == "infra" {
		before := []string{fmt.Sprintf("-welcome %d\n", l.rendered), fmt.Sprintf("echo committed %d", l.rendered)}
		l.run(1, "diff -full -out ROOT/out", append(changed, before...)...)
		l.run(1, "diff -json -out ROOT/out")
		l.run(0, "show ROOT/out/nodes/cp1", fmt.Sprintf("welcome %d\n", l.rendered))
		l.run(0, "explain -out ROOT/out nodes/cp1/files/etc/licence:1")
	}
}

// store renders, and commits the golden files.
func (l *life) store() {
	if l.hasOut {
		l.run(0, "render -out ROOT/out")
		l.rendered = l.step
	} else if _, err := os.Stat("../k8s.secrets"); err != nil {
		l.run(0, "secrets")
	}
	if !l.hasGolden {
		return
	}
	l.run(0, "golden -out ROOT/golden")
	l.git(".", "add", "golden")
	l.git(".", "commit", "-qm", "golden")
	found, _ := exec.Command("git", "grep", "-E", `madeup|"input[0-9]+\.yaml"`, "HEAD").CombinedOutput() // 1 means none
	if len(found) > 0 {
		l.Fatalf("git has:\n%s", found)
	}
}
