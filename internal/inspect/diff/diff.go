// Package diff owns what a run of gen would change in the output folder: file by file, line by line, and what it
// means for each machine. It reads the folder and never writes to it. It must never show a secret: neither the
// contents of secret files nor a document, which embeds them. It describes differences of a document in words.
package diff

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"
	"golang.org/x/sync/errgroup"

	"muster/internal/base/hint"
	"muster/internal/base/panics"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/templates"
)

// Report is what gen would change.
type Report struct {
	// Cluster is the name of the cluster. The caller of Of sets it.
	Cluster string `json:"cluster"`
	// Files are all files that would change, sorted by path. A machine's documents come before the files that they
	// embed. Files is never nil; it is empty if nothing would change.
	Files []File `json:"files"`
	// Cause is what changed since gen wrote the folder; nil if gen has written none.
	Cause *Cause `json:"cause,omitempty"`
	// Machines are the nodes and pools of the spec in its order, then those that only the folder has, then folders
	// that are served.
	Machines []Machine `json:"machines"`
	// Upgrade names the two versions of Kubernetes, if a running cluster can get from one to the other.
	Upgrade string `json:"upgrade,omitempty"`
	// Commands bring new charts and manifests to a running cluster, after gen has written the folder. There are none
	// if it cannot take one of the changes.
	Commands []string `json:"commands,omitempty"`
	// Warnings are those of ScriptBundleWarnings and FindLikelyMistakes. The caller of Of adds the breaking changes with
	// SetForecast.
	Warnings []string `json:"warnings,omitempty"`
	// NotApplied are the changes that gen apply would only report. The caller of Of uses SetForecast.
	NotApplied []string `json:"notApplied,omitempty"`
	// Open is true if other users can read the documents in the folder.
	Open bool `json:"open,omitempty"`
	// OldUnknown is true if all removed lines are masked, because none is proven to be public.
	OldUnknown bool `json:"-"`

	// changedItems takes the place of Files in a report of OfMembers. It is keyed by the directory of a machine.
	changedItems map[string][]string
	// isRefused is true if gen apply refuses one of the changes.
	isRefused bool
	private   redact.PrivateValues
	hints     hint.Formatter
}

// Differs reports whether a run of gen would change anything.
func (r *Report) Differs() bool { return len(r.Files) > 0 || len(r.changedItems) > 0 }

// Change is what would happen to a file.
type Change string

// The changes.
const (
	Added   Change = "added"
	Changed Change = "changed"
	Removed Change = "removed"
)

// File is one file that would change.
type File struct {
	// Path is relative to the folder, with slashes.
	Path   string `json:"path"`
	Change Change `json:"change"`
	// ByHand is what somebody did to the file since gen wrote it, which a run would undo: "edited", "removed" or
	// nothing.
	ByHand string `json:"byHand,omitempty"`
	// Old and New are nil if there is no such file. They are also nil for secret files, because a digest helps to
	// guess a short password.
	Old *Version `json:"old,omitempty"`
	New *Version `json:"new,omitempty"`
	// Note is what a reader has to know, for example why there is no text.
	Note string `json:"note,omitempty"`
	// Text is a unified diff.
	Text string `json:"text,omitempty"`
	// Words describe what differs in a document, apart from the files that it embeds. A minus is before what is gone,
	// a plus before what is new.
	Words []string `json:"words,omitempty"`
	// parts name, for the summary, what differs in a document apart from its files.
	parts []string
	// onlyForm is true for a document or script that says the same as before, in its other form.
	onlyForm bool
}

// Version is one state of a file's bytes.
type Version struct {
	Size   int    `json:"size"` // in bytes
	SHA256 string `json:"sha256"`
}

