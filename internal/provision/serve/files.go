package serve

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/pin/tftp/v3"

	"muster/internal/base/panics"
	"muster/internal/provision/serve/installer"
)

const (
	// ipxeScript is the name at which each machine finds its own script.
	ipxeScript = "muster.ipxe"
	// ipxeToDisk starts the first disk under BIOS, and under UEFI any disk that has a boot loader.
	ipxeToDisk = "#!ipxe\necho muster: this machine is installed, and starts from its disk\n" +
		"iseq ${platform} efi && set drive 0 || set drive 0x80\nsanboot --no-describe --drive ${drive} || exit 1\n"
	// calls is the folder of the installer's requests.
	calls = "/installer"
)

// machineAt returns the machine that has an IP address on the link, or nil.
func (s *Server) machineAt(peer netip.Addr) *machine {
	mac := s.Link.Neighbour(peer)
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.find(mac)
	if m != nil {
		m.address = peer
	}
	return m
}

// bootData returns a boot loader, its config, or the installer's kernel or initrd. A machine gets only its own config.
func (s *Server) bootData(m *machine, name string) (data []byte, found bool) {
	s.mu.Lock()
	due := m.due()
	s.mu.Unlock()
	reached := loaded
	name = cleaned(name)
	switch {
	case !m.usesIPXE():
		if path.Base(name) == "linux" {
			reached = starting
		}
		data, found = s.loaders[m.architecture()].File(name, func(mac net.HardwareAddr) (installer.Boot, bool) {
			reached = configured
			seed := installer.SeedID(s.Bundle.OriginFingerprint(), m.name)
			return installer.Boot{URL: s.Link.url(calls), Disk: !due, SeedID: seed}, mac.String() == m.mac
		})
	case name != ipxeScript:
		data, found = s.ipxe[name]
	case due:
		data, found = m.boot.Script, true
		reached = configured
	default:
		data, found = []byte(ipxeToDisk), true
		reached = configured
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if found {
		m.reach(reached, s.Now())
	}
	if found && !due && reached == configured {
		m.detail = "it booted from the network and was sent to its disk; " + s.reinstallAdvice(m)
	}
	return data, found
}

// cleaned returns a name without slashes at its beginning. shim asks for //grubx64.efi.
func cleaned(name string) string { return path.Clean("/" + name)[1:] }

func (s *Server) tftpServer() *tftp.Server {
	return tftp.NewServer(func(name string, transfer io.ReaderFrom) error {
		defer panics.Catch()
		from := transfer.(tftp.OutgoingTransfer).RemoteAddr()
		peer := from.AddrPort().Addr().Unmap()
		defer s.count(peer, -1)
		if !s.count(peer, 1) {
			return errors.New("too many transfers at once")
		}
		m := s.machineAt(peer)
		if m == nil {
			return errors.New("no node of the spec has this machine's mac")
		}
		data, found := s.bootData(m, name)
		if !found {
			return os.ErrNotExist
		}
		_, err := transfer.ReadFrom(bytes.NewReader(data)) // firmware breaks its first request off when it knows the size
		return err
	}, nil)
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	name, peer := cleaned(r.URL.Path), addressOf(r.RemoteAddr)
	first, rest, _ := strings.Cut(name, "/")
	r.Body = http.MaxBytesReader(w, r.Body, installer.MaxReport)
	m := s.machineAt(peer)
	for _, t := range s.targets {
		if t.usesIPXE() && subtle.ConstantTimeCompare([]byte(first), []byte(t.ticket)) == 1 && s.Link.Address.Contains(peer) {
			s.serveTicket(w, r, t, m, rest)
			return
		}
	}
	switch {
	case m == nil:
		http.Error(w, "no node of the spec has this machine's mac", http.StatusForbidden)
	case name == calls[1:]+"/report" && r.Method == http.MethodPost && !m.usesIPXE():
		s.serveReport(w, r, m)
	case first == calls[1:]:
		s.servePiece(w, r, m, rest)
	default:
		data, found := s.bootData(m, name)
		serveData(w, r, data, found)
	}
}

func serveData(w http.ResponseWriter, r *http.Request, data []byte, found bool) {
	if !found {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if strings.HasSuffix(r.URL.Path, ".efi") {
		w.Header().Set("Content-Type", "application/efi")
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}

// release matches the folder that profiles call VERSION: a system's installer asks for the release that it runs on.
var release = regexp.MustCompile(`/[0-9][0-9.]*/`)

// serveTicket answers a system that iPXE has started. m is the machine that asks, if its NIC is known.
func (s *Server) serveTicket(w http.ResponseWriter, r *http.Request, t *target, m *machine, name string) {
	s.mu.Lock()
	if !t.Config.Pool {
		m = s.byMAC[t.mac()]
	} else if m == nil || m.target != t {
		m = &machine{target: t, record: &record{}}
	}
	below, isAsset := strings.CutPrefix(name, "assets/")
	document, isDocument := t.boot.Documents[name]
	isDocument = isDocument && m.due()
	switch {
	case isAsset && m.phase < starting:
		m.reach(starting, s.Now())
	case isDocument && t.Config.Pool:
		m.reach(running, s.Now())
	case isDocument:
		m.reach(checking, s.Now())
		fetched := *m.record
		fetched.Fetched = m.digest
		isDocument = s.store(m, fetched)
	}
	s.mu.Unlock()
	a, found := t.assets[below]
	if !found {
		a, found = t.assets[release.ReplaceAllString(below, "/VERSION/")]
	}
	switch event, isEvent := strings.CutPrefix(name, "tell/"); {
	case isEvent && r.Method == http.MethodPost && !t.Config.Pool:
		s.serveEvent(w, r, m, event)
	case name == "report" && r.Method == http.MethodPost && !t.Config.Pool:
		s.serveReport(w, r, m)
	case strings.HasPrefix(name, "piece/"):
		s.servePiece(w, r, m, name)
	case isAsset && a.file != "":
		http.ServeFile(w, r, a.file)
	case isAsset:
		serveData(w, r, a.data, found)
	default:
		serveData(w, r, document, isDocument)
	}
}
