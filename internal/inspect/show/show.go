// Package show turns a boot config into text for people. Without a spec, it can recognise secrets only by the modes of files,
// and by their names and shapes.
package show

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/terminal"
	"muster/internal/generate/netboot"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/iso"
	"muster/internal/render/payload"
	"muster/templates"
)

// Part is a file that a boot config writes, or settings of the boot config itself.
type Part struct {
	// Name is the absolute path of a file, or a word such as cloud-config, boothook, ignition or meta-data.
	Name string `json:"name"`
	// In is the file of an installing system that has the part, if it is in one.
	In string `json:"in,omitempty"`
	// Mode and Owner are those of a file.
	Mode  string `json:"mode,omitempty"`
	Owner string `json:"owner,omitempty"`
	// Text is empty for a binary, and for a file that is hidden.
	Text   string      `json:"text,omitempty"`
	Binary *BinaryInfo `json:"binary,omitempty"`
	// Hidden is true if the file is secret as a whole. Redacted is true if Text has placeholders for secrets.
	Hidden   bool `json:"hidden,omitempty"`
	Redacted bool `json:"redacted,omitempty"`
	// Fetched is true if the machine downloads the file. Missing is true if no copy of it is at hand.
	Fetched bool `json:"fetched,omitempty"`
	Missing bool `json:"missing,omitempty"`
	// Commented is true if Text is one of Muster's scripts with comments and indentation that the machine does not get.
	Commented bool `json:"commented,omitempty"`
}

// BinaryInfo names contents that are no text.
type BinaryInfo struct {
	Size   int    `json:"size"` // in bytes
	SHA256 string `json:"sha256"`
}

// BootConfig is the files that a machine boots with.
type BootConfig struct {
	// Reveal lets the parts keep their secrets.
	Reveal bool
	// Public is the redacted render of the same files, or nil if no spec renders them.
	Public *BootConfig
	// isPublicFile may be nil. Otherwise all parts are masked, except for the files that it returns true for.
	isPublicFile func(onMachine string) bool
	files        []render.File
	// readFetchedFile reads the copy of a file that the machine fetches.
	readFetchedFile func(onMachine string) ([]byte, error)
}

// Parts returns the parts of all files.
func (b BootConfig) Parts() (all []Part, err error) {
	for _, f := range b.files {
		found, err := b.splitIntoParts(filepath.Base(f.Name), f.Data)
		if err != nil {
			return nil, fmt.Errorf("%s cannot be shown: %w", f.Name, err)
		}
		all = append(all, found...)
	}
	if b.isPublicFile != nil && !b.Reveal {
		public := slices.DeleteFunc(slices.Clone(all), func(p Part) bool { return !b.isPublicFile(p.Name) })
		return maskParts(all, public), nil
	}
	if b.Public == nil {
		return all, nil
	}
	public, err := b.Public.Parts()
	if err != nil {
		return nil, err
	}
	return maskParts(all, public), nil
}

// splitIntoParts returns the parts of user-data, an Ignition config, meta-data, network-config or a seed ISO. Only the two files next to
// user-data are known by their name.
func (b BootConfig) splitIntoParts(name string, data []byte) ([]Part, error) {
	switch {
	case iso.IsImage(data):
		return b.seedISOParts(data)
	case name == render.MetaData, name == render.NetworkConfig:
		return []Part{b.newPart(node.File{Path: name, Contents: data})}, nil
	}
	files, err := render.Unpack(data)
	if err != nil {
		return nil, err
	}
	var all []Part
	for _, f := range files {
		all = append(all, b.expandNestedBootConfig(f)...)
		if f.Path == plan.FetchList {
			all = append(all, b.fetchedFileParts(f.Contents)...)
		}
	}
	return all, nil
}

