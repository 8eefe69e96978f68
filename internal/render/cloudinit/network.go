package cloudinit

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"

	"muster/internal/node"
)

// networkConfig is version 2 of cloud-init's network configuration. It is at the top level, where the NoCloud data
// source expects it: https://docs.cloud-init.io/en/latest/reference/network-config-format-v2.html
type networkConfig struct {
	Version   int               `yaml:"version"`
	Ethernets map[text]ethernet `yaml:"ethernets,omitempty"`
	Bonds     map[text]bond     `yaml:"bonds,omitempty"`
	VLANs     map[text]vlan     `yaml:"vlans,omitempty"`
}

// link has its gateways either as gateway4 and gateway6, which newer releases deprecate, or as the first of its
// routes. Before 23.1 cloud-init's own renderers cannot write a route to ::/0.
type link struct {
	DHCP4         bool         `yaml:"dhcp4,omitempty"`
	Overrides     *overrides   `yaml:"dhcp4-overrides,omitempty"`
	Optional      bool         `yaml:"optional,omitempty"`
	IgnoreCarrier bool         `yaml:"ignore-carrier,omitempty"` // only netplan knows it, from 0.104 on
	AcceptRA      *bool        `yaml:"accept-ra,omitempty"`
	Addresses     []text       `yaml:"addresses,omitempty"`
	Gateway4      text         `yaml:"gateway4,omitempty"`
	Gateway6      text         `yaml:"gateway6,omitempty"`
	Routes        []route      `yaml:"routes,omitempty"`
	Nameservers   *nameservers `yaml:"nameservers,omitempty"`
	MTU           int          `yaml:"mtu,omitempty"`
}

// overrides say what is taken from DHCP. cloud-init's own renderers know only the metric.
type overrides struct {
	RouteMetric int   `yaml:"route-metric,omitempty"`
	UseDNS      *bool `yaml:"use-dns,omitempty"`
}

type ethernet struct {
	Match *match `yaml:"match,omitempty"`
	// SetName gives the interface this name. The ENI and sysconfig renderers write the name into their files whatever
	// the MAC matches. netplan does not need it.
	SetName text `yaml:"set-name,omitempty"`
	link    `yaml:",inline"`
}

type match struct {
	MACAddress text `yaml:"macaddress"`
}

type route struct {
	To     text `yaml:"to"`
	Via    text `yaml:"via"`
	Metric int  `yaml:"metric,omitempty"`
	OnLink bool `yaml:"on-link,omitempty"`
}

type nameservers struct {
	Addresses []text `yaml:"addresses,omitempty"`
	Search    []text `yaml:"search,omitempty"`
}

type bond struct {
	Interfaces []text `yaml:"interfaces"`
	// Parameters are always written, because 19.4 stops with a KeyError without them.
	Parameters bondParameters `yaml:"parameters"`
	link       `yaml:",inline"`
}

type bondParameters struct {
	Mode text `yaml:"mode"`
	// MIIMonitorInterval is in milliseconds. It is a string, as cloud-init's schema demands. Earlier releases of gen
	// wrote a number.
	MIIMonitorInterval any  `yaml:"mii-monitor-interval,omitempty"`
	LACPRate           text `yaml:"lacp-rate,omitempty"`
	TransmitHashPolicy text `yaml:"transmit-hash-policy,omitempty"`
}

type vlan struct {
	ID   int  `yaml:"id"`
	Link text `yaml:"link"`
	link `yaml:",inline"`
}

func networkConfigOf(n node.Network, gatewayAsRoute bool) networkConfig {
	doc := networkConfig{Version: 2, Ethernets: map[text]ethernet{}, Bonds: map[text]bond{}, VLANs: map[text]vlan{}}
	for _, e := range n.Ethernets {
		out := ethernet{link: linkOf(e.Link, gatewayAsRoute)}
		if e.MAC != "" {
			out.Match = &match{MACAddress: text(e.MAC)}
			if !e.NamedLater {
				out.SetName = text(e.Name)
			}
		}
		doc.Ethernets[text(e.Name)] = out
	}
	for _, b := range n.Bonds {
		parameters := bondParameters{Mode: text(b.Mode), LACPRate: text(b.LACPRate), TransmitHashPolicy: text(b.TransmitHash)}
		if b.MIIMonitorMillis != 0 {
			parameters.MIIMonitorInterval = text(strconv.Itoa(b.MIIMonitorMillis))
		}
		doc.Bonds[text(b.Name)] = bond{Interfaces: texts(b.Interfaces), link: linkOf(b.Link, gatewayAsRoute), Parameters: parameters}
	}
	for _, v := range n.VLANs {
		doc.VLANs[text(v.Name)] = vlan{ID: v.ID, Link: text(v.Parent), link: linkOf(v.Link, gatewayAsRoute)}
	}
	return doc
}

