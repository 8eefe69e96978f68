//go:build linux && consumers

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"muster/internal/outdir"
)

// small and large are two specs of one cluster. A dry run of kubeadm needs no rendezvous, so that a clean clone
// passes.
const (
	small = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  kubernetes: {version: v1.17.4, dryRun: true}
  cni: {flannel: {version: v0.20.0}}
  nodes:
    - {name: cp1, role: control-plane, address: 10.8.0.11}
`
	large = small + "    - {name: w1, role: worker, address: 10.8.0.21}\n"
)

// place is a folder with the two specs, in which gen runs.
type place struct {
	t      *testing.T
	gen    string
	folder string
	// specs are the names of the specs. trees has the contents of out/ after a run with each.
	specs [2]string
	trees [2]map[string]string
}

func newPlace(t *testing.T, gen string) *place {
	t.Helper()
	p := &place{t: t, gen: gen, folder: t.TempDir(), specs: [2]string{"large.yaml", "small.yaml"}}
	for i, text := range []string{large, small} {
		if err := os.WriteFile(filepath.Join(p.folder, p.specs[i]), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

// filled returns a place in which gen has written both specs, the small one last.
func filled(t *testing.T, gen string) *place {
	t.Helper()
	return newPlace(t, gen).fill()
}

func (p *place) fill() *place {
	p.t.Helper()
	for i, spec := range p.specs {
		p.mustRun(spec)
		p.trees[i] = snapshot(p.t, p.path("out"))
	}
	return p
}

func (p *place) path(name string) string { return filepath.Join(p.folder, name) }

// args returns the arguments of a run that writes out/.
func (p *place) args(spec string) []string {
	return []string{"-spec", p.path(spec), "-secrets", p.path("k8s.secrets"), "-out", p.path("out")}
}

// run runs gen in this process, and returns its exit code and output.
func (p *place) run(args ...string) (int, string) {
	var out bytes.Buffer
	gen := currentProcessEnv()
	gen.stdout = &out
	gen.stderr = &out
	code := gen.run(context.Background(), args)
	return code, out.String()
}

func (p *place) mustRun(spec string) {
	p.t.Helper()
	if code, said := p.run(p.args(spec)...); code != exitGood {
		p.t.Fatalf("gen ends with %d: %s", code, said)
	}
}

// snapshot returns every path of a tree with its mode and digest, or the target of a link.
func snapshot(t *testing.T, root string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		what := ""
		switch {
		case info.Mode().IsRegular():
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			what = fmt.Sprintf("%x", sha256.Sum256(data))
		case info.Mode()&fs.ModeSymlink != 0:
			if what, err = os.Readlink(path); err != nil {
				return err
			}
		}
		all[strings.TrimPrefix(path, root)] = info.Mode().String() + " " + what
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// names returns the names in a folder.
func names(t *testing.T, folder string) []string {
	t.Helper()
	entries, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all
}

// clean fails if there is anything next to the specs, the bundle and out/.
func (p *place) clean() {
	p.t.Helper()
	want := []string{".gitignore", "k8s.secrets", "large.yaml", "out", "small.yaml"}
	if got := names(p.t, p.folder); !slices.Equal(got, want) {
		p.t.Errorf("the folder holds %q, want %q", got, want)
	}
}

// which returns the number of the spec whose tree is in out/, or -1.
func (p *place) which() int { return p.treeOf(snapshot(p.t, p.path("out"))) }

func (p *place) treeOf(got map[string]string) int {
	return slices.IndexFunc(p.trees[:], func(tree map[string]string) bool { return maps.Equal(tree, got) })
}

// working reports whether a run is writing, or was killed while it wrote.
func (p *place) working() bool {
	_, err := os.Lstat(p.path("out/.muster-run"))
	return err == nil
}

// kill starts gen and kills it after a random time, which begins with its start or with its first write. It reports
// whether gen was still running.
func (p *place) kill(random *rand.Rand, spec string, writing bool, longest time.Duration) bool {
	p.t.Helper()
	cmd := exec.Command(p.gen, p.args(spec)...)
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for writing && !p.working() && len(ended) == 0 {
		time.Sleep(100 * time.Microsecond)
	}
	time.Sleep(time.Duration(random.Int64N(int64(longest))))
	if err := cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Fatal(err)
	}
	err := <-ended
	var exit *exec.ExitError
	switch {
	case err == nil:
		return false
	case errors.As(err, &exit) && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL:
		return true
	}
	p.t.Fatalf("gen ends with %v", err)
	return false
}

// TestCutAndObstructed runs gen, and kills it or puts something in its way.
func TestCutAndObstructed(t *testing.T) {
	gen := filepath.Join(t.TempDir(), "gen")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", gen, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, test := range map[string]func(*testing.T, string){
		"killed": killed, "killed at first": killedAtFirst, "interrupted": interrupted, "disk full": diskFull,
		"disk full at first": diskFullAtFirst, "read-only": readOnly, "no right to write": noRight,
		"served": served, "unfinished": unfinished, "symlink as out": symlinkAsOut, "symlinks in out": symlinksInOut,
		"out over the spec": outOverSpec, "several at once": severalAtOnce,
	} {
		t.Run(name, func(t *testing.T) { test(t, gen) })
	}
}

var kills = flag.Int("kills", 30, "how often TestCutAndObstructed/killed kills gen; make test-long takes more")

// killed kills gen many times while it replaces one tree by another. Each time gen diff finds one of the two trees
// complete. The next run, with the same spec or the other one, succeeds and leaves only its own tree.
func killed(t *testing.T, gen string) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	p := filled(t, gen)
	started := time.Now()
	p.mustRun(p.specs[0])
	whole := 2 * time.Since(started) // a process of its own has to start first
	hit, leftovers := 0, 0
	provesEnough := func() bool { return hit >= *kills/2 && leftovers >= *kills/4 }
	for i := 0; i < *kills || (!provesEnough() && i < 5**kills); i++ {
		// gen writes for the smaller part of its time. That part matters most, so three of four kills are in it.
		longest, writing := whole, i%4 != 0
		if writing {
			longest = whole / 8
		}
		if p.kill(random, p.specs[(i+1)%2], writing, longest) {
			hit++
			whole += whole / 100
		} else { // it had ended: the machine is faster than when the first run was timed
			whole -= whole / 20
		}
		if p.working() {
			leftovers++
		}
		if i%2 == 0 {
			p.standing(i)
		}
		next := random.IntN(2)
		p.mustRun(p.specs[next])
		if p.which() != next {
			t.Errorf("kill %d: the run after it leaves another tree than that of %s", i, p.specs[next])
		}
		p.clean()
		if t.Failed() {
			t.FailNow()
		}
	}
	t.Logf("%d runs were killed, %d in the middle of writing", hit, leftovers)
	if !provesEnough() {
		t.Errorf("only %d runs were killed and %d left something: the test proves too little", hit, leftovers)
	}
}

// interrupted interrupts gen while it replaces one tree by another. gen ends by itself, and says which tree is there.
func interrupted(t *testing.T, gen string) {
	// On a busy machine gen writes a small tree before this test has its turn again.
	p, many := newPlace(t, gen), large
	for i := range 20 {
		many += fmt.Sprintf("    - {name: more%d, role: worker, address: 10.8.1.%[1]d}\n", i+1)
	}
	if err := os.WriteFile(p.path(p.specs[0]), []byte(many), 0o644); err != nil {
		t.Fatal(err)
	}
	p.fill()
	const runs = 14
	stopped := 0
	for i := range runs {
		cmd := exec.Command(gen, p.args(p.specs[0])...)
		var said bytes.Buffer
		cmd.Stderr = &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		for !p.working() && len(ended) == 0 {
			time.Sleep(100 * time.Microsecond)
		}
		time.Sleep(time.Duration(i*i) * time.Millisecond)
		signalled := cmd.Process.Signal(os.Interrupt)
		switch err := <-ended; {
		case p.which() == 0 && (err == nil || strings.Contains(said.String(), "gen: wrote ")): // too late; it may even be about to end
		case signalled == nil && cmd.ProcessState.ExitCode() == exitOther && p.which() == 1 &&
			strings.HasSuffix(said.String(), "gen: interrupted, "+p.path("out")+" is as it was: context canceled\n"):
			stopped++
		default:
			t.Fatalf("interrupt %d: gen ends with %v, the tree is number %d, and it says %s", i, err, p.which(), said.String())
		}
		p.clean()
		if t.Failed() {
			t.FailNow()
		}
		p.mustRun(p.specs[1])
	}
	t.Logf("%d of %d runs were stopped", stopped, runs)
	if stopped == 0 {
		t.Error("the test proves nothing")
	}
}

// standing fails unless gen diff finds one of the two trees after a kill. Temporary files may stay until the next run
// writes.
func (p *place) standing(i int) {
	p.t.Helper()
	manifest, err := outdir.Read(p.path("out"))
	if err != nil {
		p.t.Fatalf("kill %d: %v", i, err)
	}
	got := snapshot(p.t, p.path("out"))
	maps.DeleteFunc(got, func(name, _ string) bool { return strings.Contains(name, "/.muster-") })
	at := p.treeOf(got)
	if at < 0 {
		p.t.Fatalf("kill %d: out/ is neither tree; it holds %q", i, slices.Sorted(maps.Keys(got)))
	}
	if len(manifest.Files) == 0 {
		p.t.Fatalf("kill %d: the manifest is empty", i)
	}
	if i%10 > 0 {
		return
	}
	for other, spec := range p.specs {
		want := exitProblems // it would change
		if other == at {
			want = exitGood
		}
		if code, said := p.run(append([]string{"diff"}, p.args(spec)...)...); code != want {
			p.t.Fatalf("kill %d: gen diff of %s ends with %d, want %d: %s", i, spec, code, want, said)
		}
	}
}

// killedAtFirst kills first runs. Afterwards out/ and the bundle are each complete or missing, and the next run makes
// both.
func killedAtFirst(t *testing.T, gen string) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range 16 {
		p := newPlace(t, gen)
		p.kill(random, p.specs[0], i%2 == 0, 50*time.Millisecond)
		if _, err := outdir.Read(p.path("out")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("kill %d: %v", i, err)
		}
		p.mustRun(p.specs[0])
		if code, said := p.run(append([]string{"diff"}, p.args(p.specs[0])...)...); code != exitGood {
			t.Fatalf("kill %d: gen diff ends with %d: %s", i, code, said)
		}
		p.clean()
		if t.Failed() {
			t.Fatalf("after kill %d", i)
		}
	}
}

// inNamespace runs sh in a mount namespace of its own, with the folder as $1 and gen as $gen. It returns the exit
// code and the output.
func (p *place) inNamespace(script string) (int, string) {
	p.t.Helper()
	cmd := exec.Command("unshare", "--mount", "--propagation", "private", "sh", "-euc", script, "sh", p.folder)
	cmd.Env = append(os.Environ(), "gen="+p.gen)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		p.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// refused fails unless gen ended with an error that has all of the texts.
func (p *place) refused(code int, said string, texts ...string) {
	p.t.Helper()
	if code != exitOther {
		p.t.Errorf("gen ends with %d, want %d: %s", code, exitOther, said)
	}
	for _, text := range texts {
		if !strings.Contains(said, text) {
			p.t.Errorf("gen does not say %q:\n%s", text, said)
		}
	}
}

// unharmed fails if out/ has changed or there is anything next to it.
func (p *place) unharmed() {
	p.t.Helper()
	if p.which() != 1 {
		p.t.Error("out/ is no longer what it was")
	}
	p.clean()
}

// blocks returns the size of a tree on a tmpfs, in KiB.
func blocks(t *testing.T, root string) int64 {
	t.Helper()
	var sum int64
	err := filepath.WalkDir(root, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sum += (info.Size() + 4095) / 4096 * 4
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// diskFull writes the large tree on a disk with room for the small one and half of the large one.
func diskFull(t *testing.T, gen string) {
	p := newPlace(t, gen)
	p.mustRun("small.yaml")
	room := blocks(t, p.path("out"))
	p.mustRun("large.yaml")
	room += blocks(t, p.path("out")) / 2
	code, said := p.inNamespace(fmt.Sprintf(`
		cp -a "$1" "$1/../copy"
		mount -t tmpfs -o size=%dk tmpfs "$1"
		cp "$1"/../copy/*.yaml "$1"/../copy/k8s.secrets "$1"
		cd "$1"
		"$gen" -spec small.yaml -secrets k8s.secrets -out out
		code=0
		"$gen" -spec large.yaml -secrets k8s.secrets -out out || code=$?
		"$gen" diff -spec small.yaml -secrets k8s.secrets -out out || exit 10
		ls -A "$1" | tr '\n' ' '
		exit $code`, room))
	p.refused(code, said, "gen: out: cannot write ", ": no space left on device: free some space there or choose another -out",
		"\n.gitignore k8s.secrets large.yaml out small.yaml ")
}

// diskFullAtFirst: if there is no room for a spec or bundle, no part of it is left that would look like one.
func diskFullAtFirst(t *testing.T, gen string) {
	p := newPlace(t, gen)
	code, said := p.inNamespace(`
		mkdir "$1/disk"
		mount -t tmpfs -o size=4k tmpfs "$1/disk"
		head -c 4096 /dev/zero >"$1/disk/ballast"
		"$gen" init "$1/disk/new.yaml" || echo "ends with $?"
		code=0
		"$gen" -spec "$1/small.yaml" -secrets "$1/disk/k8s.secrets" -out "$1/out" || code=$?
		ls -A "$1/disk" "$1" | tr '\n' ' '
		exit $code`)
	p.refused(code, said, "new.yaml: no space left on device\nends with 3", "k8s.secrets: cannot be created: ",
		": free some space there, or name a file elsewhere",
		"/disk: ballast ")
}

func readOnly(t *testing.T, gen string) {
	p := filled(t, gen)
	code, said := p.inNamespace(`
		mount --bind "$1" "$1"
		mount -o remount,bind,ro "$1"
		"$gen" -spec "$1/large.yaml" -secrets "$1/k8s.secrets" -out "$1/out"`)
	p.refused(code, said, "/out: read-only file system: choose another -out, on a file system that can be written")
	p.unharmed()
	// A first run writes the bundle before everything else.
	fresh := newPlace(t, gen)
	code, said = fresh.inNamespace(`
		mount --bind "$1" "$1"
		mount -o remount,bind,ro "$1"
		"$gen" -spec "$1/large.yaml" -out "$1/out"`)
	fresh.refused(code, said, "large.secrets: cannot be created: ", "read-only file system")
	if got := names(t, fresh.folder); !slices.Equal(got, []string{"large.yaml", "small.yaml"}) {
		t.Errorf("the folder holds %q", got)
	}
}

// noRight runs gen as a user who owns the specs and the bundle, but may not write into the folder.
func noRight(t *testing.T, gen string) {
	p := filled(t, gen)
	const nobody = 65534
	err := filepath.WalkDir(p.folder, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, nobody, nobody))
	})
	if err := errors.Join(err, os.Chmod(p.folder, 0o555), os.Chmod(filepath.Dir(p.folder), 0o755),
		os.Chmod(filepath.Dir(filepath.Dir(gen)), 0o755)); err != nil {
		t.Fatal(err)
	}
	asNobody := func(args ...string) (int, string) {
		cmd := exec.Command(gen, args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode(), string(out)
	}
	if code, said := asNobody(p.args("small.yaml")...); code != exitGood {
		t.Errorf("the folder's owner cannot run gen: %d, %s", code, said)
	}
	p.trees[1] = snapshot(t, p.path("out")) // this user's run has written another manifest
	if err := errors.Join(os.Chown(p.path("out"), 0, 0), os.Chmod(p.path("out"), 0o755)); err != nil {
		t.Fatal(err)
	}
	code, said := asNobody(p.args("large.yaml")...)
	p.refused(code, said, "out: cannot chmod ", ": operation not permitted: run gen as the owner of the directory, or choose another -out")
	if err := os.Chmod(p.path("out"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.unharmed()
	if err := os.Chown(p.path("out"), nobody, nobody); err != nil {
		t.Fatal(err)
	}

	// Commands that only read the spec need no bundle. Commands that read the documents do.
	if err := os.Chown(p.path("k8s.secrets"), 0, 0); err != nil {
		t.Fatal(err)
	}
	if code, said := asNobody("check", "-spec", p.path("small.yaml"), "-secrets", p.path("k8s.secrets")); code != exitGood {
		t.Errorf("gen check ends with %d: %s", code, said)
	}
	code, said = asNobody(append([]string{"diff"}, p.args("small.yaml")...)...)
	p.refused(code, said, "k8s.secrets: permission denied: run gen as the user that the secrets file belongs to")
}

// symlinkAsOut: if out is a symlink, a run writes into its target.
func symlinkAsOut(t *testing.T, gen string) {
	p := filled(t, gen)
	if err := errors.Join(os.Rename(p.path("out"), p.path("real")), os.Symlink("real", p.path("out"))); err != nil {
		t.Fatal(err)
	}
	p.mustRun("large.yaml")
	if p.treeOf(snapshot(t, p.path("real"))) != 0 {
		t.Error("the folder is not what the spec comes to")
	}
	if to, err := os.Readlink(p.path("out")); to != "real" {
		t.Errorf("the link leads to %q, %v", to, err)
	}
}

// served: a container that has out/pxe mounted sees the files of each run, and never an empty folder.
func served(t *testing.T, gen string) {
	p := newPlace(t, gen)
	pxe := strings.Replace(large, "  nodes:", "  pxe: {baseURL: \"http://192.0.2.1\"}\n  nodes:", 1)
	pxe = strings.ReplaceAll(pxe, "address: ", "mac: \"52:54:00:12:34:56\", address: ")
	pxe = strings.Replace(pxe, "34:56", "34:57", 1)
	for name, text := range map[string]string{"large.yaml": pxe, "small.yaml": strings.ReplaceAll(pxe, "10.8.0.21", "10.8.0.22")} {
		if err := os.WriteFile(p.path(name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	code, said := p.inNamespace(`
		cd "$1"
		"$gen" -spec large.yaml -secrets k8s.secrets -out out 2>/dev/null
		mkdir out/pxe/assets served
		echo mine >out/pxe/assets/image
		mount --bind out/pxe served
		before=$(stat -c %i served)
		while [ ! -e done ]; do
			cat served/boot.ipxe served/nodes/w1/user-data served/assets/image >/dev/null || echo "a file is missing"
		done &
		"$gen" -spec small.yaml -secrets k8s.secrets -out out 2>/dev/null
		touch done
		wait
		[ "$before" = "$(stat -c %i served)" ] && [ "$before" = "$(stat -c %i out/pxe)" ] || echo "the folder was replaced"
		grep -rq 10.8.0.22 out/pxe || echo "the run changed nothing"
		diff -r out/pxe served && echo "all is served"`)
	if code != 0 || said != "all is served\n" {
		t.Errorf("exit code %d: %s", code, said)
	}
}

// unfinished: after a kill, gen diff and gen explain put the remaining files into place. They do not need a good spec
// for that.
func unfinished(t *testing.T, gen string) {
	p := filled(t, gen)
	if err := os.WriteFile(p.path("broken.yaml"), []byte("spec: {nodes: nobody}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{
		"gen": nil, "diff": {"diff"}, "explain": {"explain", "nodes/cp1/user-data"},
	} {
		killed := errors.New("killed")
		dead := false
		out := filepath.Join(t.TempDir(), "out")
		_, err := outdir.Write(out, []outdir.File{{Path: "nodes/cp1/user-data", Pieces: [][]byte{[]byte("new")}}},
			outdir.Options{Op: func(op, _ string) error {
				if dead = dead || op == "rename"; dead {
					return killed
				}
				return nil
			}})
		if !errors.Is(err, killed) {
			t.Fatal(err)
		}
		code, said := p.run(append(args, "-spec", p.path("broken.yaml"), "-secrets", p.path("k8s.secrets"), "-out", out)...)
		if code != exitProblems || !strings.Contains(said, "gen: an earlier run was killed while it wrote "+out) {
			t.Errorf("%s ends with %d: %s", name, code, said)
		}
		if text, err := os.ReadFile(filepath.Join(out, "nodes/cp1/user-data")); string(text) != "new" {
			t.Errorf("%s has not finished the folder: %q, %v", name, text, err)
		}
	}
}

// symlinksInOut: if somebody replaced a file or folder of gen's by a symlink, gen writes its own and leaves the
// target alone.
func symlinksInOut(t *testing.T, gen string) {
	for name, want := range map[string]struct {
		code int
		says string
	}{
		"nodes/cp1/user-data": {exitGood, "out/nodes/cp1/user-data had been edited manually and was replaced"},
		"nodes/cp1": {exitOther, "gen did not write, and that are in the way: nodes/cp1: move them " +
			"elsewhere (files that gen wrote on another branch can be deleted), or choose another -out"},
		"nodes": {exitOther, "gen did not write, and that are in the way: nodes: move them elsewhere " +
			"(files that gen wrote on another branch can be deleted), or choose another -out"},
	} {
		t.Run(name, func(t *testing.T) {
			p := filled(t, gen)
			victim := t.TempDir()
			for _, file := range []string{"user-data", "mine"} {
				if err := os.WriteFile(filepath.Join(victim, file), []byte("somebody else's"), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			leads := victim
			if filepath.Base(name) == "user-data" {
				leads = filepath.Join(victim, "user-data")
			}
			if err := os.RemoveAll(p.path("out/" + name)); err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink(leads, p.path("out/"+name)); err != nil {
				t.Fatal(err)
			}
			before := snapshot(t, victim)
			if code, said := p.run(p.args("small.yaml")...); code != want.code || !strings.Contains(said, want.says) {
				t.Errorf("gen ends with %d, want %d, and %q: %s", code, want.code, want.says, said)
			}
			if !maps.Equal(snapshot(t, victim), before) {
				t.Errorf("gen wrote through the link: %v", snapshot(t, victim))
			}
		})
	}
}

func outOverSpec(t *testing.T, gen string) {
	p := filled(t, gen)
	before := snapshot(t, p.folder)
	for _, out := range []string{p.folder, filepath.Dir(p.folder), p.path("small.yaml"), p.path("out/.."), "/"} {
		code, said := p.run("-spec", p.path("small.yaml"), "-secrets", p.path("k8s.secrets"), "-out", out)
		p.refused(code, said, "gen: -out "+out+" contains the spec itself: choose a separate directory")
	}
	// gen reads the bundle before it writes anything, and never replaces it by a tree.
	aside := p.path("aside")
	if err := errors.Join(os.Mkdir(aside, 0o700), os.Rename(p.path("k8s.secrets"), filepath.Join(aside, "k8s.secrets"))); err != nil {
		t.Fatal(err)
	}
	code, said := p.run("-spec", p.path("small.yaml"), "-secrets", filepath.Join(aside, "k8s.secrets"), "-out", aside)
	p.refused(code, said, "aside: holds k8s.secrets and no manifest.json, so it was not written by muster: choose another -out, "+
		"or put back the manifest.json that gen wrote there")
	if err := errors.Join(os.Rename(filepath.Join(aside, "k8s.secrets"), p.path("k8s.secrets")), os.Remove(aside)); err != nil {
		t.Error(err)
	}
	if !maps.Equal(snapshot(t, p.folder), before) {
		t.Error("a refused run changed something")
	}
}

// severalAtOnce starts several runs together. Each succeeds or says that another one is writing, and one complete
// tree is left.
func severalAtOnce(t *testing.T, gen string) {
	p := filled(t, gen)
	good := 0
	for range 5 {
		var runs [4]*exec.Cmd
		var said [4]bytes.Buffer
		for i := range runs {
			runs[i] = exec.Command(gen, p.args(p.specs[i%2])...)
			runs[i].Stderr = &said[i]
			if err := runs[i].Start(); err != nil {
				t.Fatal(err)
			}
		}
		for i, cmd := range runs {
			err := cmd.Wait()
			if err == nil {
				good++
			} else if cmd.ProcessState.ExitCode() != exitOther ||
				!strings.Contains(said[i].String(), "out: another run is writing it: wait until that has ended") {
				t.Errorf("%v: %s", err, said[i].String())
			}
		}
		if p.which() < 0 {
			t.Fatal("out/ is neither tree")
		}
		p.clean()
	}
	if good < 5 {
		t.Errorf("of 20 runs only %d succeed", good)
	}
}