// Of compares the tree of a spec with the folder dir. now is what the tree was made from, and listing is what its
// manifest would list. The error is for a folder that gen would refuse or that cannot be read.
//
// Permissions do not count, because a git repository does not keep them. policy is called only if a file differs.
func Of(dir string, tree []outdir.File, machines []plan.Machine, now outdir.Origin, listing outdir.Listing,
	policy func() redact.Policy, hints hint.Formatter) (*Report, error) {
	result, err := outdir.Compare(dir, tree)
	if err != nil {
		return nil, err
	}
	written, errRead := outdir.Read(dir)
	if errRead != nil && !errors.Is(errRead, fs.ErrNotExist) {
		return nil, errRead
	}
	c := newComparison(dir, tree, machines, written, hints)
	c.report.Open = result.Open
	if len(result.Added)+len(result.Changed)+len(result.Removed) > 0 {
		c.policy = policy()
	}
	if err := c.files(result); err != nil {
		return nil, err
	}
	c.manifest()
	c.compareMachineListings(written.Listing, listing)
	if errRead == nil && c.report.Differs() {
		c.report.Cause = determineCause(written.Origin, now, c.rendersSameFiles(result), hints)
	}
	c.report.isRefused = len(c.change.unsupportedChanges()) > 0
	c.machinesMean()
	if !c.report.isRefused {
		c.report.Upgrade, c.report.Commands = c.change.upgradeMessage(), c.addonCommands()
	}
	c.report.Warnings = append(c.change.scriptBundleWarnings(), FindLikelyMistakes(c.change.before.all, c.change.now.all, hints)...)
	c.maskPathsAndMessages()
	c.report.OldUnknown = c.policy.OldValuesUnknown
	return &c.report, nil
}

