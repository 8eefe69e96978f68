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
	// OutDir is the output folder, and State the folder of what outlasts a run.
	OutDir, StateDir string
	Link             Link
	Cluster          ClusterClient
	// Restore is the unfinished restore that Result was rendered for, or zero. Mark reads the one that Out has now.
	Restore           backup.RestoreMarker
	ReadRestoreMarker func() (backup.RestoreMarker, error)
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// Reinstall are the nodes whose disks may be erased.
	Reinstall []string
	// Pools are NAME=PREFIX: machines whose MAC address begins so boot as that pool.
	Pools []string
	// Image is a file that takes the place of the official image.
	Image       string
	KeepServing bool
	Now         func() time.Time
}

// bootTarget is a node or a pool.
type bootTarget struct {
	plan.Machine
	// macPrefixes are the beginnings of a pool's MAC addresses.
	macPrefixes []string
	// digest is that of a node's boot config.
	digest string
	// alternateDigest returns that of the same boot config in its other form, packed or plain.
	alternateDigest func() string
	// A node with cloud-init has image and seed.
	image *installer.Image
	seed  outdir.File
	// All others boot through iPXE. Their files are below the secret ticket, because their systems fetch through any NIC.
	ticket string
	boot   netboot.MachineFiles
	assets map[string]bootAsset
}

// bootAsset is a file, or the contents of a small one.
type bootAsset struct {
	file string
	data []byte
}

func (t *bootTarget) architecture() string { return t.Target.Architecture.V }

func (t *bootTarget) usesIPXE() bool { return t.ticket != "" }

// mac is empty for a pool, and for a node that is not served.
func (t *bootTarget) mac() string {
	if t.Config.Pool {
		return ""
	}
	return strings.ToLower(t.Target.Node.MAC.V)
}

// installerFiles are the boot loaders, kernel and initrds of the installer.
type installerFiles interface {
	BootFile(uefi bool) string
	Revokes(*installer.Image) string
	File(name string, boot func(net.HardwareAddr) (installer.BootOptions, bool)) ([]byte, bool)
}

func usageErrorf(format string, args ...any) error {
	return project.UsageError(fmt.Sprintf(format, args...))
}

