package cloudinit

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/payload"
)

// Documents are the documents of one machine or pool. NetworkConfig is nil for a machine that uses DHCP.
type Documents struct {
	UserData, MetaData, NetworkConfig []byte
	// Pieces make up UserData. Other machines share the large ones. Read does not need them.
	Pieces [][]byte
}

// Encode writes cfg, which package render has checked, as cloud-init's documents. If cloud-init cannot express
// something, refused gets a problem with the place in the spec, and the documents cannot be used. An error is a fault
// of the encoder.
func Encode(cfg node.Config, refused *problem.List) (Documents, error) {
	refuse(cfg, refused)
	if refused.Failed() {
		return Documents{}, nil
	}
	var docs Documents
	var err error
	if docs.Pieces, err = encodeUserData(cfg); err != nil {
		return Documents{}, fmt.Errorf("user-data: %w", err)
	}
	docs.UserData = bytes.Join(docs.Pieces, nil)
	meta := metaData{InstanceID: text(cfg.InstanceID), LocalHostname: text(cfg.Hostname)}
	if cfg.Network != nil {
		network := networkConfigOf(*cfg.Network, cfg.GatewayAsRoute)
		if docs.NetworkConfig, err = marshal(network); err != nil {
			return Documents{}, fmt.Errorf("network-config: %w", err)
		}
		if cfg.NetworkInMetaData {
			meta.Network = &network
		}
	}
	if docs.MetaData, err = marshal(meta); err != nil {
		return Documents{}, fmt.Errorf("meta-data: %w", err)
	}
	return docs, nil
}

// encodeUserData returns the plain form if the platform has room for it, and else the compact one.
func encodeUserData(cfg node.Config) ([][]byte, error) {
	if cfg.Readable {
		for _, commented := range []bool{true, false} { // comments are never the reason why user-data is packed
			pieces, size, err := plainUserData(cfg, commented)
			if err != nil || cfg.HasRoom(size) {
				return pieces, err
			}
		}
	}
	configuration, err := compactConfiguration(cfg)
	if err != nil {
		return nil, err
	}
	return withHooks(configuration, hooks{programs: cfg.Programs}, cfg.Done), nil
}

// plainUserData returns the pieces of the plain form, and their total size.
func plainUserData(cfg node.Config, commented bool) (pieces [][]byte, size int, err error) {
	rest, scripts := extractLargeScripts(cfg)
	doc := userDataOf(rest, plainStyle)
	doc.commented = commented
	configuration, err := doc.marshal(plainStyle)
	if err != nil {
		return nil, 0, err
	}
	pieces = configuration.Parts()
	if len(cfg.Programs) > 0 {
		pieces = withHooks(configuration.Bytes(), hooks{scripts, cfg.Programs}, cfg.Done)
	}
	for _, piece := range pieces {
		size += len(piece)
	}
	return pieces, size, nil
}

// compactConfiguration returns user-data with readable texts, or packed if that is too large for some platform. It
// returns bare gzip if packed user-data is too large for the machine's own platform, and this takes any bytes. base64
// makes a document a third larger.
func compactConfiguration(cfg node.Config) ([]byte, error) {
	readable, err := userDataOf(cfg, compactStyle).marshal(compactStyle)
	if err != nil {
		return nil, err
	}
	if readable.Size() <= payload.Limit {
		return readable.Bytes(), nil
	}
	quick := shortest(cfg, readable, readable.Gzip())
	if cfg.UserDataLimit == 0 || (len(quick) <= cfg.UserDataLimit && !bytes.HasPrefix(quick, []byte(gzipMagic))) {
		return quick, nil
	}
	return shortest(cfg, readable, payload.Gzip(readable.Bytes())), nil // every byte counts
}

// shortest chooses between the forms of large user-data.
func shortest(cfg node.Config, readable payload.Pieces, compressed []byte) []byte {
	switch packed := pack(compressed); {
	case cfg.TakesBinary && len(packed) > cfg.UserDataLimit && len(cfg.Programs) == 0: // a program makes a MIME message, which is text
		return compressed
	case len(packed) < readable.Size():
		return packed
	default:
		return readable.Bytes()
	}
}

// refuse reports what Ignition can express and cloud-init cannot.
func refuse(cfg node.Config, refused *problem.List) {
	home := func(path string, at problem.At) {
		if strings.HasPrefix(path, "/home/") {
			refused.Errorf(at, "use another path, and copy the file with a command",
				"cloud-init cannot write %s: it writes files before it creates users, so root would own the home directory", path)
		}
	}
	for _, f := range cfg.Files {
		home(f.Path, f.At)
	}
	for _, p := range cfg.Programs {
		home(p.Path, p.At)
	}
	if cfg.Network == nil || cfg.Netplan {
		return
	}
	for _, l := range cfg.Network.Links() {
		refuseLink(*l, refused)
	}
}

// refuseLink reports what is lost if cloud-init itself writes the network's files. Its renderers for ifupdown (eni)
// and CentOS (sysconfig) lose all of these.
func refuseLink(l node.Link, refused *problem.List) {
	for _, r := range l.Routes {
		switch {
		case r.Metric != 0:
			instead := "remove the metric"
			if r.To.Bits() == 0 { // next to a gateway a second default route needs a metric
				instead = "remove the route, or remove its metric and all other default routes"
			}
			refused.Errorf(r.At.Or(l.At), instead, "interface %s: the metric of route %s is lost by this profile's cloud-init",
				l.Name, r.To)
		case r.OnLink:
			refused.Errorf(r.At.Or(l.At), "give the interface an address in the network of "+r.Via.String()+", or use another profile",
				"interface %s: that %s is on-link is lost by this profile's cloud-init", l.Name, r.Via)
		}
	}
	if l.DHCPWithoutDNS {
		refused.Errorf(l.At, "set addresses instead of dhcp4",
			"interface %s: this profile's cloud-init cannot keep the nameservers that DHCP gives it from taking the place of "+
				"those that the network has", l.Name)
	}
	if l.Optional {
		refused.Errorf(l.At, "remove optional", "interface %s: this profile's cloud-init loses that it is optional", l.Name)
	}
}

// diskFile is a file as it will be on the disk.
type diskFile struct {
	path, owner, group string
	mode               uint32
	contents           []byte
}

// diskFiles returns everything that write_files writes, in order: the files, then units and drop-ins.
func diskFiles(cfg node.Config) []diskFile {
	files := slices.Clone(cfg.Files)
	for _, u := range cfg.Units {
		files = append(files, u.Files()...)
	}
	all := make([]diskFile, len(files))
	for i, f := range files {
		all[i] = diskFile{f.Path, cmp.Or(f.Owner, root), cmp.Or(f.Group, root), uint32(f.Mode.Perm()), f.Contents}
	}
	return all
}

// root is the owner and group of a file that names no others.
const root = "root"

// marshal writes YAML with an indentation of two.
func marshal(document any) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(document); err != nil {
		return nil, err
	}
	if err := e.Close(); err != nil {
		return nil, err
	}
	return slices.Clip(b.Bytes()), nil
}
