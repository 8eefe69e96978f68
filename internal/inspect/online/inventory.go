package online

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/spec"
)

// ItemKind groups the items of a mirror in summaries.
type ItemKind string

// The kinds of items.
const (
	KindPackage ItemKind = "packages"
	KindImage   ItemKind = "images"
	KindFile    ItemKind = "files"
)

// Item is one file that the server of spec.mirror must have.
type Item struct {
	// Key is the file's key in the mirror's lock.
	Key  string
	Kind ItemKind
	// Name is the package, image or file to which the item belongs.
	Name string
	// Digest is empty for a file that upstream may replace. Size is 0 if it is unknown.
	Digest string
	Size   int64
	// IsPinned is true if Digest is from the spec or the profile, where it may belong to an earlier URL.
	IsPinned bool
	// Optional is true if upstream need not have the file.
	Optional bool
	// Set names the items that machines can use only together: an image, or a package source.
	Set string
	// CheckKey is set for a package key. It returns an error if a file must not replace the stored copy.
	CheckKey func(data []byte) error
	// Locate returns the request that downloads the file from upstream.
	Locate func(context.Context) (download.Request, error)
}

// ErrAbsent is returned by a Store for an optional item that upstream does not have.
var ErrAbsent = errors.New("upstream does not have it")

// Store holds the items of a mirror. gen mirror downloads them, and gen check -online looks them up in the lock. Its
// methods are called concurrently.
type Store interface {
	// Require returns an error unless the store has the item when the call returns.
	Require(context.Context, Item) error
	// Open returns the contents of an item that Require has accepted. A store that fills also takes any other key,
	// and returns ErrAbsent if it does not have it.
	Open(ctx context.Context, key string) (io.ReadCloser, error)
}

// Inventory describes what a mirror needs besides the downloads in the machines' plans.
type Inventory struct {
	Store Store
	// Images and Packages are the user's additions.
	Images, Packages []string
	// KnownImages and KnownPackages are the additions of earlier runs, and StoredDebs the names of the packages that
	// these have stored. They are updated if upstream still has them.
	KnownImages, KnownPackages, StoredDebs []string
	// Published are the image repositories that may be downloaded with the spec's login.
	Published []string
	// Skipped selects the items that are left out, as snapshot.Selects defines.
	Skipped []string
	// Fill is nil if the store cannot download.
	Fill Fill
}

// Fill provides what only gen mirror can do. With it, the inventory also has the images of charts and operators, and
// verifies keys and signatures.
type Fill interface {
	// Upstream returns the upstream URL of a path on the mirror.
	Upstream(context.Context, spec.MirrorPath) (string, error)
	// RenderChart returns the manifest of a chart, including its CRDs. key is empty if the chart is a file of the
	// machine. apiVersions are the APIs of earlier add-ons.
	RenderChart(ctx context.Context, m plan.Machine, a plan.Addon, key string, apiVersions []string) ([]byte, error)
	// CheckConsent returns an error for a private file that the user has not published, and a name that hides its key.
	CheckConsent(key string) (name string, err error)
}

// InventoryReport is the result of Checker.TakeInventory.
type InventoryReport struct {
	// Missing has an error for each package, image or file that the store does not have, by name.
	Missing map[string]error
	// IncompleteSets has each Item.Set with a missing item.
	IncompleteSets map[string]bool
	// Skipped has the entries of Inventory.Skipped that select an item.
	Skipped map[string]bool
	// Notices describe what the machines may download and the mirror does not cover.
	Notices []string
}

// inventoryRun holds the state that all machines share while their downloads are listed.
type inventoryRun struct {
	Inventory
	mutex   sync.Mutex
	report  InventoryReport
	notices map[string]bool
}

// machineInventory lists the downloads of one machine.
type machineInventory struct {
	*machineCheck
	*inventoryRun
}

// TakeInventory lists every file that the machines download from spec.mirror, including the dependencies of packages
// and the layers of images. It requests each file from inventory.Store, and reports those that are missing.
func (c Checker) TakeInventory(ctx context.Context, result *generate.Result, inventory Inventory) InventoryReport {
	r := newCheckRun(c, result, &problem.List{}, false)
	run := &inventoryRun{Inventory: inventory, notices: map[string]bool{},
		report: InventoryReport{Missing: map[string]error{}, IncompleteSets: map[string]bool{}, Skipped: map[string]bool{}}}
	if inventory.Fill != nil {
		r.answerForMirror = machineInventory{r.controlPlane, run}.answerFromStore
	}
	machines := map[string]machineInventory{}
	for _, m := range result.Machines {
		check := r.newMachineCheck(BootingMachine{Machine: m})
		machines[check.deduplicationKey()] = machineInventory{check, run}
	}
	addonImages := sync.OnceValue(func() wantedImages { return machineInventory{r.controlPlane, run}.requireAddons(ctx) })
	forEachParallel(slices.Collect(maps.Values(machines)), func(m machineInventory) {
		runInParallel(
			func() { m.requirePackages(ctx) },
			func() { m.requireFiles(ctx) },
			func() { m.requireImages(ctx, addonImages()) },
		)
	})
	run.report.Notices = slices.Sorted(maps.Keys(run.notices))
	return run.report
}