// fetchedFileParts returns the files of a plan.FetchList. Like the machine it takes only a file with the listed digest.
func (b BootConfig) fetchedFileParts(list []byte) (all []Part) {
	for line := range strings.Lines(string(list)) {
		digest, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		octal, name, _ := strings.Cut(rest, " ")
		mode, err := strconv.ParseUint(octal, 8, 12)
		if err != nil { // the list itself is shown
			continue
		}
		f := node.File{Path: name, Mode: fs.FileMode(mode)}
		f.Contents, err = b.readFetchedFile(name)
		p := Part{Name: name, Mode: octal, Owner: "root:root", Missing: true}
		if err == nil && plan.FileDigest(f) == digest {
			p = b.newPart(f)
		}
		p.Fetched = true
		all = append(all, p)
	}
	return all
}

func (b BootConfig) seedISOParts(image []byte) ([]Part, error) {
	files, err := iso.ReadRootFiles(image)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(files, func(f iso.File) bool { return f.Name == render.UserData })
	if i < 0 {
		return nil, fmt.Errorf("the ISO image has no %s", render.UserData)
	}
	all, err := b.splitIntoParts(render.UserData, files[i].Data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", render.UserData, err)
	}
	for _, f := range slices.Delete(files, i, i+1) {
		all = append(all, b.newPart(node.File{Path: f.Name, Contents: f.Data}))
	}
	return all, nil
}

// expandNestedBootConfig returns the part for a file. For a boot config that an installing system carries, it returns the parts of that.
func (b BootConfig) expandNestedBootConfig(f node.File) []Part {
	if path.Dir(f.Path) == netboot.InstallFolder {
		if inner, err := b.splitIntoParts(path.Base(f.Path), f.Contents); err == nil { // a profile may put other files there
			for i := range inner {
				inner[i].In = f.Path
			}
			return inner
		}
	}
	return []Part{b.newPart(f)}
}

func (b BootConfig) newPart(f node.File) Part {
	commented := templates.RestoreComments(f.Contents)
	p := Part{Name: f.Path, Commented: len(commented) != len(f.Contents)}
	f.Contents = commented
	if path.IsAbs(f.Path) {
		p.Mode = fmt.Sprintf("%04o", uint32(f.Mode))
		p.Owner = cmp.Or(f.Owner, "root") + ":" + cmp.Or(f.Group, "root")
		p.Hidden = !b.Reveal && plan.Secret(f.Path, f.Mode)
	}
	switch {
	case p.Hidden: // its size and digest would help to guess a short password
	case !payload.IsText(f.Contents):
		p.Binary = &BinaryInfo{Size: len(f.Contents), SHA256: fmt.Sprintf("%x", sha256.Sum256(f.Contents))}
	case b.Reveal || len(templates.VariantsOf(f.Contents).Compact) < len(f.Contents): // the second has only our templates
		p.Text = string(f.Contents)
	default:
		p.Text = redactFileText(f)
		p.Redacted = strings.Contains(p.Text, redact.Mark)
	}
	return p
}

// Print writes a title for each part, and its text indented below it. Characters that a terminal would obey are escaped.
func Print(w io.Writer, parts []Part) error {
	var out strings.Builder
	for _, p := range parts {
		out.WriteString(terminal.Escaped(p.title()) + "\n")
		for line := range strings.Lines(p.Text) {
			if line != "\n" {
				out.WriteString("  ")
			}
			cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
			for i, cell := range cells {
				cells[i] = terminal.Escaped(cell)
			}
			out.WriteString(strings.Join(cells, "\t") + "\n")
		}
		out.WriteString("\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func (p Part) title() string {
	title := p.Name
	if p.Mode != "" {
		title = fmt.Sprintf("file %s (%s, %s)", p.Name, p.Mode, p.Owner)
	}
	if p.In != "" {
		title = "in " + p.In + ": " + title
	}
	if p.Fetched {
		title += ", fetched"
	}
	switch {
	case p.Missing:
		return title + ": no copy with its digest is at hand; pass the name of the node to print the spec's version"
	case p.Hidden:
		return title + ": secret, not shown"
	case p.Binary != nil:
		return fmt.Sprintf("%s: binary, %d bytes, sha256 %s", title, p.Binary.Size, p.Binary.SHA256)
	case p.Commented:
		return title + ": the machine gets it without comments and indentation"
	case p.Text == "":
		return title + ": empty"
	}
	return title
}
