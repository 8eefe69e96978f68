//go:build consumers

package sitemirror

import (
	"context"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/inspect/online"
	"muster/test/support/publishertest"
)

// withoutPackages is a store that only notes packages, except socat, so that the test downloads little.
type withoutPackages struct {
	*store
	sizes *sync.Map
}

func (w withoutPackages) Require(ctx context.Context, item online.Item) error {
	if item.Kind == online.KindPackage {
		w.sizes.Store(item.Key, item.Size)
		if !strings.HasPrefix(item.Name, "socat_") {
			return nil
		}
	}
	return w.store.Require(ctx, item)
}

// useRealDebian lets the filler reach this machine's Debian mirror, next to the imitated servers.
func (s *site) useRealDebian() {
	out, err := exec.Command("../../../test/tools/debian-mirror.sh").Output()
	must(s.t, err)
	address := strings.TrimSpace(string(out))
	if file, isList := strings.CutPrefix(address, "mirror+file:"); isList {
		list, err := os.ReadFile(file)
		must(s.t, err)
		address = strings.Fields(string(list))[0]
	}
	archive, err := url.Parse(strings.TrimRight(address, "/"))
	must(s.t, err)
	s.filler.Upstreams["debian"] = archive.String()
	roots, err := x509.SystemCertPool()
	must(s.t, err)
	roots.AppendCertsFromPEM(s.CA)
	s.filler.Checker.Network = online.Network{Roots: roots, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(address); host == archive.Hostname() {
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		return s.Dial(ctx, network, address)
	}}
}

// fillIndexes writes a lock with the indexes, and returns the sizes of the closure's packages by their keys.
func (s *site) fillIndexes(onImage []string) *sync.Map {
	image, _ := s.result.Machines[0].Profile.Image.Sources.Get("amd64")
	list := strings.TrimPrefix(image.Packages.V, "https://")
	s.Put(list, []byte(strings.Join(onImage, " 1\n")+" 1\n"))
	lock := s.lock()
	delete(lock.Files, list)
	lock.Address = s.result.Cluster.Spec.Mirror.HostPort()
	lock.Upstreams = s.filler.Upstreams
	w := withoutPackages{s.filler.newStore(lock), &sync.Map{}}
	inventory := online.Inventory{Store: w, Fill: fillServices{upstreamChooser: s.filler.newUpstreamChooser(w.store)}}
	report := s.filler.Checker.TakeInventory(context.Background(), s.result, inventory)
	if len(report.Missing) > 0 {
		s.t.Fatal(UnavailableError(report.Missing))
	}
	lock.Updated = time.Now()
	must(s.t, lock.Write(s.filler.Dir))
	return w.sizes
}

// newApt returns a function that runs one of apt's binaries with the machine's sources, and the status file "status".
func (s *site) newApt() func(binary string, args ...string) string {
	for _, dir := range []string{"sources", "lists/partial", "cache/archives/partial", "empty"} {
		must(s.t, os.MkdirAll(filepath.Join(s.folder, dir), 0o755))
	}
	for _, f := range s.result.Machines[0].Config.Files {
		if name, isSource := strings.CutPrefix(f.Path, "/etc/apt/sources.list.d/"); isSource {
			s.write("sources/"+name, strings.ReplaceAll(string(f.Contents), "/etc/apt/keyrings", s.folder))
		}
	}
	s.write("muster-kubernetes-0.asc", string(s.Kubernetes.Copy(publishertest.Created, time.Time{})))
	s.write("status", "")
	s.write("apt.conf", strings.ReplaceAll(`Dir::Etc { SourceList "/dev/null"; SourceParts "@/sources"; Parts "@/empty"; Main "/dev/null";
  Preferences "/dev/null"; PreferencesParts "@/empty"; TrustedParts "@/empty"; Trusted "/usr/share/keyrings/debian-archive-keyring.gpg"; };
Dir::State "@"; Dir::State::Lists "@/lists"; Dir::State::Status "@/status"; Dir::Cache "@/cache";
APT::Architecture "amd64"; APT::Architectures "amd64"; APT::Sandbox::User "root"; APT::Update::Error-Mode "any";
Acquire::https::CaInfo "@/mirror.crt"; Acquire::https::Proxy "DIRECT"; Acquire::Check-Valid-Until "false"; Debug::NoLocking "true";
`, "@", s.folder))
	return func(binary string, args ...string) string {
		s.t.Helper()
		apt := exec.Command(binary, args...)
		apt.Dir = s.folder
		apt.Env = append(os.Environ(), "APT_CONFIG="+filepath.Join(s.folder, "apt.conf"), "LC_ALL=C")
		out, err := apt.CombinedOutput()
		if err != nil {
			s.t.Fatalf("%s %s: %v\n%s\n%s", binary, args[0], err, out, s.logged())
		}
		return string(out)
	}
}

