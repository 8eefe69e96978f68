package render_test

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"io/fs"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
)

// programOf returns a program of bytes that compress about as well as machine code does.
func programOf(size int) (node.Program, []byte) {
	rng := rand.New(rand.NewPCG(7, 8))
	contents := append(make([]byte, 0, size+64), "\x7fELF\r\n"...)
	for len(contents) < size {
		for range 24 {
			contents = append(contents, byte(rng.Uint32()))
		}
		contents = append(contents, "\r\nexit\n--muster\r\n#!/bin/sh\x00\x00\x00"...)
	}
	contents = contents[:size]
	return pack(contents), contents
}

// pack returns a program with some bytes. Writing to memory cannot fail. If it did, the digest would be wrong.
func pack(contents []byte) node.Program {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(contents)
	w.Close()
	digest := sha256.Sum256(contents)
	return node.Program{Path: "/usr/local/lib/mine/rendezvous", Mode: 0o755, Gzip: packed.Bytes(),
		SHA256: hex.EncodeToString(digest[:]), Size: int64(len(contents))}
}

// withProgram returns the sample with a program of the size of the real one, and the program's bytes.
func withProgram() (node.Config, []byte) {
	p, contents := programOf(12 << 20)
	cfg := sample()
	cfg.Programs = []node.Program{p}
	return cfg, contents
}

// TestProgramComesBack compares the program that was read back in every kind of document, and the bytes of two runs.
func TestProgramComesBack(t *testing.T) {
	small, _ := programOf(5000)
	other := pack([]byte("#!/bin/sh\n"))
	other.Path, other.Mode = "/opt/it's a $(program)", 0o500
	for name, files := range map[string][]node.File{"readable": sample().Files, "packed": large().Files} {
		for _, k := range kinds {
			cfg := sample()
			cfg.Files, cfg.Programs = files, []node.Program{small, other}
			before := slices.Clone(cfg.Programs)
			before[0].Gzip = bytes.Clone(small.Gzip)
			doc := mustEncode(t, k.format, k.butane, cfg)
			if !reflect.DeepEqual(cfg.Programs, before) || !reflect.DeepEqual(doc, mustEncode(t, k.format, k.butane, cfg)) {
				t.Errorf("%s, %s: encoding changes its input, or two runs differ", name, k.name)
			}
			read, err := render.ReadBack(k.format, doc)
			if err != nil || !reflect.DeepEqual(read.Programs, before) {
				t.Errorf("%s, %s: programs came back as %v, %v", name, k.name, read.Programs, err)
			}
			if len(read.Files) != len(files) {
				t.Errorf("%s, %s: %d files came back with the programs, want %d", name, k.name, len(read.Files), len(files))
			}
			if packed := bytes.Contains(doc.Files[0].Data, []byte("application/gzip")); k.format == render.CloudInit &&
				packed != (name == "packed") {
				t.Errorf("%s: the configuration beside a program is compressed: %v", name, packed)
			}
		}
	}
}

// TestProgramCompressedInAnotherWay: documents share results by a program's digest. One must not get another's stream
// with the same contents.
func TestProgramCompressedInAnotherWay(t *testing.T) {
	first := pack([]byte("#!/bin/sh\n"))
	second := first
	// made on another system (RFC 1952, 2.3)
	second.Gzip = slices.Concat([]byte("\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03"), first.Gzip[10:])
	for _, p := range []node.Program{first, second, first} {
		cfg := sample()
		cfg.Programs = []node.Program{p}
		read, err := render.ReadBack(render.CloudInit, mustEncode(t, render.CloudInit, render.Butane{}, cfg))
		if err != nil || len(read.Programs) != 1 || !bytes.Equal(read.Programs[0].Gzip, p.Gzip) {
			t.Errorf("the program came back as %v, %v, want the stream that went in", read.Programs, err)
		}
	}
}