var macPrefixPattern = regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){0,5}$`)

// New decides what each machine gets, and reads the state. problems gets what is wrong with the spec for a network boot.
func New(options Options, problems *problem.List) (*Server, error) {
	s := &Server{Options: options, installers: map[string]installerFiles{}, byMAC: map[string]*trackedMachine{},
		connectionsByIP: map[netip.Addr]int{}}
	prefixes := map[string][]string{}
	for _, pool := range s.Pools {
		name, prefix, _ := strings.Cut(pool, "=")
		prefix = strings.ToLower(strings.ReplaceAll(prefix, "-", ":"))
		if !slices.ContainsFunc(s.Result.Machines, func(m plan.Machine) bool { return m.Config.Pool && m.Config.Name == name }) {
			return nil, usageErrorf("-pool: the spec has no pool %q", name)
		}
		if !macPrefixPattern.MatchString(prefix) {
			return nil, usageErrorf("-pool: use %s=PREFIX with the first bytes of the MAC addresses, such as %[1]s=52:54:01", name)
		}
		prefixes[name] = append(prefixes[name], prefix)
		s.KeepServing = true // its machines need the server at every start
	}
	for _, m := range s.Result.Machines {
		t := &bootTarget{Machine: m}
		if m.Config.Pool {
			t.macPrefixes = prefixes[m.Config.Name]
		} else {
			s.addMachine(&trackedMachine{bootTarget: t, name: m.Config.Name, mac: t.mac()})
		}
		if m.Config.Pool && t.macPrefixes == nil {
			s.noticef("pool %s is not served: name the first bytes of its machines' MAC addresses with -pool %[1]s=PREFIX", m.Config.Name)
		} else if m.Config.Pool || t.mac() != "" {
			s.targets = append(s.targets, t)
			if err := s.prepareBootConfig(t, problems); err != nil {
				return nil, fmt.Errorf("the network boot of %s: %w", m.Config.Name, err)
			}
		}
	}
	return s, s.loadRecords()
}

// prepareBootConfig finds a target's boot config.
func (s *Server) prepareBootConfig(t *bootTarget, problems *problem.List) (err error) {
	t.alternateDigest = sync.OnceValue(func() string { return s.computeAlternateDigest(t.Machine) })
	if !t.Config.Pool && t.Profile.Format.V == render.CloudInit {
		t.seed, err = s.Result.ServedSeedISO(t.Machine)
		t.digest = fileDigest(t.seed)
		return err
	}
	t.digest = fileDigest(s.Result.MachineFile(t.Machine, render.IgnitionConfig))
	t.ticket = s.Bundle.NetbootURLToken(s.Result.Cluster.Metadata.Name.V, t.Folder(), t.mac())
	t.boot, err = generate.RenderNetbootFiles(t.Machine, s.Link.url("/"+t.ticket), problems)
	return err
}

// computeAlternateDigest returns "" if the node has no other form, because no disk can have that then.
func (s *Server) computeAlternateDigest(m plan.Machine) string {
	if m.Profile.Format.V == render.CloudInit && m.Config.Network == nil { // as in ServedSeed
		m.Config = m.WithDHCPByMAC()
	}
	other, err := s.Result.EncodeWithOppositePacking(m)
	if err != nil {
		return ""
	}
	return fileDigest(other)
}

// matchesConfigDigest reports whether a digest is that of the target's boot config, in either form. Only a node with a mac has one.
func (t *bootTarget) matchesConfigDigest(digest string) bool {
	return digest == t.digest || (t.alternateDigest != nil && !t.Config.Pool && digest == t.alternateDigest())
}

func fileDigest(f outdir.File) string {
	sum := sha256.New()
	for _, piece := range f.Pieces {
		sum.Write(piece)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// Fetch gets and checks all that machines will ask for, and finds out how far the cluster is.
func (s *Server) Fetch(ctx context.Context, archive *debian.Archive) error {
	images, assets := map[string]*installer.Image{}, map[string]bootAsset{}
	kinds := map[string]bool{}
	for _, t := range s.targets {
		if !t.usesIPXE() {
			kinds[t.profileAndArch()] = true
		}
	}
	if s.Image != "" && len(kinds) != 1 {
		return usageErrorf("-image is for nodes with a mac that all have one architecture and one profile with cloud-init; " +
			`otherwise set the files in their profiles (docs/profile.md, "image"), and pass their directory with -from`)
	}
	for _, t := range s.targets {
		var err error
		if t.usesIPXE() {
			err = s.fetchAssets(ctx, archive, t, assets)
		} else {
			err = s.fetchImage(ctx, archive, t, images)
		}
		if archive.Cache.OfflineDir != "" && errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf("%w\nFor this spec, -from needs:\n  %s", err, strings.Join(s.describeDownloads(), "\n  "))
		}
		if err != nil {
			return fmt.Errorf("%s (%s): %w", t.Config.Name, t.profileAndArch(), err)
		}
	}
	return s.initFromCluster(ctx)
}

func (t *bootTarget) profileAndArch() string { return t.Target.Profile.V + " for " + t.architecture() }

func (s *Server) fetchImage(ctx context.Context, archive *debian.Archive, t *bootTarget, known map[string]*installer.Image) error {
	t.image = known[t.profileAndArch()]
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
	known[t.profileAndArch()] = t.image
	if s.installers[t.architecture()] != nil {
		return nil
	}
	s.installers[t.architecture()], err = installer.Fetch(ctx, archive, t.architecture())
	return err
}

// fetchAssets gets iPXE, and the files that a profile names for its own network boot.
func (s *Server) fetchAssets(ctx context.Context, archive *debian.Archive, t *bootTarget, known map[string]bootAsset) (err error) {
	sources, _ := t.Profile.PXE.Downloads.Get(t.architecture())
	t.assets = map[string]bootAsset{}
	for _, name := range t.boot.Assets {
		source, named := sources.Get(name)
		a, fetched := known[source.URL.V]
		switch {
		case !named:
			a = bootAsset{file: filepath.Join(s.OutDir, layout.PXEDir, "assets", name)}
			if _, err = os.Stat(a.file); errors.Is(err, os.ErrNotExist) {
				err = fmt.Errorf("the profile has no URL for %s under pxe.downloads, so put it at %s: %s", name, a.file, t.boot.Source)
			}
		case fetched:
		case strings.HasSuffix(name, ".sig"): // the machine checks it
			a.data, err = archive.Cache.FetchIndex(ctx, source.URL.V)
		default:
			a.file, _, err = osimage.FetchProfileFile(ctx, archive.Cache, source)
		}
		if err != nil {
			return err
		}
		t.assets[name] = a
		known[source.URL.V] = a
	}
	if s.ipxe == nil {
		s.ipxe, err = archive.ExtractFiles(ctx, t.architecture(), "ipxe",
			ipxeBIOSPath+"|"+ipxeUEFIPaths["amd64"]+"|"+ipxeUEFIPaths["arm64"])
	}
	return err
}

// The builds of iPXE in Debian's package. Those for amd64 use the firmware's driver, because iPXE's own hang on some machines.
const ipxeBIOSPath = "usr/lib/ipxe/undionly.kpxe"

var ipxeUEFIPaths = map[string]string{"amd64": "usr/lib/ipxe/snponly.efi", "arm64": "usr/lib/ipxe/ipxe-arm64.efi"}
