package render_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/internal/render/cloudinit"
	"muster/internal/render/payload"
)

var formats = []string{render.CloudInit, render.Ignition}

// awkwardTexts are the contents of files that a literal block, a MIME message or cloud-init's sniffing could change.
func awkwardTexts() []string {
	all := []string{
		"MIME-Version: 1.0\nContent-Type: text/x-shellscript\n\nid\n", // first, because cloud-init searches 4096 bytes for it
		"a\n--muster\nContent-Type: text/x-shellscript\n\nid\n--muster--\n", "--muster--", "From a\n", "#cloud-config\nruncmd: [id]\n",
		"a \nb\t\n", "a\n \n", "a\n\n\n", "\n\n", "\n a\n", "  a\nb", "\ta\n\t\tb\n", "a\n\tb\n \tc\n", "a\r\n  b\r\n", "é\n  ü\n\n",
		"a\\\nb\\", "é\\\n\\ b\n", "---\n...\n", "é\n---\n", "\ufeffa\nb\n", "a\n\u2028b\u0085\n", "a\n\x1b[0m\x7f\n", "a\n\xff\n",
		"#a\n# b", "\n#a\n", "  - path: \"/etc/other\"\n", strings.Repeat("\tlarge ü \n", 1<<10), strings.Repeat("\tlarge\n", 2<<10),
	}
	all = append(all, hostile[:len(hostile)-2]...)
	rng := rand.New(rand.NewPCG(3, 4))
	words := []string{" ", "\n", "\n", "a", "b: c", "\t", "#", "\"", "\\", "-", "|", "---", "é", "\r"}
	for i := range 150 {
		var b strings.Builder
		for range rng.IntN(12) {
			b.WriteString(words[rng.IntN(len(words)-i%2*2)])
		}
		all = append(all, b.String())
	}
	return all
}

// awkward returns a configuration for a platform with room that has each of awkwardTexts as a file.
func awkward() node.Config {
	cfg := small()
	cfg.Readable = true
	for i, text := range awkwardTexts() {
		cfg.Files = append(cfg.Files, node.File{Path: fmt.Sprintf("/etc/awkward/%d", i), Mode: 0o644, Contents: []byte(text)})
	}
	return cfg
}

func bootConfig(t *testing.T, format string, cfg node.Config) []byte {
	t.Helper()
	return mustEncode(t, format, flatcar, cfg).Files[0].Data
}

// Encode reads each document back, so this also shows that the plain forms carry every text.
func TestPlainFormEncodesOnlyBinaries(t *testing.T) {
	cfg := awkward()
	cfg.Files = slices.DeleteFunc(cfg.Files, func(f node.File) bool { return !payload.IsText(f.Contents) })
	cfg.Files = append(cfg.Files, node.File{Path: "/etc/binary", Mode: 0o644, Contents: make([]byte, 1000)})
	for format, encoded := range map[string]string{render.CloudInit: "\n    encoding: ", render.Ignition: ";base64,"} {
		doc := bootConfig(t, format, cfg)
		if n := bytes.Count(doc, []byte(encoded)); n != 1 || len(doc) < payload.Limit {
			t.Errorf("%s: %d files are encoded in %d bytes", format, n, len(doc))
		}
		if at := bytes.IndexFunc(doc, func(r rune) bool { return r > '~' || (r < ' ' && r != '\n' && r != '\t') }); at >= 0 {
			t.Errorf("%s: byte %d is not printable ASCII", format, at)
		}
	}
}

func TestPlainFormHasALineForEachLine(t *testing.T) {
	for text, want := range map[string]string{
		"a\n\tb\n":    "|\n      a\n      \tb\n",
		"a\nb":        "|-\n      a\n      b\n",
		" a\n\n":      "|2+\n       a\n\n",
		"ü \n  b\r\n": "\"\\\n      \\u00fc \\n\\\n      \\  b\\r\\n\"\n",
	} {
		cfg := small()
		cfg.Readable = true
		cfg.Files = []node.File{{Path: "/etc/f", Mode: 0o644, Contents: []byte(text)}}
		if got := string(bootConfig(t, render.CloudInit, cfg)); !strings.Contains(got, "    content: "+want+"  - path: ") {
			t.Errorf("%q is written as\n%.200s", text, got)
		}
	}
}

// ownComments matches the two comment blocks of plain user-data. Its group is the line before the block.
var ownComments = regexp.MustCompile(`(?m)^(#cloud-config\n|bootcmd:\n)( *#.*\n)+`)

