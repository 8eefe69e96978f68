// Package render turns the neutral configuration of a machine into the documents that it boots from. Before it
// returns them, it proves that they say the same as the configuration. It owns what both formats share: which values
// a document can carry, and the comparison of the document with the configuration. The sub-packages have the formats,
// and know nothing of each other. render must never see a spec or a profile.
//
// A configuration is either in the document exactly, or refused with the place in the spec. Nothing is dropped,
// changed or replaced.
//
// check.go has its own expressions for the names of units, drop-ins and users, because names also come from profiles
// and from muster itself. A few names that the spec takes, such as -.slice, are refused only here.
package render

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
)

// The formats, with the names that profiles use.
const (
	CloudInit = "cloud-init"
	Ignition  = "ignition"
)

// The names of a Document's files. cloud-init's NoCloud data source asks for the first three.
const (
	UserData       = "user-data"
	MetaData       = "meta-data"
	NetworkConfig  = "network-config"
	IgnitionConfig = "config.ign"
)

// Document is what one machine, or each machine of one pool, boots from.
type Document struct {
	// Files are in the order in which they are read.
	Files []File
	// pieces make up the first file. The large ones are the same in the documents of other machines.
	pieces [][]byte
}

// Shared returns the same bytes in other pieces: where one is the Data of the first file, pieces that machines share
// take its place. A thousand plain boot configs then need the memory for one script.
func (d Document) Shared(pieces ...[]byte) [][]byte {
	i := slices.IndexFunc(pieces, func(p []byte) bool { return bytes.Equal(p, d.Files[0].Data) })
	if i < 0 || len(d.pieces) < 2 {
		return pieces
	}
	return slices.Concat(pieces[:i], d.pieces, pieces[i+1:])
}

// Format prints only the files, because the pieces have their secrets.
func (d Document) Format(s fmt.State, _ rune) { _, _ = fmt.Fprint(s, d.Files) }

// File is one file of a Document.
type File struct {
	Name string
	Data []byte
}

// errEncoded explains why a file is never marshalled.
var errEncoded = errors.New("a file of a document is written and not encoded: it holds secrets")

// Format prints the file without its bytes, because documents have secrets.
func (f File) Format(s fmt.State, _ rune) {
	_, _ = fmt.Fprintf(s, "file %s, %d bytes", f.Name, len(f.Data))
}

// MarshalJSON fails.
func (File) MarshalJSON() ([]byte, error) { return nil, errEncoded }

// Butane is the variant and version of Butane's configuration that an Ignition document is translated from.
type Butane = ignition.Butane

// Refused is the error for a configuration that a document cannot carry exactly.
type Refused struct {
	// Problems are sorted by place. The places are those of the configuration.
	Problems []problem.Problem
}

// Error implements error, one problem a line.
func (r *Refused) Error() string {
	var lines []string
	for _, p := range r.Problems {
		lines = append(lines, p.Text())
	}
	return strings.Join(lines, "\n")
}

// Encode writes cfg in a format. butane counts for Ignition only. Encode does not change cfg, and equal arguments
// give equal bytes. The error is a *Refused if a document cannot carry cfg. Any other error is a fault of the
// encoder, for example a difference between cfg and the document when it was read back.
func Encode(format string, butane Butane, cfg node.Config) (Document, error) {
	refused := &problem.List{}
	check(cfg, refused)
	if refused.Failed() {
		return Document{}, refusal(cfg, refused)
	}
	if cfg.Network != nil && ((format == CloudInit && !cfg.Netplan) || (format == Ignition && !butane.HasNetworkd())) {
		cfg.Network = withCarrier(*cfg.Network)
	}
	doc, err := encode(format, butane, cfg, refused)
	if refused.Failed() {
		return Document{}, refusal(cfg, refused)
	}
	if err != nil {
		return Document{}, fmt.Errorf("%s: %w", cfg.Name, err)
	}
	read, err := ReadBack(format, doc)
	if err != nil {
		return Document{}, fmt.Errorf("%s: reading the boot config back: %w", cfg.Name, err)
	}
	if differing := differences(carried(format, cfg), carried(format, read)); len(differing) > 0 {
		return Document{}, fmt.Errorf("%s: the %s boot config does not say what was meant: %s", cfg.Name, format,
			strings.Join(differing, ", "))
	}
	return doc, nil
}

// withCarrier returns a copy of a network without node.Link.WithoutCarrier. NetworkManager does not need that setting, and
// cloud-init's own renderers do not know it.
func withCarrier(n node.Network) *node.Network {
	n.Ethernets = slices.Clone(n.Ethernets)
	n.Bonds = slices.Clone(n.Bonds)
	n.VLANs = slices.Clone(n.VLANs)
	for _, l := range n.Links() {
		l.WithoutCarrier = false
	}
	return &n
}

// refusal returns the error for refused problems. A problem without a line in the spec is reported at the node or
// pool.
func refusal(cfg node.Config, refused *problem.List) *Refused {
	problems := refused.Sorted()
	for i := range problems {
		if problems[i].At == (problem.At{}) {
			problems[i].At = cfg.At
		}
	}
	return &Refused{problems}
}

func encode(format string, butane Butane, cfg node.Config, refused *problem.List) (Document, error) {
	switch format {
	case CloudInit:
		docs, err := cloudinit.Encode(cfg, refused)
		if err != nil {
			return Document{}, err
		}
		files := []File{{UserData, docs.UserData}, {MetaData, docs.MetaData}}
		if docs.NetworkConfig != nil {
			files = append(files, File{NetworkConfig, docs.NetworkConfig})
		}
		return Document{files, docs.Pieces}, nil
	case Ignition:
		pieces, err := ignition.Encode(butane, cfg, refused)
		return Document{[]File{{IgnitionConfig, pieces.Bytes()}}, pieces.Parts()}, err
	default:
		return Document{}, unknown(format)
	}
}

// ReadBack returns the configuration that a document gives a machine, by the rules of the format's own reader. What
// documents do not carry is empty: Name, Pool, places, templates and secrecy, and for Ignition also InstanceID, Start
// and Done. The order of files, of units and of interfaces may differ.
func ReadBack(format string, doc Document) (node.Config, error) {
	byName := map[string][]byte{}
	for _, f := range doc.Files {
		byName[f.Name] = f.Data
	}
	switch format {
	case CloudInit:
		return cloudinit.Read(cloudinit.Documents{UserData: byName[UserData], MetaData: byName[MetaData],
			NetworkConfig: byName[NetworkConfig]})
	case Ignition:
		return ignition.Read(byName[IgnitionConfig])
	default:
		return node.Config{}, unknown(format)
	}
}

func unknown(format string) error {
	return fmt.Errorf("format %q is unknown; use %s or %s", format, CloudInit, Ignition)
}