func TestProgramIsRefused(t *testing.T) {
	good, _ := programOf(5000)
	good.At = here
	bomb := pack(make([]byte, 65<<20))
	bomb.At = here
	for name, c := range map[string]struct {
		change func(*node.Program)
		want   string
	}{
		"path with a newline":   {func(p *node.Program) { p.Path = "/opt/a\nb" }, "cannot be the path of a file"},
		"path of a file":        {func(p *node.Program) { p.Path = "/etc/empty" }, "twice"},
		"path in a file":        {func(p *node.Program) { p.Path = "/etc/empty/program" }, "which is a file"},
		"path in /proc":         {func(p *node.Program) { p.Path = "/proc/program" }, "does not stay"},
		"path of a unit":        {func(p *node.Program) { p.Path = "/etc/systemd/system/x.service" }, "systemd's units"},
		"setuid":                {func(p *node.Program) { p.Mode |= fs.ModeSetuid }, "more than permissions"},
		"another digest":        {func(p *node.Program) { p.SHA256 = strings.Repeat("0", 64) }, "SHA-256 is " + good.SHA256},
		"digest in capitals":    {func(p *node.Program) { p.SHA256 = strings.ToUpper(p.SHA256) }, "lower case"},
		"no digest":             {func(p *node.Program) { p.SHA256 = "" }, "SHA-256"},
		"digest with a newline": {func(p *node.Program) { p.SHA256 += "\nid" }, "SHA-256"},
		"size too small":        {func(p *node.Program) { p.Size-- }, "holds more than 4999 bytes"},
		"size too large":        {func(p *node.Program) { p.Size++ }, "has 5000 bytes when unpacked, not 5001"},
		"no size":               {func(p *node.Program) { p.Size = 0 }, "binary of 0 bytes"},
		"no program":            {func(p *node.Program) { p.Gzip = nil }, "cannot be unpacked"},
		"cut":                   {func(p *node.Program) { p.Gzip = p.Gzip[:len(p.Gzip)-9] }, "cannot be unpacked"},
		"damaged checksum": {func(p *node.Program) {
			p.Gzip = bytes.Clone(p.Gzip)
			p.Gzip[len(p.Gzip)-6] ^= 1
		}, "cannot be unpacked"},
		"more after the end":         {func(p *node.Program) { p.Gzip = append(bytes.Clone(p.Gzip), "more"...) }, "cannot be unpacked"},
		"not compressed":             {func(p *node.Program) { p.Gzip = []byte("#!/bin/sh\n") }, "cannot be unpacked"},
		"larger than 64 MiB":         {func(p *node.Program) { *p = bomb }, "more than the 67108864"},
		"larger than 64 MiB, untold": {func(p *node.Program) { *p = bomb; p.Size = 64 << 20 }, "holds more than"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, format := range []string{render.CloudInit, render.Ignition} {
				cfg := sample()
				cfg.Programs = []node.Program{good}
				c.change(&cfg.Programs[0])
				_, err := render.Encode(format, flatcar, cfg)
				checkRefused(t, format, err, c.want)
			}
		})
	}
	cfg := sample()
	good.Path = "/home/admin/program"
	cfg.Programs = []node.Program{good}
	_, err := render.Encode(render.CloudInit, render.Butane{}, cfg)
	checkRefused(t, render.CloudInit, err, "home directory")
	good.Path, good.Mode = "/opt/program", 0o620
	cfg.Programs = []node.Program{good}
	_, err = render.Encode(render.Ignition, flatcar, cfg)
	checkRefused(t, render.Ignition, err, "/opt/program: ignition: ")
}

func TestReadBackRefusesOtherPrograms(t *testing.T) {
	p, _ := programOf(5000)
	cfg := sample()
	cfg.Programs = []node.Program{p}
	cloud := mustEncode(t, render.CloudInit, render.Butane{}, cfg)
	ign := mustEncode(t, render.Ignition, flatcar, cfg)
	packed := base64.StdEncoding.EncodeToString(p.Gzip)
	cut := base64.StdEncoding.EncodeToString(p.Gzip[:600])
	for name, c := range map[string]struct {
		doc      render.Document
		old, new string
	}{
		"another boundary":       {cloud, "\n--muster--\n", "\n--master--\n"},
		"bytes after the end":    {cloud, "\n--muster--\n", "\n--muster--\nmore\n"},
		"bytes before the parts": {cloud, "\n--muster\nMIME", "more\n--muster\nMIME"},
		"an unknown part":        {cloud, "text/cloud-boothook", "text/x-shellscript"},
		"a configuration twice":  {cloud, "text/cloud-boothook", "text/cloud-config"},
		"no configuration":       {cloud, "text/cloud-config", "text/cloud-boothook"},
		"another path":           {cloud, "file='/usr/local/lib/mine/rendezvous'", "file='/usr/local/lib/mine/rendezvous'';id'"},
		"another digest":         {cloud, "digest=" + p.SHA256, "digest=" + strings.Repeat("0", 64)},
		"another done file":      {cloud, "done='/var/lib/muster/done'", "done='/dev/null'"},
		"not a mode":             {cloud, "mode=0755", "mode=u+s"},
		"another script":         {cloud, "umask 022", "umask 000"},
		"another program":        {cloud, packed[:40], base64.StdEncoding.EncodeToString([]byte("#!/bin/sh\nand more than 30 bytes"))[:40]},
		"a cut program":          {cloud, packed[:960], cut[:720]},
		"another hash":           {ign, "sha256-" + p.SHA256, "sha256-" + strings.Repeat("0", 64)},
		"another kind of hash":   {ign, "sha256-" + p.SHA256, "sha512-" + strings.Repeat("0", 128)},
		"a cut data URL":         {ign, packed, cut},
		"no compression":         {ign, `"compression":"gzip","source":"data:;base64,` + packed, `"source":"data:;base64,` + packed},
	} {
		data := c.doc.Files[0].Data
		bad := bytes.Replace(data, []byte(c.old), []byte(c.new), 1)
		if bytes.Equal(bad, data) {
			t.Fatalf("%s: %.40q is not in the document", name, c.old)
		}
		format := render.Ignition
		doc := render.Document{Files: append([]render.File{{Name: c.doc.Files[0].Name, Data: bad}}, c.doc.Files[1:]...)}
		if doc.Files[0].Name == render.UserData {
			format = render.CloudInit
		}
		if _, err := render.ReadBack(format, doc); err == nil {
			t.Errorf("%s was read without an error", name)
		}
	}
}

func BenchmarkEncodeProgram(b *testing.B) {
	cfg, _ := withProgram()
	for _, format := range []string{render.CloudInit, render.Ignition} {
		b.Run(format, func(b *testing.B) {
			for b.Loop() {
				doc := mustEncode(b, format, flatcar, cfg)
				b.ReportMetric(float64(len(doc.Files[0].Data)), "bytes")
			}
		})
	}
}