// errLeftOut is returned for an item that the user has skipped or not published.
var errLeftOut = errors.New("it is left out")

func (r *inventoryRun) isSkipped(item Item) bool {
	i := slices.IndexFunc(r.Skipped, func(value string) bool { return snapshot.Selects(value, item.Name, item.Key) })
	if i < 0 {
		return false
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.Skipped[r.Skipped[i]] = true
	return true
}

// recordMissing records the first error of an item, which needs only its name.
func (r *inventoryRun) recordMissing(item Item, err error) {
	if errors.Is(err, errLeftOut) || r.isSkipped(item) {
		return
	}
	r.recordIncomplete(item.Set)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.Missing[item.Name] = cmp.Or(r.report.Missing[item.Name], err)
}

func (r *inventoryRun) recordIncomplete(set string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if set != "" {
		r.report.IncompleteSets[set] = true
	}
}

func (m machineInventory) noticef(format string, args ...any) {
	m.inventoryRun.mutex.Lock()
	defer m.inventoryRun.mutex.Unlock()
	m.inventoryRun.notices[fmt.Sprintf(format, args...)] = true
}

func (m machineInventory) isOnMirror(address string) bool {
	_, mirrored := m.urlMirror().Path(address)
	return mirrored
}

// FileKey returns the key of a path in the mirror's lock.
func FileKey(escaped spec.MirrorPath) string {
	key, err := url.PathUnescape(string(escaped))
	if err != nil {
		key = string(escaped)
	}
	return path.Clean(key)
}

// fileItem returns the item for a URL on the mirror.
func (m machineInventory) fileItem(address, digest string) Item {
	escaped, _ := m.urlMirror().Path(address)
	key := FileKey(escaped)
	return Item{Key: key, Kind: KindFile, Name: key, Digest: strings.ToLower(digest),
		Locate: func(ctx context.Context) (download.Request, error) {
			upstream, err := m.Fill.Upstream(ctx, escaped)
			return download.Request{URL: upstream}, err
		}}
}

// pinnedItem returns the item for a URL on the mirror whose digest is from the spec or the profile.
func (m machineInventory) pinnedItem(address, digest string) Item {
	item := m.fileItem(address, digest)
	item.IsPinned = digest != ""
	return item
}

// requiredItemKey is the memoize key of Store.Require.
type requiredItemKey struct {
	key, digest string
	optional    bool
}

// require asks the store for an item, once for all machines, and records a failure.
func (m machineInventory) require(ctx context.Context, item Item) error {
	if m.isLeftOut(item) {
		return errLeftOut
	}
	_, err := memoize(m.checkRun, requiredItemKey{item.Key, item.Digest, item.Optional}, func() (any, error) {
		return nil, m.Store.Require(ctx, item)
	})
	if err != nil && (!item.Optional || !errors.Is(err, ErrAbsent)) {
		m.recordMissing(item, err)
	}
	return err
}

// isLeftOut records a private item without consent as missing.
func (m machineInventory) isLeftOut(item Item) bool {
	if m.isSkipped(item) {
		return true
	}
	if m.Fill == nil {
		return false
	}
	name, err := m.Fill.CheckConsent(item.Key)
	if err != nil {
		m.recordMissing(Item{Name: name}, err)
	}
	return err != nil
}

// read requires a small item and returns its contents. It records a failure.
func (m machineInventory) read(ctx context.Context, item Item) ([]byte, error) {
	if err := m.require(ctx, item); err != nil {
		return nil, err
	}
	body, err := m.Store.Open(ctx, item.Key)
	if err != nil {
		m.recordMissing(item, err)
		return nil, err
	}
	defer func() { _ = body.Close() }() // closing a reader cannot lose data
	data, err := io.ReadAll(io.LimitReader(body, m.MaxListSize))
	if err != nil {
		m.recordMissing(item, err)
	}
	return data, err
}

func (m machineInventory) requireAll(ctx context.Context, items []Item) {
	forEachParallel(items, func(item Item) { _ = m.require(ctx, item) }) // require records the error
}

// requireFiles requires the machine's binaries and other files.
func (m machineInventory) requireFiles(ctx context.Context) {
	var items []Item
	for _, f := range m.remoteFiles() {
		isAddon := slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.URL == f.url })
		if m.isOnMirror(f.url) && !isAddon {
			items = append(items, m.pinnedItem(f.url, f.digest))
		}
	}
	m.requireAll(ctx, items)
}

// newUpstreamRun returns a run that has cached no token or failure, and that leaves retries to the store.
func (m machineInventory) newUpstreamRun() *checkRun {
	r := &checkRun{Checker: m.Checker}
	r.RetryInterval = 0
	return r
}

// upstreamRoute returns the settings with which this computer reaches upstream, as opposed to those of the site.
func (m machineInventory) upstreamRoute() networkSettings {
	return networkSettings{cas: m.route.cas, isGenRequest: true}
}
