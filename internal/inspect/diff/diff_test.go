package diff_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/base/version"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/plan"
)

const hosts = "nodes/k8s-node1/files/etc/hosts"

// spec is a small cluster that both formats can boot.
const spec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.4}
  users: [{name: admin, passwordHash: "$6$salt$firstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirstfirst1"}]
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1, role: worker, address: 192.168.31.128}
    - {name: k8s-flat, role: worker, address: 192.168.31.127, profile: flatcar-containerd, users: []}
`

// generated runs gen's stages on the spec with some of its text replaced.
func generated(t *testing.T, replace ...string) *generate.Result {
	t.Helper()
	return generatedWith(t, generate.ForTests(), replace...)
}

func generatedWith(t *testing.T, options generate.Options, replace ...string) *generate.Result {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(strings.NewReplacer(replace...).Replace(spec)), 0o600); err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	r, err := generate.FromFile(path, options, &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	return r
}

// written is a folder that gen has written the spec to.
func written(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, generated(t).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func nothingPrivate() redact.Policy { return redact.Policy{} }

func compared(t *testing.T, dir string, r *generate.Result) *diff.Report {
	t.Helper()
	report, err := diff.Of(dir, r.Tree, r.Machines, outdir.Origin{}, outdir.Listing{}, nothingPrivate, nil)
	if err != nil {
		t.Fatal(err)
	}
	if manifest, err := outdir.Read(dir); err == nil {
		breaking := diff.BreakingChanges(diff.MembersFromDir(dir, manifest), diff.MembersFromPlans(r.Machines), nil)
		report.SetForecast(plan.BreakingMessages(breaking), nil, nil)
	}
	return report
}

func fileOf(t *testing.T, r *diff.Report, path string) diff.File {
	t.Helper()
	for _, f := range r.Files {
		if f.Path == path {
			return f
		}
	}
	var all []string
	for _, f := range r.Files {
		all = append(all, f.Path)
	}
	t.Fatalf("%s is not in the report: %s", path, strings.Join(all, " "))
	return diff.File{}
}

func effects(r *diff.Report) string {
	var all []string
	for _, m := range r.Machines {
		all = append(all, m.Folder+"="+string(m.Effect))
	}
	return strings.Join(all, " ")
}

func printed(t *testing.T, r *diff.Report, color bool) string {
	t.Helper()
	var out strings.Builder
	if err := diff.Print(&out, r, color); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestSameSpecChangesNothing: the same spec changes nothing, whatever the permissions are, and nothing is printed.
func TestSameSpecChangesNothing(t *testing.T) {
	dir := written(t)
	loosen := func(path string, d fs.DirEntry, err error) error {
		mode := fs.FileMode(0o644)
		if err == nil && d.IsDir() {
			mode = 0o755
		}
		return os.Chmod(path, mode)
	}
	if err := filepath.WalkDir(dir, loosen); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, generated(t))
	if r.Differs() || !r.Open || effects(r) != "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=nothing" {
		t.Errorf("%v %s, open: %v", r.Files, effects(r), r.Open)
	}
	if out := printed(t, r, true); out != "" {
		t.Errorf("printed %q", out)
	}
}

// TestChangedValue: a changed value is shown in every file that has it, and documents are shown without their
// embedded files.
func TestChangedValue(t *testing.T) {
	dir := written(t)
	r := compared(t, dir, generated(t, "192.168.31.128", "192.168.31.228"))
	f := fileOf(t, r, hosts)
	if f.Change != diff.Changed || f.ByHand != "" || !strings.Contains(f.Text, "--- a/"+hosts+"\n+++ b/"+hosts+"\n@@ ") ||
		!strings.Contains(f.Text, "\n-192.168.31.128 k8s-node1\n") || !strings.Contains(f.Text, "\n+192.168.31.228 k8s-node1\n") {
		t.Errorf("%+v", f)
	}
	for _, document := range []string{"nodes/k8s-node1/user-data", "nodes/k8s-flat/config.ign"} {
		if f := fileOf(t, r, document); f.Text != "" || len(f.Words) > 0 || f.Note != "see the files below" {
			t.Errorf("%s: note %q, text %q, words %q", document, f.Note, f.Text, f.Words)
		}
	}
	if f := fileOf(t, r, "nodes/k8s-node1/seed.iso"); f.Text != "" || f.Old.SHA256 == f.New.SHA256 || f.New.Size == 0 {
		t.Errorf("%+v", f)
	}
	if got := effects(r); got != "nodes/k8s-master=next-first-boot nodes/k8s-node1=next-first-boot nodes/k8s-flat=next-first-boot" {
		t.Error(got)
	}
	var order []string
	for _, f := range r.Files {
		order = append(order, f.Path)
	}
	if documents, files := strings.Index(strings.Join(order, " "),
		"nodes/k8s-node1/user-data"), strings.Index(strings.Join(order, " "), hosts); documents > files {
		t.Error("the files stand above the document that says they are below")
	}
}

// TestFileNamedLikeTheImage: a user's own seed.iso is a file like any other.
func TestFileNamedLikeTheImage(t *testing.T) {
	with := func(text string) *generate.Result {
		return generated(t, "users: []", "users: [], files: [{path: /opt/seed.iso, contents: "+text+"}]")
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, with("one").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	f := fileOf(t, compared(t, dir, with("two")), "nodes/k8s-flat/files/opt/seed.iso")
	if f.Note != "" || !strings.Contains(f.Text, "\n-one\n") || !strings.Contains(f.Text, "\n+two\n") {
		t.Errorf("note %q, text %q", f.Note, f.Text)
	}
}

// TestPrintedOnce: the same change of several machines is shown once, and still listed for each.
func TestPrintedOnce(t *testing.T) {
	r := compared(t, written(t), generated(t, "192.168.31.128", "192.168.31.228"))
	out := printed(t, r, false)
	if n := strings.Count(out, "+192.168.31.228 k8s-node1\n"); n != 1 {
		t.Errorf("the change of /etc/hosts is shown %d times:\n%s", n, out)
	}
	for _, want := range []string{
		"\nchanged " + hosts + "\n  the same change as in nodes/k8s-flat/files/etc/hosts\n",
		"\nnodes/k8s-node1   takes effect at its next first boot",
		"changed nodes/k8s-node1/user-data: see the files below\n  from ",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	if strings.Contains(out, "\x1b") {
		t.Error("colours without a terminal")
	}
	if colored := printed(t, r, true); !strings.Contains(colored,
		"\x1b[31m-192.168.31.128 k8s-node1\x1b[0m\n\x1b[32m+192.168.31.228 k8s-node1\x1b[0m\n") {
		t.Errorf("no colours:\n%s", colored)
	}
}

// TestDocumentInWords: differences in the rest of a document are described in words.
func TestDocumentInWords(t *testing.T) {
	r := compared(t, written(t), generated(t, "users: []", "users: [{name: core, groups: [docker]}], network: {interface: eth0, "+
		"netmask: 255.255.255.0, gateway: 192.168.31.2, nameservers: [192.168.31.2]}"))
	f := fileOf(t, r, "nodes/k8s-flat/config.ign")
	for _, want := range []string{"+ user core shell /bin/bash with no password", "+ user core group docker",
		"+ ethernet eth0 address 192.168.31.127/24", "+ ethernet eth0 gateway 192.168.31.2"} {
		if !slices.Contains(f.Words, want) {
			t.Errorf("%q is not in %q", want, f.Words)
		}
	}
	if got := effects(r); got != "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=next-first-boot" {
		t.Error(got)
	}
}

// TestUndescribedContents: a document also has contents that no readable file shows, and their differences are
// reported too. User-data has the addresses of network-config, to wait for them, and every control plane's document
// has the rendezvous.
func TestUndescribedContents(t *testing.T) {
	const node1 = "address: 192.168.31.128}"
	const static = "interface: eth0, netmask: 255.255.255.0, nameservers: [192.168.31.2]"
	with := func(network string) *generate.Result {
		return generated(t, "v1.34.4", "v1.30.4", "profile: flatcar-containerd, ", "", // no record has the network
			node1, "address: 192.168.31.128, network: {"+static+network+"}}")
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, with(", addresses: [10.6.0.22/24]").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	f := fileOf(t, compared(t, dir, with("")), "nodes/k8s-node1/user-data")
	if f.Note != "its check of the network's addresses differs" || len(f.Words) > 0 {
		t.Errorf("note %q, words %q", f.Note, f.Words)
	}
	options := generate.ForTests()
	program := options.Program
	options.Program = func(architecture string) ([]byte, error) { return program(architecture + " of another release") }
	r := compared(t, dir, generatedWith(t, options, "v1.34.4", "v1.30.4", "profile: flatcar-containerd, ", "",
		node1, "address: 192.168.31.128, network: {"+static+", addresses: [10.6.0.22/24]}}"))
	f = fileOf(t, r, "nodes/k8s-master/user-data")
	if len(f.Words) != 2 || !strings.HasPrefix(f.Words[1], "+ program /usr/local/bin/rendezvous mode 0755 sha256 ") || f.Note != "" {
		t.Errorf("note %q, words %q", f.Note, f.Words)
	}
}

// TestSecrets: passwords and secret files are never shown. It is only shown that they differ.
func TestSecrets(t *testing.T) {
	dir := written(t)
	changed := generated(t, "firstfirst", "otherother")
	r := compared(t, dir, changed)
	if f := fileOf(t, r, "nodes/k8s-node1/user-data"); f.Text != "" ||
		f.Note != "see the files below; secret content differs: the password of user admin" {
		t.Errorf("%+v", f)
	}
	secret := func(text string) ([]outdir.File, []plan.Machine) {
		tree := append(generated(t).Tree, outdir.File{Path: "nodes/k8s-node1/files/etc/muster/key",
			Pieces: [][]byte{[]byte("hush " + text + "\n")}})
		m := plan.Machine{Config: node.Config{Name: "k8s-node1", Files: []node.File{{Path: "/etc/muster/key", Secret: true}}}}
		return tree, append(generated(t).Machines, m)
	}
	tree, _ := secret("one")
	if _, err := outdir.Write(dir, tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	tree, machines := secret("two")
	hidden, err := diff.Of(dir, tree, machines, outdir.Origin{}, outdir.Listing{}, nothingPrivate, nil)
	if err != nil {
		t.Fatal(err)
	}
	if f := fileOf(t, hidden, "nodes/k8s-node1/files/etc/muster/key"); f.Text != "" || f.Note != "secret content differs" {
		t.Errorf("%+v", f)
	}
	for _, out := range []string{printed(t, r, false), printed(t, hidden, false)} {
		for _, word := range []string{"hush", "firstfirst", "otherother"} {
			if strings.Contains(out, word) {
				t.Errorf("%s is shown:\n%s", word, out)
			}
		}
	}
}

// TestRemovedSecrets: a secret file is not shown even if the new spec has no such file.
func TestRemovedSecrets(t *testing.T) {
	dir := written(t)
	for _, r := range []*generate.Result{
		generated(t, "k8s-node1, role: worker", "k8s-node1, role: control-plane",
			"k8s-flat, role: worker, address: 192.168.31.127, profile: flatcar-containerd",
			"k8s-flat, role: control-plane, address: 192.168.31.127"),
		generated(t, "kubernetes: {", "kubernetes: {dryRun: true, "),
	} {
		report := compared(t, dir, r)
		if f := fileOf(t, report, "nodes/k8s-node1/files/etc/muster/rendezvous/grant"); f.Change != diff.Removed ||
			f.Note != "secret content differs" {
			t.Errorf("%+v", f)
		}
		for _, f := range report.Files {
			if strings.Contains(f.Text, "PRIVATE KEY") || strings.Contains(f.Text, "Bearer") {
				t.Errorf("%s is shown:\n%s", f.Path, f.Text)
			}
		}
	}
}

// TestSecretsOfTheUser: files that only root or a group can read on the machine are not shown, whether they change,
// are removed, or become readable for all. Their digests are not shown either, because they help to guess a short
// password.
func TestSecretsOfTheUser(t *testing.T) {
	with := func(files string) *generate.Result {
		return generated(t, "  users: [{", "  files: ["+files+"]\n  users: [{")
	}
	dir := filepath.Join(t.TempDir(), "out")
	const token, key = "{path: /etc/token, mode: \"0600\", contents: hush-one}", "{path: /etc/key, mode: \"0640\", contents: hush-key}"
	if _, err := outdir.Write(dir, with(token+", "+key).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	for name, changed := range map[string]*generate.Result{
		"changed": with("{path: /etc/token, mode: \"0600\", contents: hush-two}, {path: /etc/key, mode: \"0640\", contents: hush-other}"),
		"opened":  with("{path: /etc/token, contents: two}, {path: /etc/key, contents: other}"),
		"gone":    generated(t),
	} {
		r := compared(t, dir, changed)
		for _, machine := range []string{"k8s-node1", "k8s-flat"} {
			for _, file := range []string{"/etc/token", "/etc/key"} {
				if f := fileOf(t, r, "nodes/"+machine+"/files"+file); f.Note != "secret content differs" || f.Old != nil || f.New != nil {
					t.Errorf("%s: %+v", name, f)
				}
			}
		}
		if out := printed(t, r, false); strings.Contains(out, "hush") {
			t.Errorf("%s: it is shown:\n%s", name, out)
		}
	}
}

// TestEditsByHand: what people did to the folder is told apart from what the spec changes.
func TestEditsByHand(t *testing.T) {
	dir := written(t)
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(hosts, "mine\n")
	write("notes.txt", "somebody else's\n")
	if err := os.Remove(filepath.Join(dir, "nodes/k8s-flat/files/etc/hosts")); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, generated(t))
	if f := fileOf(t, r, hosts); f.ByHand != "edited" || f.Change != diff.Changed || !strings.Contains(f.Text, "\n-mine\n") {
		t.Errorf("%+v", f)
	}
	if f := fileOf(t, r, "nodes/k8s-flat/files/etc/hosts"); f.ByHand != "removed" || f.Change != diff.Added {
		t.Errorf("%+v", f)
	}
	if len(r.Files) != 2 {
		t.Errorf("%d files differ, want the two: %v", len(r.Files), r.Files)
	}
	if got := effects(r); got != "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=nothing" {
		t.Errorf("readable copies mean nothing to machines: %s", got)
	}
	write("nodes/k8s-node1/user-data", "#cloud-config\nmine: true\n")
	r = compared(t, dir, generated(t))
	if f := fileOf(t, r, "nodes/k8s-node1/user-data"); f.ByHand != "edited" || f.Text != "" || !strings.Contains(f.Note, "cannot be read") {
		t.Errorf("%+v", f)
	}
	if got := effects(r); got != "nodes/k8s-master=nothing nodes/k8s-node1=next-first-boot nodes/k8s-flat=nothing" {
		t.Error(got)
	}
}

// TestLinkInPlaceOfFile: if somebody replaced a file by a link, the report says that gen replaces it, and nothing
// reads the link's target.
func TestLinkInPlaceOfFile(t *testing.T) {
	dir := written(t)
	theirs := filepath.Join(t.TempDir(), "theirs")
	if err := os.WriteFile(theirs, []byte("not to be shown\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	links := []string{"nodes/k8s-node1/meta-data", hosts, "nodes/k8s-flat/files/etc/hosts"}
	for _, name := range links {
		if err := errors.Join(os.Remove(filepath.Join(dir, name)), os.Symlink(theirs, filepath.Join(dir, name))); err != nil {
			t.Fatal(err)
		}
	}
	const flat = "    - {name: k8s-flat, role: worker, address: 192.168.31.127, profile: flatcar-containerd, users: []}\n"
	changed := generated(t, flat, "")
	r := compared(t, dir, changed)
	for _, name := range links {
		if f := fileOf(t, r, name); f.ByHand != "edited" || !strings.Contains(f.Note, "is in its place") || f.Old != nil ||
			(f.New == nil) != (f.Change == diff.Removed) {
			t.Errorf("%+v", f)
		}
	}
	if out := printed(t, r, false); strings.Contains(out, "not to be shown") {
		t.Errorf("the link was followed:\n%s", out)
	}
	if _, err := outdir.Write(dir, changed.Tree, outdir.Options{}); err != nil {
		t.Errorf("gen does not replace it: %v", err)
	}
}

// TestEditToTheNewContents: if somebody edited a file to what the spec says now, gen still has something to write.
func TestEditToTheNewContents(t *testing.T) {
	dir := written(t)
	changed := generated(t, "192.168.31.128", "192.168.31.228")
	for _, f := range changed.Tree {
		if err := os.WriteFile(filepath.Join(dir, f.Path), f.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if r := compared(t, dir, changed); len(r.Files) != 1 || r.Files[0].Path != "manifest.json" {
		t.Errorf("%v", r.Files)
	}
}

// TestMachinesComeAndGo: new and removed machines are told, and a folder that is not there is all new.
func TestMachinesComeAndGo(t *testing.T) {
	const node1 = "    - {name: k8s-node1, role: worker, address: 192.168.31.128}\n"
	dir := written(t)
	r := compared(t, dir, generated(t, node1, "    - {name: k8s-node9, role: worker, address: 192.168.31.129}\n"))
	if got := effects(r); got != "nodes/k8s-master=next-first-boot nodes/k8s-node9=new nodes/k8s-flat=next-first-boot "+
		"nodes/k8s-node1=gone" {
		t.Error(got)
	}
	if f := fileOf(t, r, hosts); f.Change != diff.Removed || f.New != nil || f.Old == nil {
		t.Errorf("%+v", f)
	}
	if f := fileOf(t, r, "nodes/k8s-node9/files/etc/hosts"); f.Change != diff.Added || f.Old != nil || f.New == nil {
		t.Errorf("%+v", f)
	}
	none := compared(t, filepath.Join(t.TempDir(), "none"), generated(t))
	if !none.Differs() || effects(none) != "nodes/k8s-master=new nodes/k8s-node1=new nodes/k8s-flat=new" {
		t.Error(effects(none))
	}
}

// TestPoolsComeAndGo: a pool is told from a node, and from one that another spec wrote.
func TestPoolsComeAndGo(t *testing.T) {
	pool := func(name string) *generate.Result {
		return generated(t, "  nodes:", "  pools: [{name: "+name+", role: worker, maxNodes: 3}]\n  nodes:")
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, pool("burst").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"burst": "pools/burst=nothing", "other": "pools/other=new pools/burst=gone"} {
		nodes := "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=nothing "
		if got := effects(compared(t, dir, pool(name))); got != nodes+want {
			t.Errorf("%s: %s, want %s", name, got, nodes+want)
		}
	}
}

// meaning is what a report says of a folder.
func meaning(t *testing.T, r *diff.Report, folder string) string {
	t.Helper()
	for _, m := range r.Machines {
		if m.Folder == folder {
			return m.Meaning
		}
	}
	t.Errorf("nothing is said of %s: %s", folder, effects(r))
	return ""
}

// TestWhatToDoWithMachinesThatAreGone: a removed control plane has to leave etcd, a pool's document works until it is
// revoked, and a spec with no control plane of the old cluster makes another one.
func TestWhatToDoWithMachinesThatAreGone(t *testing.T) {
	const node1, master = "{name: k8s-node1, role: worker", "{name: k8s-master, role: control-plane"
	dir := filepath.Join(t.TempDir(), "out")
	two := generated(t, node1, "{name: k8s-node1, role: control-plane", "  nodes:",
		"  pools: [{name: burst, role: worker, maxNodes: 3}]\n  nodes:")
	if _, err := outdir.Write(dir, two.Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, generated(t, node1, "{name: other, role: worker", "{name: k8s-flat,", "{name: flat,"))
	for folder, want := range map[string]string{
		"nodes/k8s-node1": "member of etcd; if it is still in the cluster, run gen remove nodes/k8s-node1",
		"nodes/k8s-flat":  "as it is; if it is still in the cluster, run gen remove nodes/k8s-flat",
		"pools/burst":     "until gen revoke pools/burst",
	} {
		if got := meaning(t, r, folder); !strings.Contains(got, want) {
			t.Errorf("%s: %s", folder, got)
		}
	}
	r = compared(t, dir, generated(t, node1, "{name: other, role: worker", master, "{name: renamed, role: control-plane"))
	if got := effects(r); !strings.HasPrefix(got, "nodes/renamed=another-cluster nodes/other=new ") {
		t.Error(got)
	}
	for _, gone := range []string{"nodes/k8s-master", "nodes/k8s-node1"} {
		if got := meaning(t, r, gone); !strings.Contains(got, "leave its machine alone") || strings.Contains(got, "wipe") {
			t.Errorf("%s: %s", gone, got)
		}
	}
}

// TestAnotherCluster: if new control planes are a majority, they make a cluster of their own while the old ones are
// off, unless an old one is the first of the spec.
func TestAnotherCluster(t *testing.T) {
	const old, two = "    - {name: k8s-master, role: control-plane, address: " +
		"192.168.31.130}\n", "    - {name: cp2, role: control-plane, address: 192.168.31.132}\n"
	const three = "    - {name: cp3, role: control-plane, address: 192.168.31.133}\n"
	dir := written(t)
	for _, c := range []struct{ planes, founders, warning string }{
		{two + three + old, "nodes/cp2 nodes/cp3", "if k8s-master cannot be reached at first boot.* list cp2 and cp3 after " +
			"k8s-master in the spec"},
		{two + old + three, "nodes/cp2 nodes/cp3", "list cp2 after k8s-master in the spec"},
		{old + two + three, "", ""},
		{two + old, "", ""},
		{two, "nodes/cp2", "the spec keeps no control plane of the old one"},
	} {
		r := compared(t, dir, generated(t, old, c.planes))
		var founders []string
		for _, m := range r.Machines {
			if m.Effect == diff.AnotherCluster {
				founders = append(founders, m.Folder)
				if !regexp.MustCompile("^would start a second cluster.*" + c.warning).MatchString(m.Meaning) {
					t.Errorf("%s: %s", m.Folder, m.Meaning)
				}
			}
		}
		if got := strings.Join(founders, " "); got != c.founders {
			t.Errorf("%s\n%s found another cluster, want %s", c.planes, got, c.founders)
		}
		if got := strings.Join(r.Warnings, "\n"); (got == "") != (c.warning == "") || !regexp.MustCompile(c.warning).MatchString(got) {
			t.Errorf("%s\nwarns: %s", c.planes, got)
		}
	}
	if r := compared(t, filepath.Join(t.TempDir(), "none"), generated(t, old, two+three)); len(r.Warnings) > 0 {
		t.Errorf("warns of a first run: %s", r.Warnings)
	}
}

// TestChangedEndpointIsWarnedOf: a running cluster keeps its endpoint and the port of its rendezvous, so there is a warning if the spec
// changes them.
func TestChangedEndpointIsWarnedOf(t *testing.T) {
	const kubernetes, nodes = "kubernetes: {", "  nodes:"
	dir := written(t)
	for _, c := range []struct {
		replace []string
		warning string
	}{
		{[]string{kubernetes, "kubernetes: {clusterName: prod, "},
			"^the endpoint was api.k8s.muster:6443 and is api.prod.muster:6443 now.*; set clusterName: k8s and apiServer: " +
				"{bindPort: 6443}, and neither controlPlaneEndpoint nor virtualIP, in spec.kubernetes"},
		{[]string{kubernetes, "kubernetes: {controlPlaneEndpoint: k8s.example.com, "},
			"^the endpoint was api.k8s.muster:6443 and is k8s.example.com:6443 now"},
		{[]string{nodes, "  rendezvous: {port: 7555}\n  nodes:"},
			"^the rendezvous' port was 7443 and is 7555 now.*; set rendezvous: {port: 7443}, or change the port in " +
				"/etc/muster/rendezvous/config.json"},
		{[]string{kubernetes, "kubernetes: {clusterName: prod, dryRun: true, "}, "^dryRun was false and is true now.*$"},
		{[]string{nodes, "  rendezvous: {port: 7443, raftPort: 7555}\n  nodes:"}, "^the rendezvous' raftPort was 7444.*$"},
	} {
		if got := strings.Join(compared(t, dir, generated(t, c.replace...)).Warnings,
			"\n"); !regexp.MustCompile(c.warning).MatchString(got) {
			t.Errorf("%s\nwarns: %s\nwant %s", c.replace[1], got, c.warning)
		}
	}
	own := filepath.Join(t.TempDir(), "own")
	if _, err := outdir.Write(own, generated(t, kubernetes, "kubernetes: {controlPlaneEndpoint: k8s.example.com, ").Tree,
		outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := compared(t, own, generated(t, kubernetes, "kubernetes: {controlPlaneEndpoint: k8s.example.com, "+
		"clusterName: prod, ")).Warnings; len(got) != 1 || !strings.HasPrefix(got[0], "clusterName was k8s") {
		t.Errorf("another clusterName with the same endpoint: %s", got)
	}
	if got := strings.Join(compared(t, own, generated(t)).Warnings, "\n"); !strings.Contains(got,
		"; set controlPlaneEndpoint: \"k8s.example.com:6443\" in spec.kubernetes") {
		t.Error(got)
	}
}

// TestUnknownToKeepalived: a control plane that is added to others with virtualIP would take the address too, unless they know it.
func TestUnknownToKeepalived(t *testing.T) {
	const kubernetes, master = "kubernetes: {", "    - {name: k8s-node1, "
	moving := []string{kubernetes, "kubernetes: {virtualIP: 192.168.31.100, "}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, generated(t, moving...).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := compared(t, dir, generated(t, moving...)).Warnings; len(got) > 0 {
		t.Errorf("nothing is added: %s", got)
	}
	more := append(moving, master, "    - {name: k8s-master2, role: control-plane, address: 192.168.31.131}\n"+master)
	got := compared(t, dir, generated(t, more...)).Warnings
	if len(got) != 1 || !strings.HasPrefix(got[0], "the running control planes do not know k8s-master2, ") {
		t.Errorf("a control plane is added: %q", got)
	}
}

// TestClusterWide: machines that join a running cluster do not get settings that only kubeadm init reads.
func TestClusterWide(t *testing.T) {
	const kubernetes, nodes, master = "kubernetes: {", "  nodes:", "address: 192.168.31.130"
	const audit = "kubernetes: {apiServer: {extraArgs: {audit-log-path: /var/log/audit.log}}, "
	const also = "; includes cluster-wide changes: run gen apply"
	served := []string{nodes, "  pxe: {baseURL: \"http://192.168.31.2\"}\n  nodes:", master,
		master + ", mac: \"52:54:00:12:34:56\", profile: flatcar-containerd, users: []"}
	for _, c := range []struct {
		name          string
		before, after []string
		effect        diff.Effect
		also          bool
	}{
		{"a flag of the API server", nil, []string{kubernetes, audit}, diff.NextCluster, false},
		{"a patch", nil, []string{kubernetes, "kubernetes: {patches: {KubeletConfiguration: {maxPods: 200}}, "}, diff.NextCluster, false},
		{"the network plugin", nil, []string{nodes, "  cni: {flannel: {version: v0.27.4}}\n  nodes:"}, diff.NextCluster, false},
		{"a document that is served as well", served, append([]string{kubernetes, audit}, served...), diff.NextCluster, false},
		{"a file as well", nil, []string{kubernetes, audit, master, master + ", files: [{path: /etc/x, contents: x}]"},
			diff.NextFirstBoot, true},
		{"what is the machine's own", nil, []string{master, master + ", labels: {a: b}"}, diff.NextFirstBoot, false},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		if _, err := outdir.Write(dir, generated(t, c.before...).Tree, outdir.Options{}); err != nil {
			t.Fatal(err)
		}
		r := compared(t, dir, generated(t, c.after...))
		if got := effects(r); !strings.HasPrefix(got, "nodes/k8s-master="+string(c.effect)+" nodes/k8s-node1=nothing ") {
			t.Errorf("%s: %s", c.name, got)
		}
		if got := meaning(t, r, "nodes/k8s-master"); strings.Contains(got, also) != c.also ||
			(!strings.Contains(got, "run gen apply") && c.effect == diff.NextCluster) {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

// TestUpdate: after an update of gen a running cluster needs gen apply, as after a change of the spec.
func TestUpdate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "out")
	was := outdir.Origin{Gen: version.Release{Version: "v1.2.0"}, SpecSHA256: "the same"}
	if _, err := outdir.Write(dir, generated(t).Tree, outdir.Options{Origin: &was}); err != nil {
		t.Fatal(err)
	}
	// A changed flag of the API server plays a change that another release makes.
	next := generated(t, "kubernetes: {", "kubernetes: {apiServer: {extraArgs: {audit-log-path: /var/log/audit.log}}, ")
	const want = "run gen apply to update the running cluster"
	for _, spec := range []string{"the same", "another"} {
		now := outdir.Origin{Gen: version.Release{Version: "v1.3.0"}, SpecSHA256: spec}
		r, err := diff.Of(dir, next.Tree, next.Machines, now, outdir.Listing{}, nothingPrivate, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := meaning(t, r, "nodes/k8s-master"); !strings.Contains(got, want) || !r.Cause.Gen || r.Cause.Spec != (spec == "another") {
			t.Errorf("%s: %s, %+v", spec, got, r.Cause)
		}
	}
}

func TestCauseOfAnotherBuild(t *testing.T) {
	was := outdir.Origin{Gen: version.Release{Version: "v1.2.0", Go: "go1.26.8"}, SpecSHA256: "the same"}
	same := generated(t)
	// A changed flag of the API server plays other bytes from the same spec.
	other := generated(t, "kubernetes: {", "kubernetes: {apiServer: {extraArgs: {audit-log-path: /var/log/audit.log}}, ")
	for _, c := range []struct {
		goVersion string
		rendered  *generate.Result
		isGen     bool
		says      string
	}{
		{"go1.27.5", other, true, "built with go1.26.8, now with go1.27.5"},
		{"go1.26.8", other, true, "another build of v1.2.0"},
		{"go1.26.8", same, false, "the output directory was modified"},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		if _, err := outdir.Write(dir, same.Tree, outdir.Options{Origin: &was}); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(dir, "nodes/k8s-node1/seed.iso")); err != nil {
			t.Fatal(err)
		}
		now := was
		now.Gen.Go = c.goVersion
		r, err := diff.Of(dir, c.rendered.Tree, c.rendered.Machines, now, outdir.Listing{}, nothingPrivate, nil)
		if err != nil {
			t.Fatal(err)
		}
		if r.Cause.Gen != c.isGen || r.Cause.Spec || !strings.Contains(r.Cause.Meaning, c.says) {
			t.Errorf("the cause is %+v, want %q", r.Cause, c.says)
		}
	}
}

// TestMissingImages: if a git repository leaves out boot media, nothing changes for machines.
func TestMissingImages(t *testing.T) {
	dir := written(t)
	if err := os.Remove(filepath.Join(dir, "nodes/k8s-node1/seed.iso")); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, generated(t))
	if got := effects(r); !r.Differs() || got != "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=nothing" {
		t.Error(got)
	}
}

func TestSiteFilesAreHidden(t *testing.T) {
	with := func(url string) *generate.Result {
		const node1 = "address: 192.168.31.128"
		return generated(t, "  nodes:", "  pxe: {serveURL: \""+url+"\"}\n  nodes:", node1, node1+", mac: \"52:54:00:12:34:56\"")
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, with("http://192.168.31.2:7480").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, with("http://192.168.31.3:7480"))
	if f := fileOf(t, r, "pxe/site/dnsmasq.conf"); f.Text != "" || f.New != nil || !strings.HasSuffix(effects(r), " pxe=serve-again") {
		t.Errorf("%+v; %s", f, effects(r))
	}
}

func TestAnotherOSDiskShows(t *testing.T) {
	with := func(settings string) *generate.Result {
		const node1 = "address: 192.168.31.128"
		return generated(t, node1, node1+`, mac: "52:54:00:12:34:56", `+settings)
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, with("disk: /dev/sda").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	for settings, want := range map[string]string{
		"disk: /dev/sdb":                  "-disk: /dev/sda\n+disk: /dev/sdb\n",
		"diskSelector: {transport: nvme}": "-disk: /dev/sda\n+diskSelector.transport: nvme\n",
	} {
		r := compared(t, dir, with(settings))
		if text := fileOf(t, r, "nodes/k8s-node1/os-disk.txt").Text; len(r.Files) != 1 || !strings.Contains(text, want) {
			t.Errorf("%s changes %d files: %s", settings, len(r.Files), text)
		}
	}
}

// TestInstaller: the documents of an installing system belong to what a machine boots with, and have no readable
// copies.
func TestInstaller(t *testing.T) {
	const node1, flat = "address: 192.168.31.128", "address: 192.168.31.127"
	with := func(disk, hash string) *generate.Result {
		return generated(t, "  nodes:", "  pxe: {baseURL: \"http://192.168.31.2\"}\n  nodes:",
			node1, node1+", mac: \"52:54:00:12:34:56\", disk: "+disk, flat, flat+", mac: \"52:54:00:12:34:57\", disk: "+disk,
			"firstfirst", hash)
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, with("/dev/sda", "firstfirst").Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	r := compared(t, dir, with("/dev/vda", "otherother"))
	if got := effects(r); got != "nodes/k8s-master=next-first-boot nodes/k8s-node1=next-first-boot "+
		"nodes/k8s-flat=next-first-boot pxe=serve-again" {
		t.Error(got)
	}
	words := strings.Join(fileOf(t, r, "pxe/nodes/k8s-flat/config.ign").Words, "\n")
	if !strings.Contains(words, "/dev/vda") || strings.Contains("\n"+words, "\n- /etc/muster/install/") {
		t.Error(words)
	}
	if got := effects(compared(t, dir, generated(t))); !strings.HasSuffix(got, " pxe=gone") {
		t.Error(got)
	}
}

// TestServedProgram: documents pin the program that control planes fetch, so it has to be served with them.
func TestServedProgram(t *testing.T) {
	fetched := []string{"  nodes:", "  rendezvous: {delivery: url, url: \"https://files.example.com/rendezvous-amd64\"}\n  nodes:"}
	dir := written(t)
	r := compared(t, dir, generated(t, fetched...))
	if got := meaning(t, r, "rendezvous"); !strings.Contains(got, "rendezvous.url") {
		t.Error(got)
	}
	if _, err := outdir.Write(dir, generated(t, fetched...).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	options := generate.ForTests()
	program := options.Program
	options.Program = func(architecture string) ([]byte, error) { return program(architecture + " of another release") }
	if got := effects(compared(t, dir, generatedWith(t, options, fetched...))); !strings.HasSuffix(got, " rendezvous=serve-again") {
		t.Error(got)
	}
}

// TestHostileContents: the contents of a file cannot control a terminal.
func TestHostileContents(t *testing.T) {
	r := &diff.Report{Files: []diff.File{{Path: "a", Change: diff.Changed,
		Text: "--- a/a\n+++ b/a\n@@ -1,1 +1,1 @@\n-\x1b]0;x\x07\n+\u202eb\u200b\u2028\r\n"}}}
	want := `-\u001b]0;x\u0007` + "\n" + `+\u202eb\u200b\u2028\u000d` + "\n"
	if out := printed(t, r, false); strings.ContainsAny(out, "\x1b\x07\u202e\u200b\u2028\r") || !strings.Contains(out, want) {
		t.Errorf("%q", out)
	}
	r.Files[0].Path = "a\nadded b"
	if out := printed(t, r, false); strings.Contains(out, "\nadded b") {
		t.Errorf("the name of a file makes a line of its own: %q", out)
	}
}

// TestNothingWritten: comparing changes neither the folder nor anything next to it.
func TestNothingWritten(t *testing.T) {
	dir := written(t)
	before := listing(t, filepath.Dir(dir))
	compared(t, dir, generated(t, "192.168.31.128", "192.168.31.228"))
	if after := listing(t, filepath.Dir(dir)); after != before {
		t.Errorf("before\n%s\nafter\n%s", before, after)
	}
}

// listing is every file below a folder with its time.
func listing(t *testing.T, root string) string {
	t.Helper()
	var out strings.Builder
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		out.WriteString(path + " " + info.ModTime().String() + "\n")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestCommands: there are commands to bring changed add-ons to a running cluster, and none for others.
func TestCommands(t *testing.T) {
	const nodes = "  nodes:"
	digest := func(digit string) string { return strings.Repeat(digit, 64) }
	addons := func(flannel, sum, values string) []string {
		return []string{nodes, `  cni: {flannel: {version: ` + flannel + `}}
  manifests:
    - {url: "https://example.com/a.yaml", sha256: "` + digest("1") + `"}
    - {url: "https://example.com/b.yaml", sha256: "` + sum + `"}
  charts:
    - {name: web, namespace: shop, chart: "https://example.com/web-1.0.0.tgz", sha256: "` + digest("2") + `", values: {a: ` + values + `}}
  nodes:`}
	}
	dir := filepath.Join(t.TempDir(), "my out")
	if _, err := outdir.Write(dir, generated(t, addons("v0.28.4", digest("3"), "1")...).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := compared(t, dir, generated(t, addons("v0.28.4", digest("3"), "1")...)).Commands; len(got) > 0 {
		t.Errorf("nothing changed, and these are to be run: %q", got)
	}
	r := compared(t, dir, generated(t, addons("v0.27.4", digest("4"), "2")...))
	const files = "/nodes/k8s-master/files/etc/muster/manifests/"
	want := []string{
		"kubectl apply --server-side --force-conflicts -f '" + dir + files + "flannel.yaml'",
		"kubectl apply --server-side --force-conflicts -f https://example.com/b.yaml",
		"helm upgrade web https://example.com/web-1.0.0.tgz --install --namespace shop --create-namespace --values '" + dir + files +
			"addons/02.values.yaml'",
	}
	if !slices.Equal(r.Commands, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(r.Commands, "\n"), strings.Join(want, "\n"))
	}
	if !strings.Contains(printed(t, r, false), "run gen render and then:\n  "+want[0]+"\n") {
		t.Error("the commands are not printed")
	}
}