// cloudImage are the top-level packages of Debian's generic cloud image.
var cloudImage = strings.Fields(`apt bash base-files coreutils dash diffutils e2fsprogs findutils grep gzip hostname init login
	ncurses-bin sed util-linux apparmor ca-certificates cloud-init cloud-guest-utils cloud-initramfs-growroot curl dbus grub-cloud-amd64
	iproute2 iputils-ping less linux-image-amd64 locales man-db nano netplan.io openssh-server qemu-utils sudo systemd-resolved
	systemd-timesyncd tcpdump udev unattended-upgrades vim`)

// The image is the oldest that can exist: each of its packages has an update.
func TestAptPlansLieWithinTheLock(t *testing.T) {
	for _, profile := range []string{"debian12-containerd", debian13} {
		t.Run(profile, func(t *testing.T) {
			s := newSite(t)
			s.address = fmt.Sprintf("127.%d.%d.5", 1+rand.N(250), rand.N(250))
			s.useRealDebian()
			s.plan(profile, "v1.35.11", "  packages: {extra: [nfs-common, open-iscsi, chrony]}")
			s.fillIndexes([]string{"apt"})
			s.serve()
			apt := s.newApt()
			apt("apt-get", "update")
			apt("apt-get", "download", "socat")
			if strings.Contains(s.logged(), "requested") {
				t.Errorf("a false alarm: %s", s.logged())
			}
			var onImage []string
			installation := apt("apt-get", append([]string{"install", "--simulate", "--no-install-recommends"}, cloudImage...)...)
			for _, found := range regexp.MustCompile(`(?m)^Inst (\S+)`).FindAllStringSubmatch(installation, -1) {
				onImage = append(onImage, found[1])
			}
			status := apt("apt-cache", append([]string{"show", "--no-all-versions"}, onImage...)...)
			status = regexp.MustCompile(`(?m)^Version: .*`).ReplaceAllString(status, "${0}~old\nStatus: install ok installed")
			s.write("status", regexp.MustCompile(`\(([<>=]+ [^)]+)\)`).ReplaceAllString(status, "(${1}~old)"))

			closure := s.fillIndexes(onImage)
			settings := s.result.Machines[0].Variables()
			install := slices.Concat([]string{"install"}, settings["PACKAGES_BASE"], settings["PACKAGES_RUNTIME"],
				settings["PACKAGES_KUBERNETES"], settings["PACKAGES_EXTRA"])
			for _, plan := range [][]string{install, append(slices.Clip(install), "--no-install-recommends"),
				{"upgrade", "--with-new-pkgs", "--no-install-recommends"}, {"dist-upgrade"}} {
				uris := regexp.MustCompile(`(?m)^'https://[^/]+/(\S+)'`).FindAllStringSubmatch(
					apt("apt-get", append(slices.Clip(plan), "--print-uris", "--yes")...), -1)
				if len(uris) < 20 {
					t.Errorf("%s downloads only %d packages", plan[0], len(uris))
				}
				for _, uri := range uris {
					key, _ := url.PathUnescape(uri[1])
					if _, has := closure.Load(filepath.Clean(key)); !has {
						t.Errorf("%s needs %s", plan[0], key)
					}
				}
				t.Logf("%s downloads %d packages", plan[0], len(uris))
			}
			var total Count
			for _, size := range closure.Range {
				total.Items++
				total.Bytes += size.(int64)
			}
			t.Logf("the image has %d packages, and the mirror %d with %d MB", len(onImage), total.Items, total.Bytes/1e6)
		})
	}
}
