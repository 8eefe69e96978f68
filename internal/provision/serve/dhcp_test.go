//go:build linux

package serve

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
)

func discover(ip string, architecture iana.Arch, more ...dhcpv4.Modifier) []byte {
	mac, _ := net.ParseMAC(macOf(ip))
	class := "PXEClient"
	if architecture >= 15 {
		class = "HTTPClient"
	}
	packet, err := dhcpv4.NewDiscovery(mac, append([]dhcpv4.Modifier{dhcpv4.WithOption(dhcpv4.OptClientArch(architecture)),
		dhcpv4.WithOption(dhcpv4.OptClassIdentifier(fmt.Sprintf("%s:Arch:%05d:UNDI:003016", class, uint16(architecture))))}, more...)...)
	if err != nil {
		panic(err)
	}
	return packet.ToBytes()
}

func option(code uint8, value string) dhcpv4.Modifier {
	return dhcpv4.WithGeneric(dhcpv4.GenericOptionCode(code), []byte(value))
}

func TestDHCP(t *testing.T) {
	const arm = `    - {name: w1, role: worker, address: 192.168.31.131, mac: "52:54:00:00:00:03", architecture: arm64}` + "\n"
	s := siteOf(t, head+arm)
	s.put("debian-13-generic-arm64.qcow2", string(smallImage()))
	sums := string(readFile(t, s.from+"/SHA512SUMS"))
	s.put("SHA512SUMS", sums+strings.Replace(sums, "amd64", "arm64", 1))
	must(t, s.start())
	f := newSite(t, flatcar, withPool)
	request, guid := dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest), "\x000123456789abcdef"
	const bios = ` 43="\x06\x01\b\xff"`
	for _, c := range []struct {
		name   string
		site   *site
		packet []byte
		direct bool
		want   string
	}{
		{"BIOS", s, discover(cp, 0), false, "OFFER PXEClient pxelinux.0" + bios},
		{"no architecture", s, discover(cp, 0, dhcpv4.WithoutOption(dhcpv4.OptionClientSystemArchitectureType)), false,
			"OFFER PXEClient pxelinux.0" + bios},
		{"UEFI", s, discover(cp, 7, option(97, guid)), false, fmt.Sprintf("OFFER PXEClient shim.efi 97=%q", guid)},
		{"UEFI as 9", s, discover(cp, 9), false, "OFFER PXEClient shim.efi"},
		{"arm64", s, discover(w1, 11), false, "OFFER PXEClient shim.efi"},
		{"HTTP", s, discover(cp, 16), false, "OFFER HTTPClient http://127.0.0.1:7480/shim.efi"},
		{"port 4011", s, discover(cp, 7, request), true, "ACK PXEClient shim.efi"},
		{"a request for the router", s, discover(cp, 7, request), false, ""},
		{"a discover at port 4011", s, discover(cp, 7), true, ""},
		{"a running system", s, discover(cp, 0, option(60, "udhcp 1.37")), false, ""},
		{"a reply", s, discover(cp, 0, func(d *dhcpv4.DHCPv4) { d.OpCode = dhcpv4.OpcodeBootReply }), false, ""},
		{"from another network", s, discover(cp, 0, dhcpv4.WithGatewayIP(net.IPv4(10, 0, 0, 1))), false, ""},
		{"unknown", s, discover(unknown, 7), false, ""},
		{"another architecture", s, discover(w1, 7), false, ""},
		{"32-bit UEFI", s, discover(cp, 6), false, ""},
		{"Flatcar", f, discover(cp, 7), false, "OFFER PXEClient " + ipxeUEFIPaths["amd64"]},
		{"a pool", f, discover(member, 0), false, "OFFER PXEClient " + ipxeBIOSPath + bios},
		{"not of the pool", f, discover(unknown, 0), false, ""},
		{"iPXE", f, discover(cp, 7, option(175, "\x13\x01\x01\x24\x01\x01")), false, "OFFER PXEClient muster.ipxe"},
		{"iPXE without HTTP", f, discover(cp, 0, option(175, "\x18\x01\x01")), false, "OFFER PXEClient " + ipxeBIOSPath + bios},
	} {
		got := ""
		if packet := c.site.answerDHCP(c.packet, c.direct); packet != nil {
			a, err := dhcpv4.FromBytes(packet)
			must(t, err)
			if !a.YourIPAddr.IsUnspecified() || a.ServerIPAddr.String() != "127.0.0.1" || !a.ServerIdentifier().Equal(a.ServerIPAddr) {
				t.Errorf("%s: %s", c.name, a.Summary())
			}
			got = fmt.Sprint(a.MessageType(), " ", a.ClassIdentifier(), " ", a.BootFileName)
			for _, code := range []uint8{43, 97} {
				if value := a.Options[code]; value != nil {
					got += fmt.Sprintf(" %d=%q", code, value)
				}
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	has(t, s.rowOf("w1"), "it has amd64, UEFI, and the spec says arm64")
	has(t, s.rowOf("cp"), "switch its firmware to 64-bit UEFI")
}

// The line of an unknown machine makes a spec in which it is known.
func TestUnknownMachines(t *testing.T) {
	s := newSite(t, head)
	s.answerDHCP(discover(unknown, 7), false)
	s.answerDHCP(discover(unknown, 7), false)
	s.answerDHCP(discover(member, 11), false)
	listed := s.buildStatus(false).Strangers
	if len(listed) != 2 {
		t.Fatal(listed)
	}
	has(t, listed[1].Line, "architecture: arm64")
	pasted := newSite(t, head+"    "+strings.Replace(listed[0].Line, "FREE-IP-ADDRESS", "192.168.31.9", 1)+"\n")
	if pasted.answerDHCP(discover(unknown, 7), false) == nil {
		t.Errorf("%s does not make the machine known", listed[0].Line)
	}
	for i := range 250 {
		s.answerDHCP(discover(fmt.Sprint("127.0.5.", i), 0), false)
	}
	if listed = s.buildStatus(false).Strangers; len(listed) != maxUnknownMachines ||
		listed[maxUnknownMachines-1].MAC != macOf("127.0.5.249") {
		t.Errorf("%d machines are listed, the last is %v", len(listed), listed[len(listed)-1])
	}
}

func FuzzDHCP(f *testing.F) {
	s := newSite(f, flatcar, withPool)
	f.Add(discover(cp, 7, option(175, "\x13\x01\x01\x24\x01\x01")), false)
	f.Add(discover(member, 16, option(97, "x"), dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest)), true)
	f.Add(discover(unknown, 0)[:241], false)
	f.Add(discover(unknown, 0, dhcpv4.WithHwAddr(net.HardwareAddr{1})), false)
	f.Fuzz(func(t *testing.T, packet []byte, direct bool) {
		answer := s.answerDHCP(packet, direct)
		for _, x := range s.unknownMachines {
			s.suggestNodeEntry(x)
		}
		if answer == nil {
			return
		}
		a, err := dhcpv4.FromBytes(answer)
		must(t, err)
		if mac := a.ClientHWAddr.String(); (mac != macOf(cp) && !strings.HasPrefix(mac, "52:54:00:00:01:")) ||
			!a.YourIPAddr.IsUnspecified() {
			t.Fatal(a.Summary())
		}
	})
}
