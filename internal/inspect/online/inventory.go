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
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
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
	// Open returns the contents of an item that Require has accepted.
	Open(ctx context.Context, key string) (io.ReadCloser, error)
}

// Inventory describes what a mirror needs besides the downloads in the machines' plans.
type Inventory struct {
	Store Store
	// Images and Packages are the user's additions.
	Images, Packages []string
	// KnownImages and KnownPackages are additions and Debian packages that earlier runs have stored. They are updated
	// if upstream still has them.
	KnownImages, KnownPackages []string
	// Published are the image repositories that may be downloaded with the spec's login.
	Published []string
	// Upstream returns the upstream URL of a path on the mirror.
	Upstream func(ctx context.Context, path string) (string, error)
	// RenderChart returns the manifest of a chart. key is empty if the chart is a file of the machine. If RenderChart
	// is nil, the images of charts are skipped.
	RenderChart func(ctx context.Context, m plan.Machine, a plan.Addon, key string) ([]byte, error)
}

// InventoryReport is the result of Checker.TakeInventory.
type InventoryReport struct {
	// Missing has an error for each package, image or file that the store does not have, by name.
	Missing map[string]error
	// Notices describe what the machines may download and the mirror does not cover.
	Notices []string
}

// inventoryRun holds the state that all machines share while their downloads are listed.
type inventoryRun struct {
	Inventory
	mutex   sync.Mutex
	missing map[string]error
	notices map[string]bool
}

// machineInventory lists the downloads of one machine.
type machineInventory struct {
	*machineCheck
	*inventoryRun
}

// TakeInventory requires from a store every file that the machines download from the server of spec.mirror, including
// the dependencies of packages and the layers of images.
func (c Checker) TakeInventory(ctx context.Context, result *generate.Result, inventory Inventory) InventoryReport {
	r := newCheckRun(c, result, &problem.List{}, false)
	run := &inventoryRun{Inventory: inventory, missing: map[string]error{}, notices: map[string]bool{}}
	machines := map[string]machineInventory{}
	for _, m := range result.Machines {
		check := r.newMachineCheck(BootingMachine{Machine: m})
		machines[check.deduplicationKey()] = machineInventory{check, run}
	}
	addonImages := sync.OnceValue(func() []string { return machineInventory{r.controlPlane, run}.requireAddons(ctx) })
	forEachParallel(slices.Collect(maps.Values(machines)), func(m machineInventory) {
		runInParallel(
			func() { m.requirePackages(ctx) },
			func() { m.requireFiles(ctx) },
			func() { m.requireImages(ctx, addonImages()) },
		)
	})
	return InventoryReport{Missing: run.missing, Notices: slices.Sorted(maps.Keys(run.notices))}
}

func (r *inventoryRun) recordMissing(name string, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.missing[name] = cmp.Or(r.missing[name], err)
}

func (m machineInventory) noticef(format string, args ...any) {
	m.inventoryRun.mutex.Lock()
	defer m.inventoryRun.mutex.Unlock()
	m.inventoryRun.notices[fmt.Sprintf(format, args...)] = true
}

// mirrorPath returns the path of a URL on the mirror, and false for a URL of another server.
func (m machineInventory) mirrorPath(address string) (string, bool) {
	return strings.CutPrefix(address, m.result.Cluster.Spec.Mirror.URL()+"/")
}

