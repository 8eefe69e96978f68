package golden_test

import (
	"bytes"
	"encoding/json"
	"path"
	"slices"
	"testing"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
)

// The manifest's list has each machine of the spec with the values that it inherits, and names exactly the files that
// the machine boots from.
func TestListingIsTheSpec(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range cases(t) {
		result, _ := generated(t, name)
		listing := result.Listing()
		if want := len(result.Cluster.Targets()); len(listing.Machines) != want {
			t.Errorf("%s: %d machines are listed, and the spec has %d", name, len(listing.Machines), want)
		}
		for _, target := range result.Cluster.Targets() {
			m := listing.Machines[target.Name.V]
			got := []any{m.Kind, m.Role, m.Profile, m.Architecture, m.Platform, valueOf(m.MaxNodes), addressesOf(m), valueOf(m.MAC)}
			want := []any{"pool", target.Role.V, target.Profile.V, target.Architecture.V, target.Platform.V, 0, "", ""}
			if n := target.Node; n != nil {
				want[0], want[7] = "node", n.MAC.V
				if n.Address.Set {
					want[6] = n.Address.V.Parsed.String()
				}
				if n.Address.V.IPv6.IsValid() {
					want[6] = want[6].(string) + " " + n.Address.V.IPv6.String()
				}
			} else {
				want[5] = target.Pool.MaxNodes.V
			}
			if !slices.Equal(got, want) || m.Architecture == "" || m.Platform == "" {
				t.Errorf("%s: %s is listed as %v, want %v", name, target.Name.V, got, want)
			}
			checkListedFiles(t, m, layout.MachineDir(target.Pool != nil, target.Name.V), result.Tree)
			seen[m.Kind] = true
			seen[m.Format] = true
			seen[m.Encoding] = true
			seen["dual-stack"] = seen["dual-stack"] || m.IPv6Address != nil
		}
		if got, want := valueOf(listing.Cluster.VirtualIP), result.Cluster.Spec.Kubernetes.VirtualIP; (got != "") != want.Set {
			t.Errorf("%s: the VIP is listed as %q", name, got)
		}
	}
	for _, shape := range []string{"node", "pool", "cloud-init", "ignition", "text", "gzip", "dual-stack"} {
		if !seen[shape] {
			t.Errorf("no case has a machine that is %s", shape)
		}
	}
}

func checkListedFiles(t *testing.T, m outdir.Machine, folder string, tree []outdir.File) {
	t.Helper()
	var want []string
	for _, f := range tree {
		if path.Dir(f.Path) == folder && path.Base(f.Path) != layout.OSDisk {
			want = append(want, f.Path)
		}
		if f.Path == m.BootConfig && (bytes.HasPrefix(f.Bytes(), []byte("\x1f\x8b")) != (m.Encoding == "gzip") ||
			json.Valid(f.Bytes()) != (m.Format == "ignition")) {
			t.Errorf("%s is listed as %s in %s", f.Path, m.Format, m.Encoding)
		}
	}
	got := slices.DeleteFunc([]string{m.BootConfig, valueOf(m.MetaData), valueOf(m.NetworkConfig), valueOf(m.SeedISO)},
		func(p string) bool { return p == "" })
	if !slices.Equal(got, want) {
		t.Errorf("%q are listed, want %q", got, want)
	}
}

func addressesOf(m outdir.Machine) string {
	if m.IPv6Address == nil {
		return valueOf(m.Address)
	}
	return valueOf(m.Address) + " " + *m.IPv6Address
}

func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