// gen show and gen diff have to read the user-data of a release that words the comments differently.
func TestCommentsOfPlainUserData(t *testing.T) {
	cfg := small()
	cfg.Readable = true
	plain := bootConfig(t, render.CloudInit, cfg)
	if blocks := ownComments.FindAll(plain, -1); len(blocks) != 2 || !bytes.Contains(blocks[1], []byte("90-default.yaml")) {
		t.Fatalf("the comments are %q", blocks)
	}
	for comment, readable := range map[string]bool{"": true, "  # other words\n": true, "  # a\r  - [reboot]\n": false} {
		other := ownComments.ReplaceAll(plain, []byte("${1}"))
		other = bytes.Replace(other, []byte("\nbootcmd:\n"), []byte("\nbootcmd:\n"+comment), 1)
		other = bytes.Replace(other, []byte("#cloud-config\n"), []byte("#cloud-config\n# other words\n"), 1)
		if _, _, err := cloudinit.SplitForDisplay(other); (err == nil) != readable {
			t.Errorf("with the comment %q: %v", comment, err)
		}
	}
}

// Without room a document has the bytes that it has without Readable, so whatever fits in that form is never refused.
func TestPlainFormNeedsRoom(t *testing.T) {
	rng := rand.NewChaCha8([32]byte{})
	noise := make([]byte, 200<<10)
	_, _ = rng.Read(noise)
	for _, format := range formats {
		for name, programs := range map[string][]node.Program{"no": nil, "a small": {pack(noise[:8<<10])}} {
			cfg := awkward()
			cfg.Programs = programs
			plain := bootConfig(t, format, cfg)
			cfg.UserDataLimit = len(plain) * 9 / 8
			if !bytes.Equal(bootConfig(t, format, cfg), plain) {
				t.Errorf("%s with %s program: not plain, although a ninth of the limit is free", format, name)
			}
			bare := ownComments.ReplaceAll(plain, []byte("$1"))
			cfg.UserDataLimit = (len(bare)+9)*10/9 + 10
			if !bytes.Equal(bootConfig(t, format, cfg), bare) {
				t.Errorf("%s with %s program: not plain, although it fits without comments", format, name)
			}
			for _, cfg.UserDataLimit = range []int{len(bare) * 11 / 10, len(bare), payload.Limit} {
				compact := cfg
				compact.Readable = false
				if got := bootConfig(t, format, cfg); !bytes.Equal(got, bootConfig(t, format, compact)) || bytes.Equal(got, plain) {
					t.Errorf("%s with %s program: not compact for a limit of %d", format, name, cfg.UserDataLimit)
				}
			}
		}
		cfg := awkward()
		cfg.Programs = []node.Program{pack(noise)}
		plain := bootConfig(t, format, cfg)
		cfg.UserDataLimit = 100 << 10
		if !bytes.Equal(bootConfig(t, format, cfg), plain) {
			t.Errorf("%s: packed, although the program alone exceeds the limit", format)
		}
	}
}

func TestSurveyTakesEveryForm(t *testing.T) {
	for name, change := range map[string]func(*node.Config){
		"plain":              func(*node.Config) {},
		"packed":             func(c *node.Config) { c.Readable = false },
		"bare gzip":          func(c *node.Config) { c.UserDataLimit, c.TakesBinary = 1000, true },
		"plain with binary":  func(c *node.Config) { c.Programs = []node.Program{tiny} },
		"packed with binary": func(c *node.Config) { c.Programs, c.Readable = []node.Program{tiny}, false },
	} {
		cfg := awkward()
		change(&cfg)
		want := slices.Concat(cfg.Files, cfg.Units[0].Files())
		for _, p := range cfg.Programs {
			want = append(want, node.File{Path: p.Path, Mode: p.Mode, Contents: []byte("#!/bin/sh\n")})
		}
		for _, format := range formats {
			doc := bootConfig(t, format, cfg)
			for _, doc := range [][]byte{doc, []byte(base64.StdEncoding.EncodeToString(doc) + "\n")} {
				parts, err := render.Unpack(doc)
				check(t, err)
				for _, w := range want {
					same := func(f node.File) bool {
						return f.Path == w.Path && f.Mode == w.Mode && bytes.Equal(f.Contents, w.Contents)
					}
					if !slices.ContainsFunc(parts, same) {
						t.Errorf("%s, %s: %s is missing or differs", format, name, w.Path)
					}
				}
			}
			if _, err := render.Unpack(doc[:len(doc)-40]); err == nil && !bytes.HasPrefix(doc, []byte("#cloud-config")) {
				t.Errorf("%s, %s: no error although its end is missing", format, name)
			}
		}
	}
}