// fileItem returns the item for a URL on the mirror.
func (m machineInventory) fileItem(address, digest string) Item {
	escaped, _ := m.mirrorPath(address)
	key, err := url.PathUnescape(escaped)
	if err != nil {
		key = escaped
	}
	key = path.Clean(key)
	return Item{Key: key, Kind: KindFile, Name: key, Digest: strings.ToLower(digest),
		Locate: func(ctx context.Context) (download.Request, error) {
			upstream, err := m.Upstream(ctx, escaped)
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
type requiredItemKey struct{ key, digest string }

// require asks the store for an item, once for all machines, and records a failure.
func (m machineInventory) require(ctx context.Context, item Item) error {
	_, err := memoize(m.checkRun, requiredItemKey{item.Key, item.Digest}, func() (any, error) { return nil, m.Store.Require(ctx, item) })
	if err != nil && (!item.Optional || !errors.Is(err, ErrAbsent)) {
		m.recordMissing(item.Name, err)
	}
	return err
}

// read requires a small item and returns its contents. It records a failure.
func (m machineInventory) read(ctx context.Context, item Item) ([]byte, error) {
	if err := m.require(ctx, item); err != nil {
		return nil, err
	}
	body, err := m.Store.Open(ctx, item.Key)
	if err != nil {
		m.recordMissing(item.Name, err)
		return nil, err
	}
	defer func() { _ = body.Close() }() // closing a reader cannot lose data
	data, err := io.ReadAll(io.LimitReader(body, m.MaxListSize))
	if err != nil {
		m.recordMissing(item.Name, err)
	}
	return data, err
}

func (m machineInventory) requireAll(ctx context.Context, items []Item) {
	forEachParallel(items, func(item Item) { _ = m.require(ctx, item) }) // require records the error
}

// requireFiles requires the machine's keys, binaries and other files.
func (m machineInventory) requireFiles(ctx context.Context) {
	var items []Item
	for _, f := range m.remoteFiles() {
		isAddon := slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.URL == f.url })
		if _, mirrored := m.mirrorPath(f.url); mirrored && !isAddon {
			items = append(items, m.pinnedItem(f.url, f.digest))
		}
	}
	m.requireAll(ctx, items)
	forEachParallel(m.settings["KEY_URLS"], func(address string) { m.requireKey(ctx, address) })
}

// requireKey requires all copies of a package key, of which upstream must have at least one.
func (m machineInventory) requireKey(ctx context.Context, address string) {
	if _, mirrored := m.mirrorPath(address); !mirrored {
		return
	}
	isAbsent := true
	for _, location := range append(mirror.KeyCopyURLs(address, m.Version), address) {
		item := m.fileItem(location, "")
		item.Optional = true
		if !errors.Is(m.require(ctx, item), ErrAbsent) {
			isAbsent = false
		}
	}
	if isAbsent {
		m.recordMissing(m.fileItem(address, "").Name, ErrAbsent)
	}
}

// requireAddons requires a control plane's manifests and charts, and returns the container images in them.
func (m machineInventory) requireAddons(ctx context.Context) (images []string) {
	for _, a := range m.Addons {
		var manifest []byte
		_, mirrored := m.mirrorPath(a.URL)
		switch {
		case a.Namespace != "":
			manifest = m.requireChart(ctx, a)
		case mirrored:
			manifest, _ = m.read(ctx, m.pinnedItem(a.URL, a.SHA256)) // read records the error
		case a.URL != "":
			m.noticef("the manifest %s is inside the site, so add its container images with -also", download.URLBaseName(a.URL))
		}
		for _, image := range mirror.AddonManifestImages(manifest, problem.At{}) {
			images = append(images, image.Name)
		}
	}
	return images
}

// requireChart requires a chart's archive, and returns its rendered manifest, or nil.
func (m machineInventory) requireChart(ctx context.Context, a plan.Addon) []byte {
	var item Item
	var err error
	switch _, mirrored := m.mirrorPath(a.URL); {
	case mirrored:
		item = m.pinnedItem(a.URL, a.SHA256)
		if a.Chart.Known() {
			item.Locate = func(ctx context.Context) (download.Request, error) { return m.locateChart(ctx, a) }
		}
		err = m.require(ctx, item)
	case slices.ContainsFunc(a.Sources, func(s spec.ChartSource) bool { return s.Mirror == m.result.Cluster.Spec.Mirror.URL() }):
		item, err = m.requireOCIChart(ctx, a)
	case a.URL != "" || len(a.Sources) > 0:
		m.noticef("the chart %s is inside the site, so add its container images with -also", a.Name)
		return nil
	}
	if err != nil || m.RenderChart == nil {
		return nil
	}
	manifest, err := m.RenderChart(ctx, m.Machine, a, item.Key)
	if err != nil {
		m.recordMissing("the container images of the chart "+a.Name, err)
	}
	m.noticef("an operator in a chart may start container images that the chart does not list: add those with -also")
	return manifest
}

// locateChart looks up a chart in the index of its Helm repository.
func (m machineInventory) locateChart(ctx context.Context, a plan.Addon) (download.Request, error) {
	q, inRegistry, err := m.findChartInRepository(ctx, registryEndpoint{url: a.Chart.Repo, route: m.upstreamRoute()}, a.Chart)
	if err != nil || !inRegistry.Known() {
		return download.Request{URL: q.url}, err
	}
	host, repository, _ := inRegistry.OCIReference()
	return m.registryItem(imageRepository{host, repository}, a.Name, "blobs", "sha256:"+a.SHA256).Locate(ctx)
}

// upstreamRoute returns the settings with which this computer reaches upstream, as opposed to those of the site.
func (m machineInventory) upstreamRoute() networkSettings {
	return networkSettings{cas: m.route.cas, isGenRequest: true}
}
