package generate

import (
	"net/netip"
	"slices"
	"unicode/utf8"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
)

// Listing describes the cluster and its machines for the manifest of the output directory. It contains no secrets.
func (r *Result) Listing() outdir.Listing {
	files := map[string]outdir.File{}
	for _, f := range r.Tree {
		if _, embedded := layout.PathOnMachine(f.Path); !embedded {
			files[f.Path] = f
		}
	}
	s := &r.Cluster.Spec
	cluster := &outdir.Cluster{
		Name: r.Cluster.Metadata.Name.V, VirtualIP: ipStringOrNil(s.Kubernetes.VirtualIP.V.Parsed), Ports: []int{s.Rendezvous.Port.V},
	}
	machines := make(map[string]outdir.Machine, len(r.Machines))
	for _, m := range r.Machines {
		machines[m.Config.Name] = buildMachineListing(m, files)
		if m.Target.IsControlPlane() {
			cluster.Ports = append(cluster.Ports, m.Target.Kubernetes.APIServer.BindPort.V)
		}
	}
	slices.Sort(cluster.Ports)
	cluster.Ports = slices.Compact(cluster.Ports)
	return outdir.Listing{Cluster: cluster, Machines: machines}
}

// buildMachineListing describes one machine for the manifest of the output directory. files holds the generated files
// by path.
func buildMachineListing(m plan.Machine, files map[string]outdir.File) outdir.Machine {
	pathOf := func(name string) *string { return nilIfZero(files[m.Folder()+"/"+name].Path) }
	t := m.Target
	l := outdir.Machine{
		Role: t.Role.V, Architecture: t.Architecture.V, Profile: t.Profile.V, Platform: t.Platform.V, Format: m.Profile.Format.V,
		Encoding: "text", BootConfig: m.Folder() + "/" + render.UserData,
		MetaData: pathOf(render.MetaData), NetworkConfig: pathOf(render.NetworkConfig), SeedISO: pathOf(layout.SeedISO),
	}
	if l.Format == render.Ignition {
		l.BootConfig = m.Folder() + "/" + render.IgnitionConfig
	}
	if !utf8.Valid(files[l.BootConfig].Bytes()) { // the gzip magic number is not valid UTF-8
		l.Encoding = "gzip"
	}
	if t.Pool != nil {
		l.Kind, l.MaxNodes = "pool", nilIfZero(t.Pool.MaxNodes.V)
		return l
	}
	address := t.Node.Address.V
	l.Kind = "node"
	l.Address = ipStringOrNil(address.Parsed)
	l.IPv6Address = ipStringOrNil(address.IPv6)
	l.MAC = nilIfZero(t.Node.MAC.V)
	return l
}

func nilIfZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func ipStringOrNil(a netip.Addr) *string {
	if !a.IsValid() {
		return nil
	}
	return nilIfZero(a.String())
}
