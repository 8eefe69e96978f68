package installsh

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/node"
	"muster/internal/render/payload"
)

// IsScript reports whether data starts with the header of install.sh.
func IsScript(data []byte) bool { return bytes.HasPrefix(data, []byte(shebangLine+"CHECKSUM=")) }

// Read is the inverse of Encode. Unit files are returned as ordinary files, so the returned units have only a name and
// a state. Errors never quote file contents.
func Read(code, script []byte) (node.Config, node.Installation, error) {
	assignments, stored, err := splitScript(code, script)
	if err != nil {
		return node.Config{}, node.Installation{}, err
	}
	s, err := readSettings(string(assignments))
	if err != nil {
		return node.Config{}, node.Installation{}, err
	}
	cfg, err := s.config()
	if err != nil {
		return node.Config{}, node.Installation{}, err
	}
	for _, section := range bytes.Split(stored, []byte("\n"+fileHeaderPrefix))[1:] {
		if err := readFile(section, &cfg); err != nil {
			return node.Config{}, node.Installation{}, err
		}
	}
	return cfg, s.Installation, nil
}

// splitScript verifies a script's header and shell code, and returns the settings section and the files section.
func splitScript(code, script []byte) (assignments, stored []byte, err error) {
	lines := bytes.SplitAfterN(script, []byte("\n"), 3)
	if len(lines) < 3 || string(lines[0]) != shebangLine || !bytes.Equal(lines[1], formatChecksumLine(lines[2])) {
		return nil, nil, errors.New("the checksum is wrong")
	}
	comments, rest, found := bytes.Cut(lines[2], slices.Concat(code, []byte(settingsMarker)))
	if !found {
		return nil, nil, errors.New("the code is missing")
	}
	for line := range bytes.Lines(comments) {
		if line[0] != '#' {
			return nil, nil, errors.New("the header has more than comments")
		}
	}
	assignments, stored, found = bytes.Cut(rest, []byte(filesMarker))
	if !found {
		return nil, nil, errors.New("main is not called")
	}
	return assignments, stored, nil
}

// readSettings parses the settings section as bash does. It rejects anything that bash would expand or run.
func readSettings(text string) (*scriptSettings, error) {
	s := &scriptSettings{}
	variables := s.variables()
	assignments, others, err := shell.ParseAssignments(text)
	// The parser's error is dropped, because it may quote a password hash.
	if err != nil || len(others) > 0 || len(assignments) != len(variables) {
		return nil, errors.New("the settings are not plain assignments")
	}
	for i, v := range variables {
		a := assignments[i]
		switch {
		case a.Name != v.name || a.IsArray != (v.list != nil):
			return nil, fmt.Errorf("the setting %s is missing", v.name)
		case a.IsArray:
			*v.list = a.Values
		default:
			*v.text = strings.Join(a.Values, "")
		}
	}
	s.RemovesRules = s.removesRules == "true"
	s.DisablesSwap = s.disablesSwap == "true"
	return s, nil
}

// config converts the settings to a node.Config without files.
func (s *scriptSettings) config() (node.Config, error) {
	if !haveSameLength(s.linkPaths, s.linkTargets) ||
		!haveSameLength(s.userNames, s.userShells, s.userOwnGroups, s.userPasswords, s.userGroups, s.userKeysLines) {
		return node.Config{}, errors.New("the lists of links or users differ in length")
	}
	cfg := node.Config{Hostname: s.hostname, Start: s.start, Originals: s.savedPaths}
	for i, path := range s.linkPaths {
		cfg.Symlinks = append(cfg.Symlinks, node.Symlink{Path: path, Target: s.linkTargets[i]})
	}
	for _, name := range append(s.enabledUnits, s.start) {
		cfg.Units = append(cfg.Units, node.Unit{Name: name, Enabled: new(true)})
	}
	for _, name := range s.disabledUnits {
		cfg.Units = append(cfg.Units, node.Unit{Name: name, Enabled: new(false)})
	}
	for _, name := range s.maskedUnits {
		cfg.Units = append(cfg.Units, node.Unit{Name: name, Mask: true})
	}
	for i, name := range s.userNames {
		cfg.Users = append(cfg.Users, node.User{
			Name: name, Shell: s.userShells[i], NoOwnGroup: s.userOwnGroups[i] == "false", PasswordHash: s.userPasswords[i],
			Groups:            strings.Fields(s.userGroups[i]),
			SSHAuthorizedKeys: strings.FieldsFunc(s.userKeysLines[i], func(r rune) bool { return r == '\n' }),
		})
	}
	return cfg, nil
}

func haveSameLength(first []string, others ...[]string) bool {
	return !slices.ContainsFunc(others, func(other []string) bool { return len(other) != len(first) })
}

// readFile parses one file or binary and adds it to cfg. section starts after the fileHeaderPrefix.
func readFile(section []byte, cfg *node.Config) error {
	heading, lines, _ := bytes.Cut(section, []byte("\n"))
	words := strings.SplitN(string(heading), " ", 5)
	if len(words) < 5 {
		return errors.New("the heading of a file is incomplete")
	}
	encoding := words[2]
	digest := words[3]
	path := words[4]
	mode, err := strconv.ParseUint(words[0], 8, 9)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	contents, err := decodeLines(lines, encoding)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	actual := fmt.Sprintf("%x", sha256.Sum256(contents))
	if encoding == encodingGzip {
		p := node.Program{Path: path, Mode: fs.FileMode(mode), Gzip: contents}
		if p.SHA256, p.Size, err = payload.Measure(contents, payload.ProgramLimit); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		actual = p.SHA256
		cfg.Programs = append(cfg.Programs, p)
	} else {
		owner, group, _ := strings.Cut(words[1], ":")
		cfg.Files = append(cfg.Files, node.File{Path: path, Mode: fs.FileMode(mode), Owner: owner, Group: group, Contents: contents})
	}
	if actual != digest {
		return fmt.Errorf("%s: the digest is wrong", path)
	}
	return nil
}

func decodeLines(lines []byte, encoding string) ([]byte, error) {
	var text []byte
	for line := range bytes.Lines(lines) {
		rest, isContents := bytes.CutPrefix(line, []byte(contentsPrefix))
		if !isContents {
			return nil, errors.New("a line is not marked as contents")
		}
		text = append(text, rest...)
	}
	switch encoding {
	case encodingText:
		return text, nil
	case encodingBase64, encodingGzip:
		return payload.FromBase64(string(text))
	default:
		return nil, fmt.Errorf("the encoding %s is unknown", encoding)
	}
}
