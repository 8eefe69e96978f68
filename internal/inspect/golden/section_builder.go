package golden

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/cloudinit"
	"muster/templates"
)

// sectionBuilder turns the files of the output folder into sections.
type sectionBuilder struct {
	scripts sectionMap
	// scriptOutlines are the texts of muster.sh with names in the place of their parts.
	scriptOutlines map[string]string
	// fileTextCache are the texts of the files that were shown, by path and contents.
	fileTextCache map[string]map[string]string
	// opaqueValueReplacer replaces the digest of the stand-in for the rendezvous, and the base64 of redacted logins.
	opaqueValueReplacer *strings.Replacer
}

func newSectionBuilder(r *generate.Result) (*sectionBuilder, error) {
	var pairs []string
	add := func(old, with string) {
		if !slices.Contains(pairs, old) {
			pairs = append(pairs, old, with)
		}
	}
	for _, m := range r.Machines {
		if m.Target.IsControlPlane() {
			program, err := r.Input.Rendezvous.Program(m.Target.Architecture.V)
			if err != nil {
				return nil, err
			}
			add(program.SHA256, "<<digest of the rendezvous>>")
		}
		for _, e := range m.Target.Registries.Entries {
			if e.Value.Username.Set {
				login := e.Value.Username.V + ":" + redact.Mark
				add(base64.StdEncoding.EncodeToString([]byte(login)), "<<base64 of "+escapeLine(login)+">>")
			}
		}
	}
	return &sectionBuilder{scripts: sectionMap{}, scriptOutlines: map[string]string{}, fileTextCache: map[string]map[string]string{},
		opaqueValueReplacer: strings.NewReplacer(pairs...)}, nil
}

// buildAll returns the sections of each machine, and those that belong to none.
func (o *sectionBuilder) buildAll(r *generate.Result) (machines []machineSections, served sectionMap, err error) {
	served = sectionMap{}
	owner, own := newFileOwnerLookup(r.Machines), make([][]outdir.File, len(r.Machines))
	for _, f := range r.Tree {
		_, embedded := layout.PathOnMachine(f.Path)
		architecture, isProgram := layout.BinaryArchitecture(f.Path)
		switch i, owned := owner(f.Path); {
		case embedded || layout.IsFetchedByDigest(f.Path) || layout.IsSeedOrInstallScript(f.Path): // copies of what is shown
		case isProgram:
			served[layout.BinaryPath(architecture)] = "<<the rendezvous>>\n" // without the digest of the stand-in
		case owned:
			own[i] = append(own[i], f)
		default:
			served[f.Path] = o.formatContents(f.Bytes())
		}
	}
	for i, m := range r.Machines {
		s, err := o.buildMachineSections(m, own[i])
		if err != nil {
			return nil, nil, fmt.Errorf("the golden file of %s: %w", m.Config.Name, err)
		}
		machines = append(machines, machineSections{m, s})
	}
	return machines, served, nil
}

// buildMachineSections opens a machine's files. Its boot config comes before the files of the network boot, which repeat it.
func (o *sectionBuilder) buildMachineSections(m plan.Machine, files []outdir.File) (sectionMap, error) {
	s := sectionMap{}
	var shown []render.File
	copyOf := func(data []byte) string {
		if i := slices.IndexFunc(shown, func(f render.File) bool { return bytes.Equal(f.Data, data) }); i >= 0 && len(data) > 0 {
			return "<<a copy of " + shown[i].Name + ">>\n"
		}
		return ""
	}
	for _, f := range files {
		title, isOwn := strings.CutPrefix(f.Path, m.Folder()+"/")
		data := f.Bytes()
		s[title] = copyOf(data)
		if s[title] != "" {
			continue
		}
		name, prefix := title, ""
		if !isOwn {
			name, prefix = "the served "+path.Base(title), title+": "
		}
		shown = append(shown, render.File{Name: name, Data: data})
		if path.Base(title) != render.UserData && path.Ext(title) != path.Ext(render.IgnitionConfig) {
			s[title] = o.formatContents(data)
			continue
		}
		outline, written, err := render.SplitForDisplay(m.Profile.Format.V, data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", title, err)
		}
		s[title] = o.formatContents(outline)
		if isOwn {
			written = append(written, m.FetchedFiles()...)
		}
		for _, w := range written {
			if w.Path == node.SnippetPart {
				s[prefix+"snippets"] += "---\n" + o.formatContents(cloudinit.ReadableSnippet(w.Contents))
				continue
			}
			text := cmp.Or(copyOf(w.Contents), o.cachedFileText(w))
			if own, has := s[fileSectionTitle(w)]; has && own == text && !isOwn {
				text = "<<as in the machine's own boot config>>\n"
			}
			s[prefix+fileSectionTitle(w)] = text
		}
	}
	return s, nil
}

