package serve

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/base/hint"
	"muster/internal/base/problem"
	"muster/internal/download/debian"
	"muster/internal/download/osimage"
	"muster/internal/generate"
	"muster/internal/generate/netboot"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/project"
	"muster/internal/provision/serve/installer"
	"muster/internal/render"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
)

// Options say what is served, and where.
type Options struct {
	Result *generate.Result
	Bundle *secrets.Bundle
	// Out is the output folder, and State the folder of what outlasts a run.
	Out, State string
	Link       Link
	Cluster    Cluster
	// Restore is the unfinished restore that Result was rendered for, or zero. Mark reads the one that Out has now.
	Restore backup.RestoreMarker
	Mark    func() (backup.RestoreMarker, error)
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// Reinstall are the nodes whose disks may be erased.
	Reinstall []string
	// Pools are NAME=PREFIX: machines whose MAC address begins so boot as that pool.
	Pools []string
	// Image is a file that takes the place of the official image.
	Image string
	Keep  bool
	Now   func() time.Time
}

// target is a node or a pool.
type target struct {
	plan.Machine
	// prefixes are the beginnings of a pool's MAC addresses.
	prefixes []string
	// digest is that of a node's boot config.
	digest string
	// otherDigest returns that of the same boot config in its other form, packed or plain.
	otherDigest func() string
	// A node with cloud-init has image and seed.
	image *installer.Image
	seed  outdir.File
	// All others boot through iPXE. Their files are below the secret ticket, because their systems fetch through any NIC.
	ticket string
	boot   netboot.MachineFiles
	assets map[string]asset
}

// asset is a file, or the contents of a small one.
type asset struct {
	file string
	data []byte
}

func (t *target) architecture() string { return t.Target.Architecture.V }

func (t *target) usesIPXE() bool { return t.ticket != "" }

// mac is empty for a pool, and for a node that is not served.
func (t *target) mac() string {
	if t.Config.Pool {
		return ""
	}
	return strings.ToLower(t.Target.Node.MAC.V)
}

// loaders are the boot loaders, kernel and initrds of the installer.
type loaders interface {
	BootFile(uefi bool) string
	Revokes(*installer.Image) string
	File(name string, boot func(net.HardwareAddr) (installer.Boot, bool)) ([]byte, bool)
}

func wrongUsage(format string, args ...any) error {
	return project.UsageError(fmt.Sprintf(format, args...))
}