func linkOf(l node.Link, gatewayAsRoute bool) link {
	out := link{DHCP4: l.DHCP4, Optional: l.Optional, IgnoreCarrier: l.WithoutCarrier, MTU: l.MTU}
	if l.DHCPMetric != 0 || l.DHCPWithoutDNS {
		out.Overrides = &overrides{RouteMetric: l.DHCPMetric}
	}
	if l.DHCPWithoutDNS {
		out.Overrides.UseDNS = new(false)
	}
	for _, a := range l.Addresses {
		out.Addresses = append(out.Addresses, text(a.String()))
	}
	gateway := func(address netip.Addr, key *text, everything text) {
		switch {
		case !address.IsValid():
		case gatewayAsRoute:
			out.Routes = append(out.Routes, route{To: everything, Via: text(address.String())})
		default:
			*key = text(address.String())
		}
	}
	gateway(l.Gateway, &out.Gateway4, "0.0.0.0/0")
	gateway(l.Gateway6, &out.Gateway6, "::/0")
	if !l.AcceptsRA() {
		out.AcceptRA = new(false)
	}
	for _, r := range l.Routes {
		out.Routes = append(out.Routes, route{To: text(r.To.String()), Via: text(r.Via.String()), Metric: r.Metric, OnLink: r.OnLink})
	}
	if len(l.Nameservers) > 0 || len(l.Search) > 0 {
		out.Nameservers = &nameservers{Search: texts(l.Search)}
		for _, a := range l.Nameservers {
			out.Nameservers.Addresses = append(out.Nameservers.Addresses, text(a.String()))
		}
	}
	return out
}

// network is the inverse of networkConfigOf. The interfaces come in the order of the map, so a comparison has to sort
// them.
func (doc networkConfig) network() (*node.Network, error) {
	if doc.Version != 2 {
		return nil, fmt.Errorf("network-config has version %d, not 2", doc.Version)
	}
	n := &node.Network{}
	for name, e := range doc.Ethernets {
		l, err := e.read(name)
		if err != nil {
			return nil, err
		}
		out := node.Ethernet{Link: l}
		if e.Match != nil {
			out.MAC, out.NamedLater = string(e.Match.MACAddress), e.SetName == ""
			if e.SetName != name && !out.NamedLater {
				return nil, fmt.Errorf("interface %s is renamed to %s", name, e.SetName)
			}
		}
		n.Ethernets = append(n.Ethernets, out)
	}
	for name, b := range doc.Bonds {
		l, err := b.read(name)
		if err != nil {
			return nil, err
		}
		interval := 0
		if written := b.Parameters.MIIMonitorInterval; written != nil {
			if interval, err = strconv.Atoi(fmt.Sprint(written)); err != nil {
				return nil, fmt.Errorf("interface %s: mii-monitor-interval: %w", name, err)
			}
		}
		n.Bonds = append(n.Bonds, node.Bond{Link: l, Interfaces: textStrings(b.Interfaces), Mode: string(b.Parameters.Mode),
			MIIMonitorMillis: interval, LACPRate: string(b.Parameters.LACPRate),
			TransmitHash: string(b.Parameters.TransmitHashPolicy)})
	}
	for name, v := range doc.VLANs {
		l, err := v.read(name)
		if err != nil {
			return nil, err
		}
		n.VLANs = append(n.VLANs, node.VLAN{Link: l, ID: v.ID, Parent: string(v.Link)})
	}
	return n, nil
}

func (l link) read(name text) (node.Link, error) {
	out := node.Link{Name: string(name), DHCP4: l.DHCP4, Optional: l.Optional, WithoutCarrier: l.IgnoreCarrier, MTU: l.MTU}
	if l.Overrides != nil {
		out.DHCPMetric = l.Overrides.RouteMetric
		out.DHCPWithoutDNS = l.Overrides.UseDNS != nil && !*l.Overrides.UseDNS
	}
	p := addressReader{name: string(name)}
	for _, a := range l.Addresses {
		out.Addresses = append(out.Addresses, p.prefix(a))
	}
	if l.Gateway4 != "" {
		out.Gateway = p.addr(l.Gateway4)
	}
	if l.Gateway6 != "" {
		out.Gateway6 = p.addr(l.Gateway6)
	}
	for _, r := range l.Routes {
		out.Routes = append(out.Routes, node.Route{To: p.prefix(r.To), Via: p.addr(r.Via), Metric: r.Metric, OnLink: r.OnLink})
	}
	ignoresRouters := l.AcceptRA != nil && !*l.AcceptRA
	if !out.Gateway.IsValid() {
		out.Gateway = out.TakeDefaultRoute(netip.IPv4Unspecified())
	}
	if !out.Gateway6.IsValid() && ignoresRouters {
		out.Gateway6 = out.TakeDefaultRoute(netip.IPv6Unspecified())
	}
	out.WithoutRA = ignoresRouters && !out.Gateway6.IsValid()
	if !ignoresRouters && out.Gateway6.IsValid() {
		p.keep(errors.New("a gateway for IPv6 needs accept-ra: false"))
	}
	if l.Nameservers != nil {
		out.Search = textStrings(l.Nameservers.Search)
		for _, a := range l.Nameservers.Addresses {
			out.Nameservers = append(out.Nameservers, p.addr(a))
		}
	}
	return out, p.err
}

// addressReader parses addresses of one interface and keeps the first error.
type addressReader struct {
	name string
	err  error
}

func (p *addressReader) prefix(t text) netip.Prefix {
	v, err := netip.ParsePrefix(string(t))
	p.keep(err)
	return v
}

func (p *addressReader) addr(t text) netip.Addr {
	v, err := netip.ParseAddr(string(t))
	p.keep(err)
	return v
}

func (p *addressReader) keep(err error) {
	if p.err == nil && err != nil {
		p.err = fmt.Errorf("interface %s: %w", p.name, err)
	}
}
