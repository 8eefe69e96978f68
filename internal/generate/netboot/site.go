package netboot

import (
	"net/netip"
	"net/url"

	"muster/internal/base/problem"
	"muster/internal/plan"
	"muster/internal/render/pxe"
	"muster/internal/spec"
)

// SiteFiles returns the configuration with which a site's own servers send machines to gen serve. If the spec also has
// pxe.baseURL, it covers only the nodes that the static files cannot boot. There are no files without pxe.serveURL.
func SiteFiles(settings spec.PXE, token string, machines []plan.Machine) ([]pxe.File, error) {
	if !settings.ServeURL.Set {
		return nil, nil
	}
	site := pxe.Site{URL: settings.ServeURL.V + "/" + token}
	for _, m := range machines {
		canBoot := m.Installation == nil && (m.Config.Pool || m.Target.Node.MAC.Set)
		if canBoot && (!settings.BaseURL.Set || m.Target.NeedsGenServe(m.Profile)) {
			site.Machines = append(site.Machines, identify(m))
		}
	}
	if site.Machines == nil {
		return nil, nil
	}
	return site.Files()
}

// identify returns the values by which a DHCP server knows a machine.
func identify(m plan.Machine) pxe.Machine {
	b := pxe.Machine{Name: m.Config.Name, Pool: m.Config.Pool}
	if n := m.Target.Node; n != nil {
		b.MAC = n.MAC.V
		if _, static := m.Target.StaticAddress(); !static {
			b.Lease = n.Address.V.String()
		}
	}
	return b
}

// adviseGenServe reports a node that the static files cannot install. It is not an error, because the node may be
// running already, or may boot from its seed ISO.
func (p *Plan) adviseGenServe(m plan.Machine) {
	host := "IP-ADDRESS"
	base, err := url.Parse(p.settings.BaseURL.V)
	if err == nil && isIPv4(base.Hostname()) {
		host = base.Hostname()
	}
	p.find(m, problem.Problem{Severity: problem.Warning, At: p.settings.BaseURL.At,
		Message: "the static files cannot install " + theirs + ", because only gen serve installs cloud-init systems",
		Instead: "add serveURL: http://" + host + ":7480 to pxe, and see docs/boot/bare-metal.md, \"Use your own PXE servers\""})
}

func isIPv4(host string) bool {
	address, err := netip.ParseAddr(host)
	return err == nil && address.Is4()
}
