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

// Options configure a Server.
type Options struct {
	Result *generate.Result
	Bundle *secrets.Bundle
	// OutDir is the output directory. StateDir holds the install records, which persist across runs.
	OutDir, StateDir string
	Link             Link
	Cluster          ClusterClient
	// Restore is the unfinished restore for which Result was rendered, or zero. ReadRestoreMarker reads the current
	// marker from OutDir.
	Restore           backup.RestoreMarker
	ReadRestoreMarker func() (backup.RestoreMarker, error)
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// Reinstall lists the nodes whose disks may be erased.
	Reinstall []string
	// Backup, if not nil, fetches a backup of the cluster before any disk is erased. NoBackup is the user's consent to
	// erase all control planes without one.
	Backup   func(context.Context) error
	NoBackup bool
	// Pools has entries of the form NAME=PREFIX. A machine whose MAC address starts with PREFIX boots as a member of
	// pool NAME.
	Pools []string
	// Image is the path of an OS image to install instead of the official one, or empty.
	Image       string
	KeepServing bool
	Now         func() time.Time
}

// bootTarget is a node or a pool, with the files that its machines need for a network boot.
type bootTarget struct {
	plan.Machine
	// macPrefixes are the MAC address prefixes of a pool's machines.
	macPrefixes []string
	// digest is the SHA-256 of a node's boot config.
	digest string
	// alternateDigest returns the digest of the same boot config in its other encoding: packed if it is plain, and
	// vice versa.
	alternateDigest func() string
	// image and seed are set for a node that uses cloud-init.
	image *installer.Image
	seed  outdir.File
	// All other targets boot through iPXE. ticket is a secret URL prefix that authorizes their downloads, because
	// their OS may use any NIC and so cannot be identified by MAC address.
	ticket string
	boot   netboot.MachineFiles
	assets map[string]bootAsset
}

// bootAsset is a file for an iPXE boot. It holds either the file's path or, for a small file, its contents.
type bootAsset struct {
	file string
	data []byte
}

func (t *bootTarget) architecture() string { return t.Target.Architecture.V }

func (t *bootTarget) usesIPXE() bool { return t.ticket != "" }

// mac returns the node's MAC address in lower case. It is empty for a pool, and for a node that is not served.
func (t *bootTarget) mac() string {
	if t.Config.Pool {
		return ""
	}
	return strings.ToLower(t.Target.Node.MAC.V)
}

// installerFiles provides the installer's boot loaders, kernel and initrds.
type installerFiles interface {
	BootFile(uefi bool) string
	Revokes(*installer.Image) string
	File(name string, boot func(net.HardwareAddr) (installer.BootOptions, bool)) ([]byte, bool)
}

func usageErrorf(format string, args ...any) error {
	return project.UsageError(fmt.Sprintf(format, args...))
}

var macPrefixPattern = regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){0,5}$`)

// New creates a Server: it prepares each target's boot config, and loads the install records. Spec errors that prevent
// a network boot are added to problems.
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
		s.KeepServing = true // a pool's machines need the server at every boot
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

// prepareBootConfig renders the boot config that a target is served, and computes its digest.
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

// computeAlternateDigest returns the digest of a machine's boot config in its other encoding (packed or plain). It
// returns "" if that encoding cannot be rendered, because then no disk can contain it.
func (s *Server) computeAlternateDigest(m plan.Machine) string {
	if m.Profile.Format.V == render.CloudInit && m.Config.Network == nil { // the same rule as in ServedSeedISO
		m.Config = m.WithDHCPByMAC()
	}
	other, err := s.Result.EncodeWithOppositePacking(m)
	if err != nil {
		return ""
	}
	return fileDigest(other)
}

// matchesConfigDigest reports whether a digest matches the target's boot config, packed or plain. Only nodes with a
// mac in the spec have a digest.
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

// Fetch downloads and verifies all files that machines will request, and then reads the state of the cluster.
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
			`otherwise set the files in their profiles (docs/reference/generated/profile.md, "image"), and pass their directory with -from`)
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

// fetchAssets downloads iPXE, and the files that a profile lists for the native network boot of its OS.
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
		case strings.HasSuffix(name, ".sig"): // a signature, which the machine verifies itself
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
		s.ipxe, err = fetchIPXE(ctx, archive, t.architecture())
	}
	return err
}

// Paths of the iPXE builds in Debian's package. The amd64 builds use the firmware's NIC driver, because iPXE's native
// drivers hang on some machines.
const ipxeBIOSPath = "usr/lib/ipxe/undionly.kpxe"

var ipxeUEFIPaths = map[string]string{"amd64": "usr/lib/ipxe/snponly.efi", "arm64": "usr/lib/ipxe/ipxe-arm64.efi"}