func fileSectionTitle(f node.File) string {
	facts := fmt.Sprintf("%04o", uint32(f.Mode.Perm()))
	if owner := cmp.Or(f.Owner, "root") + ":" + cmp.Or(f.Group, "root"); owner != "root:root" {
		facts += ", " + owner
	}
	if f.Fetched {
		facts += ", fetched"
	}
	return fmt.Sprintf("file %s (%s)", escapeLine(f.Path), facts)
}

var leadingDigestPattern = regexp.MustCompile(`(?m)^[0-9a-f]{64}`)

// cachedFileText returns the text for a file of a machine. It is made once for all machines with that file.
func (o *sectionBuilder) cachedFileText(f node.File) string {
	if o.fileTextCache[f.Path] == nil {
		o.fileTextCache[f.Path] = map[string]string{}
	}
	text, known := o.fileTextCache[f.Path][string(f.Contents)]
	if !known {
		text = o.formatFile(f)
		o.fileTextCache[f.Path][string(f.Contents)] = text
	}
	return text
}

func (o *sectionBuilder) formatFile(f node.File) string {
	if f.Path == plan.FetchList { // the files themselves are shown
		return o.formatContents(leadingDigestPattern.ReplaceAll(f.Contents, []byte("DIGEST")))
	}
	if f.Path == plan.FetchIndex {
		return plan.BundleDigestFromIndex(f.Contents) + " <<where the fetched files are in the rendezvous binary>>\n"
	}
	if path.Base(f.Path) == "muster.sh" {
		if outline := o.outlineScript(f.Contents); outline != "" {
			return outline
		}
	}
	text := o.formatContents(redact.Credentials(f.Path, templates.RestoreIndentation(f.Contents)))
	if f.Path == plan.ConfFile {
		return splitRecordFiles(text)
	}
	return text
}

// outlineScript returns muster.sh with the name of each template in the place of its lines, and notes the templates. It returns ""
// for a user's file of that name.
func (o *sectionBuilder) outlineScript(text []byte) string {
	if outline, known := o.scriptOutlines[string(text)]; known {
		return outline
	}
	lines, err := templates.LineOrigins(text)
	if err != nil {
		return ""
	}
	indented := strings.Split(string(templates.RestoreIndentation(text)), "\n")
	for i := range lines {
		lines[i].Text = indented[i]
	}
	var outline strings.Builder
	for len(lines) > 0 {
		file, part := lines[0].File, ""
		for ; len(lines) > 0 && lines[0].File == file; lines = lines[1:] {
			part += lines[0].Text + "\n"
		}
		part = escape(part)
		if file != "" {
			o.scripts[file] = part
			part = "<<" + file + ">>\n"
		}
		outline.WriteString(part)
	}
	o.scriptOutlines[string(text)] = outline.String()
	return outline.String()
}

// formatContents returns contents as the lines of a section.
func (o *sectionBuilder) formatContents(data []byte) string {
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return fmt.Sprintf("<<binary, %d bytes, sha256 %x>>\n", len(data), sha256.Sum256(data))
	}
	return o.opaqueValueReplacer.Replace(escape(string(data)))
}

// placeholderLookalikePattern matches the start of a text that reads like one of our placeholders.
var placeholderLookalikePattern = regexp.MustCompile(`<(<(?:[a-z]|U\+))`)

// escape spells out what git or an editor would change, or a terminal would obey: carriage returns and other invisible
// characters, white space at the end of a line, an empty last line, and the lack of a last line feed. Different texts stay
// different.
func escape(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		body, ended := strings.CutSuffix(line, "\n")
		out.WriteString(escapeLine(body))
		if !ended {
			out.WriteString("<<no line feed>>")
		} else if strings.TrimRight(body, " \t") != body {
			out.WriteString("<<end>>")
		}
		out.WriteString("\n")
	}
	if text == "\n" || strings.HasSuffix(text, "\n\n") {
		return strings.TrimSuffix(out.String(), "\n") + "<<end>>\n"
	}
	return out.String()
}

func escapeLine(text string) string {
	if strings.Contains(text, ">>") {
		text = placeholderLookalikePattern.ReplaceAllString(text, "<<U+003C>>$1")
	}
	var out strings.Builder
	for _, r := range text {
		if r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune("\ufeff\u2028\u2029", r)) {
			fmt.Fprintf(&out, "<<U+%04X>>", r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}
