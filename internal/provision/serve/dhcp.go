package serve

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
)

// firmware describes a machine's boot firmware: its architecture, BIOS or UEFI, and whether it boots over HTTP.
type firmware struct {
	architecture string
	uefi, http   bool
}

// firmwareByClientArch maps the values of DHCP option 93 to firmware. RFC 4578 swapped 7 and 9, so machines send
// either value.
var firmwareByClientArch = map[iana.Arch]firmware{
	0: {"amd64", false, false}, 7: {"amd64", true, false}, 9: {"amd64", true, false}, 11: {"arm64", true, false},
	16: {"amd64", true, true}, 19: {"arm64", true, true},
}

func (f firmware) String() string {
	switch {
	case f.architecture == "":
		return "firmware that is neither amd64 nor arm64"
	case f.uefi:
		return f.architecture + ", UEFI"
	}
	return f.architecture + ", BIOS"
}

// unknownMachine is a machine that has tried to boot from the network, but is not in the spec.
type unknownMachine struct {
	mac      string
	firmware firmware
	lastSeen time.Time
}

const maxUnknownMachines = 100

// serveDHCP answers ProxyDHCP requests on port 67. If direct is true, it serves port 4011 instead, where firmware
// sends a second request after it has obtained an IP address.
func (s *Server) serveDHCP(port net.PacketConn, direct bool) error {
	packet := make([]byte, 4096)
	for {
		n, to, err := port.ReadFrom(packet)
		if err != nil {
			return err
		}
		if !direct {
			to = &net.UDPAddr{IP: net.IPv4bcast, Port: dhcpv4.ClientPort}
		}
		answer := s.answerDHCP(packet[:n], direct)
		if answer != nil {
			_, _ = port.WriteTo(answer, to) // the machine retries if the link is briefly down
		}
	}
}

// answerDHCP builds a ProxyDHCP reply, which names a boot file but never assigns an IP address. It returns nil for
// packets that the server ignores.
func (s *Server) answerDHCP(packet []byte, direct bool) []byte {
	request, err := dhcpv4.FromBytes(packet)
	if err != nil || request.OpCode != dhcpv4.OpcodeBootRequest || len(request.ClientHWAddr) != 6 ||
		!request.GatewayIPAddr.IsUnspecified() { // the request was relayed from another network
		return nil
	}
	asks, answers := dhcpv4.MessageTypeDiscover, dhcpv4.MessageTypeOffer
	if direct {
		asks, answers = dhcpv4.MessageTypeRequest, dhcpv4.MessageTypeAck
	}
	class, _, _ := strings.Cut(request.ClassIdentifier(), ":")
	if request.MessageType() != asks || (class != "PXEClient" && class != "HTTPClient") {
		return nil
	}
	f := firmwareByClientArch[append(request.ClientArch(), 0)[0]]
	file := s.selectBootFile(request.ClientHWAddr.String(), f, isCapableIPXE(request))
	if file == "" {
		return nil
	}
	if f.http {
		file = s.Link.url("/" + file)
	}
	own := net.IP(s.Link.Address.Addr().AsSlice())
	answer, err := dhcpv4.NewReplyFromRequest(request, dhcpv4.WithMessageType(answers), dhcpv4.WithServerIP(own),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(own)), dhcpv4.WithOption(dhcpv4.OptClassIdentifier(class)),
		dhcpv4.WithOptionCopied(request, dhcpv4.OptionClientMachineIdentifier))
	if err != nil {
		return nil
	}
	answer.BootFileName = file // also set in the offer, because GRUB reads it from there
	if !f.uefi {               // BIOS only: some UEFI firmware ignores an offer with this option
		const discoveryControl, bootThisFile, end = 6, 8, 255
		answer.UpdateOption(dhcpv4.OptGeneric(dhcpv4.OptionVendorSpecificInformation, []byte{discoveryControl, 1, bootThisFile, end}))
	}
	return answer.ToBytes()
}

// shouldIgnoreBootRequest reports whether a machine gets no DHCP reply, so that its firmware falls back to its disk as
// it would without gen. Debian's shim could revoke the boot loader of a working node, and some BIOSes hang when
// PXELINUX returns to them. Therefore gen's boot loaders only start an OS that this run has written and checked. The
// caller holds the lock.
func (s *Server) shouldIgnoreBootRequest(m *trackedMachine, f firmware) bool {
	if m.needsInstall() {
		return !m.sentToDiskAt.IsZero() && s.Now().Sub(m.sentToDiskAt) < ignoreAfterRefusalPeriod
	}
	if m.installedThisRun && !m.Joined && (f.uefi || m.usesIPXE()) {
		return false
	}
	m.detail = "it asked for a network boot, and was left to start its disk; " + s.reinstallAdvice(m)
	return true
}

// isCapableIPXE reports whether the request comes from an iPXE that can fetch a kernel over HTTP and boot it. The iPXE
// built into some NICs cannot.
func isCapableIPXE(request *dhcpv4.DHCPv4) bool {
	const hasHTTP, hasBzImage, hasEFI = 19, 24, 36
	features := dhcpv4.Options{}
	_ = features.FromBytes(request.Options.Get(dhcpv4.OptionEtherboot)) // use the features that could be parsed
	return features[hasHTTP] != nil && (features[hasBzImage] != nil || features[hasEFI] != nil)
}

// selectBootFile returns the first file that a machine should boot, or "" if the machine gets no reply.
func (s *Server) selectBootFile(mac string, f firmware, ipxe bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.findMachineByMAC(mac)
	if m == nil {
		i := slices.IndexFunc(s.unknownMachines, func(known unknownMachine) bool { return known.mac == mac })
		if i >= 0 {
			s.unknownMachines[i].lastSeen = s.Now()
		} else {
			s.unknownMachines = append(s.unknownMachines[max(0, len(s.unknownMachines)+1-maxUnknownMachines):],
				unknownMachine{mac, f, s.Now()})
		}
		return ""
	}
	if f.architecture != m.architecture() {
		m.setBlocker(fmt.Sprintf("it has %s, and the spec says %s", f, m.architecture()), "give it that architecture in the spec")
		if f.architecture == "" {
			m.advice = "switch its firmware to 64-bit UEFI or to BIOS"
		}
		return ""
	}
	if m.hardware == "" {
		m.hardware = f.String()
	}
	if s.shouldIgnoreBootRequest(m, f) {
		return ""
	}
	m.advanceToPhase(phaseBootOffered, s.Now())
	switch {
	case !m.usesIPXE():
		return s.installers[f.architecture].BootFile(f.uefi)
	case ipxe:
		return ipxeScriptName
	case f.uefi:
		return ipxeUEFIPaths[f.architecture]
	}
	return ipxeBIOSPath
}