var macPrefix = regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){0,5}$`)

// New decides what each machine gets, and reads the state. problems gets what is wrong with the spec for a network boot.
func New(options Options, problems *problem.List) (*Server, error) {
	s := &Server{Options: options, loaders: map[string]loaders{}, byMAC: map[string]*machine{}, busy: map[netip.Addr]int{}}
	prefixes := map[string][]string{}
	for _, pool := range s.Pools {
		name, prefix, _ := strings.Cut(pool, "=")
		prefix = strings.ToLower(strings.ReplaceAll(prefix, "-", ":"))
		if !slices.ContainsFunc(s.Result.Machines, func(m plan.Machine) bool { return m.Config.Pool && m.Config.Name == name }) {
			return nil, wrongUsage("-pool: the spec has no pool %q", name)
		}
		if !macPrefix.MatchString(prefix) {
			return nil, wrongUsage("-pool: use %s=PREFIX with the first bytes of the MAC addresses, such as %[1]s=52:54:01", name)
		}
		prefixes[name] = append(prefixes[name], prefix)
		s.Keep = true // its machines need the server at every start
	}
	for _, m := range s.Result.Machines {
		t := &target{Machine: m}
		if m.Config.Pool {
			t.prefixes = prefixes[m.Config.Name]
		} else {
			s.add(&machine{target: t, name: m.Config.Name, mac: t.mac()})
		}
		if m.Config.Pool && t.prefixes == nil {
			s.notice("pool %s is not served: name the first bytes of its machines' MAC addresses with -pool %[1]s=PREFIX", m.Config.Name)
		} else if m.Config.Pool || t.mac() != "" {
			s.targets = append(s.targets, t)
			if err := s.prepare(t, problems); err != nil {
				return nil, fmt.Errorf("the network boot of %s: %w", m.Config.Name, err)
			}
		}
	}
	return s, s.load()
}

// prepare finds a target's boot config.
func (s *Server) prepare(t *target, problems *problem.List) (err error) {
	t.otherDigest = sync.OnceValue(func() string { return s.digestInOtherForm(t.Machine) })
	if !t.Config.Pool && t.Profile.Format.V == render.CloudInit {
		t.seed, err = s.Result.ServedSeedISO(t.Machine)
		t.digest = digestOf(t.seed)
		return err
	}
	t.digest = digestOf(s.Result.File(t.Machine, render.IgnitionConfig))
	t.ticket = s.Bundle.NetbootURLToken(s.Result.Cluster.Metadata.Name.V, t.Folder(), t.mac())
	t.boot, err = generate.RenderNetbootFiles(t.Machine, s.Link.url("/"+t.ticket), problems)
	return err
}

// digestInOtherForm returns "" if the node has no other form, because no disk can have that then.
func (s *Server) digestInOtherForm(m plan.Machine) string {
	if m.Profile.Format.V == render.CloudInit && m.Config.Network == nil { // as in ServedSeed
		m.Config = m.WithDHCPByMAC()
	}
	other, err := s.Result.EncodeWithOppositePacking(m)
	if err != nil {
		return ""
	}
	return digestOf(other)
}

// hasConfig reports whether a digest is that of the target's boot config, in either form. Only a node with a mac has one.
func (t *target) hasConfig(digest string) bool {
	return digest == t.digest || (t.otherDigest != nil && !t.Config.Pool && digest == t.otherDigest())
}

func digestOf(f outdir.File) string {
	sum := sha256.New()
	for _, piece := range f.Pieces {
		sum.Write(piece)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// Fetch gets and checks all that machines will ask for, and finds out how far the cluster is.
func (s *Server) Fetch(ctx context.Context, archive *debian.Archive) error {
	images, assets := map[string]*installer.Image{}, map[string]asset{}
	kinds := map[string]bool{}
	for _, t := range s.targets {
		if !t.usesIPXE() {
			kinds[t.system()] = true
		}
	}
	if s.Image != "" && len(kinds) != 1 {
		return wrongUsage("-image is for nodes with a mac that all have one architecture and one profile with cloud-init; " +
			`otherwise set the files in their profiles (docs/profile.md, "image"), and pass their directory with -from`)
	}
	for _, t := range s.targets {
		var err error
		if t.usesIPXE() {
			err = s.fetchAssets(ctx, archive, t, assets)
		} else {
			err = s.fetchImage(ctx, archive, t, images)
		}
		if archive.Cache.From != "" && errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf("%w\nFor this spec, -from needs:\n  %s", err, strings.Join(s.downloads(), "\n  "))
		}
		if err != nil {
			return fmt.Errorf("%s (%s): %w", t.Config.Name, t.system(), err)
		}
	}
	return s.takeStock(ctx)
}

func (t *target) system() string { return t.Target.Profile.V + " for " + t.architecture() }

func (s *Server) fetchImage(ctx context.Context, archive *debian.Archive, t *target, known map[string]*installer.Image) error {
	t.image = known[t.system()]
	if t.image != nil {
		return nil
	}
	image, err := osimage.Get(ctx, archive.Cache, t.Profile, t.architecture(), s.Image)
	if err != nil {
		return err
	}
	t.image, err = installer.OpenImage(ctx, image, t.architecture())
	if err != nil {
		return err
	}
	known[t.system()] = t.image
	if s.loaders[t.architecture()] != nil {
		return nil
	}
	s.loaders[t.architecture()], err = installer.Fetch(ctx, archive, t.architecture())
	return err
}

// fetchAssets gets iPXE, and the files that a profile names for its own network boot.
func (s *Server) fetchAssets(ctx context.Context, archive *debian.Archive, t *target, known map[string]asset) (err error) {
	sources, _ := t.Profile.PXE.Downloads.Get(t.architecture())
	t.assets = map[string]asset{}
	for _, name := range t.boot.Assets {
		source, named := sources.Get(name)
		a, fetched := known[source.URL.V]
		switch {
		case !named:
			a = asset{file: filepath.Join(s.Out, layout.PXEDir, "assets", name)}
			if _, err = os.Stat(a.file); errors.Is(err, os.ErrNotExist) {
				err = fmt.Errorf("the profile has no URL for %s under pxe.downloads, so put it at %s: %s", name, a.file, t.boot.Source)
			}
		case fetched:
		case strings.HasSuffix(name, ".sig"): // the machine checks it
			a.data, err = archive.Cache.Index(ctx, source.URL.V)
		default:
			a.file, _, err = osimage.Fetch(ctx, archive.Cache, source)
		}
		if err != nil {
			return err
		}
		t.assets[name] = a
		known[source.URL.V] = a
	}
	if s.ipxe == nil {
		s.ipxe, err = archive.Files(ctx, t.architecture(), "ipxe", ipxeBIOS+"|"+ipxeUEFI["amd64"]+"|"+ipxeUEFI["arm64"])
	}
	return err
}

// The builds of iPXE in Debian's package. Those for amd64 use the firmware's driver, because iPXE's own hang on some machines.
const ipxeBIOS = "usr/lib/ipxe/undionly.kpxe"

var ipxeUEFI = map[string]string{"amd64": "usr/lib/ipxe/snponly.efi", "arm64": "usr/lib/ipxe/ipxe-arm64.efi"}