// files adds what would happen to all files. It compares several machines at once, and reads each boot config once.
func (c *comparison) files(result outdir.Comparison) error {
	byMachine := map[string][]File{}
	for change, paths := range map[Change][]string{Added: result.Added, Changed: result.Changed, Removed: result.Removed} {
		for _, p := range paths {
			machine, _ := layout.SplitMachineDir(strings.TrimPrefix(p, layout.PXEDir+"/"))
			f := File{Path: p, Change: change, Old: versionOf(result.Old[p]), New: versionOf(result.New[p])}
			byMachine[machine] = append(byMachine[machine], f)
		}
	}
	blank := *c
	var merging sync.Mutex
	var all errgroup.Group
	all.SetLimit(runtime.GOMAXPROCS(0))
	for _, files := range byMachine {
		all.Go(func() error {
			defer panics.Catch()
			one := blank // it only reads the other maps
			one.clusterWide = map[string]clusterWide{}
			one.report = Report{}
			for _, f := range files {
				if err := one.file(f); err != nil {
					return err
				}
			}
			merging.Lock()
			defer merging.Unlock()
			maps.Copy(c.clusterWide, one.clusterWide)
			c.report.Files = append(c.report.Files, one.report.Files...)
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	slices.SortFunc(c.report.Files, func(a, b File) int { return strings.Compare(rank(a.Path), rank(b.Path)) })
	return nil
}

// rank sorts files by path, with a machine's documents before the files that they embed.
func rank(name string) string {
	if path, embedded := layout.PathOnMachine(name); embedded {
		machine, _ := layout.SplitMachineDir(name)
		return machine + "/\xff" + path
	}
	return name
}

// comparison is one run of Of.
type comparison struct {
	dir      string
	machines []plan.Machine
	// wanted is the new tree, written is what gen wrote last, as digests.
	wanted  map[string]outdir.File
	written map[string]string
	// known are the folders of machines that gen has written before.
	known map[string]bool
	// planned are the folders of the machines of the spec.
	planned map[string]bool
	// secret are the paths on machines of files that are secret by the new spec.
	secret map[string]bool
	// manifests are the paths on machines of the manifests that the spec names.
	manifests map[string]bool
	// last is what the documents of the last machine say. Files are compared machine by machine, so one is enough.
	last struct {
		machine string
		config  node.Config
		err     error
	}
	// clusterWide is what differs in the documents of control planes about the whole cluster, by folder.
	clusterWide map[string]clusterWide
	change      clusterChange
	policy      redact.Policy
	// masked caches setMaskedDiff, because many machines have the same change.
	masked *sync.Map
	// snippets caches describeSnippet by the contents, because many machines have the same snippets.
	snippets *sync.Map
	report   Report
}

func newComparison(dir string, tree []outdir.File, machines []plan.Machine, written outdir.Manifest, hints hint.Formatter) *comparison {
	c := &comparison{
		dir: dir, machines: machines, wanted: map[string]outdir.File{}, written: map[string]string{}, known: map[string]bool{},
		secret: map[string]bool{}, planned: map[string]bool{}, manifests: map[string]bool{}, masked: &sync.Map{},
		clusterWide: map[string]clusterWide{}, report: Report{Files: []File{}, Machines: []Machine{}, hints: hints},
		snippets: &sync.Map{},
	}
	for _, f := range tree {
		c.wanted[f.Path] = f
	}
	for _, e := range written.Files {
		c.written[e.Path] = e.SHA256
		machine, _ := layout.SplitMachineDir(e.Path)
		c.known[machine] = true
	}
	for _, m := range machines {
		c.planned[m.Folder()] = true
		for _, f := range m.Config.Files {
			if f.Secret {
				c.secret[f.Path] = true
			}
		}
		for _, a := range m.Addons {
			if a.Namespace == "" { // a chart has one
				c.manifests[a.File] = true
			}
		}
	}
	c.change = clusterChange{newClusterSnapshot(c.membersFromDir()), newClusterSnapshot(MembersFromPlans(machines)), hints}
	return c
}

// file adds what would happen to one file.
func (c *comparison) file(f File) error {
	name := f.Path
	needsBytes := !isDocument(name) && !layout.IsSeedOrInstallScript(name) // these have megabytes
	var old, wanted []byte
	if f.Change != Added && (needsBytes || f.Old == nil) {
		var err error
		if old, err = c.onDisk(name); errors.Is(err, errReplaced) || errors.Is(err, errUnreadable) {
			c.replaced(f, err)
			return nil
		} else if err != nil {
			return err
		}
	}
	if needsBytes {
		wanted = c.wanted[name].Bytes()
	}
	switch before, byGen := c.written[name]; {
	case layout.IsSeedOrInstallScript(name): // a repository may leave it out, or have that of another branch there
	case byGen && f.Change == Added:
		f.ByHand = "removed"
	case byGen && before != "" && f.Old != nil && f.Old.SHA256 != before: // a merged manifest can lack digests
		f.ByHand = "edited"
	}
	if err := c.show(&f, old, wanted); err != nil {
		return err
	}
	c.report.Files = append(c.report.Files, f)
	return nil
}

// Errors for things that a run would replace without looking inside.
var (
	errReplaced   = errors.New("a link, or something else that is not a plain file, is in its place")
	errUnreadable = errors.New("it belongs to somebody else now, and cannot be read")
)

// replaced adds a file that somebody has replaced by something else, which a run would remove.
func (c *comparison) replaced(f File, what error) {
	f.ByHand, f.Note = "edited", what.Error()
	c.report.Files = append(c.report.Files, f)
}

// onDisk reads a file of the folder. It does not follow a link that somebody put in its place.
func (c *comparison) onDisk(name string) ([]byte, error) {
	full := filepath.Join(c.dir, filepath.FromSlash(name))
	info, err := os.Lstat(full)
	if err != nil {
		return nil, fmt.Errorf("the output directory cannot be read: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, errReplaced
	}
	data, err := os.ReadFile(full)
	if errors.Is(err, fs.ErrPermission) {
		return nil, errUnreadable
	}
	if err != nil {
		return nil, fmt.Errorf("the output directory cannot be read: %w", err)
	}
	return data, nil
}

func versionOf(e outdir.Entry) *Version {
	if e.SHA256 == "" {
		return nil
	}
	return &Version{Size: int(e.Size), SHA256: e.SHA256}
}

func version(data []byte) *Version {
	sum := sha256.Sum256(data)
	return &Version{Size: len(data), SHA256: hex.EncodeToString(sum[:])}
}

// show describes the difference between two contents, without secrets.
func (c *comparison) show(f *File, old, wanted []byte) error {
	machine, _ := layout.SplitMachineDir(f.Path)
	onMachine, embedded := layout.PathOnMachine(f.Path)
	_, isProgram := layout.BinaryArchitecture(f.Path)
	switch {
	case embedded && !c.isPrintableManifest(*f, onMachine) &&
		(c.secret[onMachine] || (f.Change != Added && c.wasSecret(f.Change, machine, onMachine))):
		f.hideContents("secret content differs")
	case embedded && f.Change != Removed && c.isPrivateFile(f.Path, wanted):
		f.hideContents(privateContentNote)
	case path.Dir(f.Path) == layout.PXESiteDir:
		f.hideContents("configuration for your PXE server; it is hidden, because its URL is a secret")
	case isDocument(f.Path):
		return c.document(f)
	case f.Path == path.Join(machine, layout.SeedISO): // what a user calls so lies in files/
		f.Note = "the seed ISO with the boot config of " + machine
	case f.Path == path.Join(machine, layout.InstallScript):
		f.Note = "the script with the boot config of " + machine
	case isProgram:
		f.Note = "the rendezvous binary that control planes fetch"
	case layout.IsFetchedByDigest(f.Path) && f.Change == Removed:
		f.Note = "leave it on the server: earlier boot configs fetch it"
	case layout.IsFetchedByDigest(f.Path):
		f.Note = "a file that machines fetch by its digest; it is compared in their directories"
	case embedded && f.Change == Removed && !c.policy.Reveal && c.planned[machine]:
		f.hideContents(removedContentNote)
	case !isText(old) || !isText(wanted):
		f.Note = "not a text"
		if c.policy.OldValuesUnknown || c.hadPrivateText(f.Path) {
			f.Old = nil
		}
	case f.Change == Added && machine != "" && !c.known[machine]:
		f.Note = "of a new machine"
		if c.policy.Redacted != nil && c.policy.PublicText(f.Path, string(wanted)) != string(wanted) {
			f.New = nil
		}
	case f.Change == Removed && !c.planned[machine] && machine != "":
		f.Note = "of a machine that is gone from the spec"
		if c.policy.Redacted != nil || c.policy.OldValuesUnknown || c.hadPrivateText(f.Path) {
			f.Old = nil
		}
	case f.Change == Changed && bytes.Equal(templates.VariantsOf(old).Compact, templates.VariantsOf(wanted).Compact):
		f.Note = "the same script in another form, with its comments or without"
		f.onlyForm = true
	default:
		c.setMaskedDiff(f, old, wanted)
	}
	return nil
}

// wasSecret reports whether a file of the folder is secret. The mode in the machine's old document decides that. If
// the document cannot be read, the file counts as secret unless the new spec says otherwise.
func (c *comparison) wasSecret(change Change, machine, onMachine string) bool {
	old, err := c.before(machine)
	if err != nil {
		return change == Removed
	}
	return slices.ContainsFunc(old.Files, func(o node.File) bool { return o.Path == onMachine && plan.Secret(o.Path, o.Mode) })
}

// before returns what the folder's documents say of a machine.
func (c *comparison) before(machine string) (node.Config, error) {
	if c.last.machine != machine {
		c.last.machine = machine
		c.last.config, c.last.err = c.config(machine, c.onDisk)
	}
	return c.last.config, c.last.err
}

// isDocument reports whether a file is a document or a copy of one, which embeds secrets.
func isDocument(name string) bool {
	_, embedded := layout.PathOnMachine(name)
	base := path.Base(name)
	return !embedded && (base == render.UserData || path.Ext(base) == ".ign")
}

// isText reports whether lines of a file can be shown.
func isText(data []byte) bool { return utf8.Valid(data) && !bytes.ContainsRune(data, 0) }

// fileDiff returns a difference that patch(1) can read inside the folder.
func fileDiff(f *File, old, wanted []byte) string {
	from, to := "a/"+f.Path, "b/"+f.Path
	switch f.Change {
	case Added:
		from = "/dev/null"
	case Removed:
		to = "/dev/null"
	}
	return unified(from, to, old, wanted)
}

func unified(from, to string, old, wanted []byte) string {
	_, text, _ := strings.Cut(string(diff.Diff(from, old, to, wanted)), "\n") // the first line only repeats the names
	return text
}

// manifest reports the one change that no file shows: somebody wrote by hand what gen would write now.
func (c *comparison) manifest() {
	if len(c.report.Files) > 0 || len(c.written) == 0 {
		return
	}
	for name, f := range c.wanted {
		if version(f.Bytes()).SHA256 != c.written[name] {
			c.report.Files = append(c.report.Files, File{
				Path: outdir.ManifestName, Change: Changed, Note: "lists another digest than " + name +
					" has, which was manually edited to what gen would write",
			})
			return
		}
	}
}
