// Package installsh encodes a node.Config as install.sh, the script for a machine whose OS is already installed, and
// reads such a script back. The caller supplies the script's shell code. Start reading at Encode and Read.
//
// A script has these parts, in this order:
//
//   - A header. Its second line has the SHA-256 of all other lines.
//   - The shell code.
//   - The settings, as assignments of quoted values.
//   - The call of main, and exit.
//   - The files, as comments that bash never reads. A line that begins with "#=" has a file's mode, owner, encoding,
//     SHA-256 and path. The following lines, which begin with "#|", are the file's contents.
package installsh

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"muster/internal/base/shell"
	"muster/internal/node"
)

const (
	shebangLine        = "#!/bin/bash\n"
	checksumLineFormat = "CHECKSUM=%x # The SHA-256 of all other lines.\n"
	introCommentFormat = "# This script makes an installed machine the Kubernetes node %s.\n"
	settingsMarker     = "\n# ---- The settings of this node.\n"
	filesMarker        = "\nmain \"$@\"\nexit\n\n# ---- The files of this node.\n"

	fileHeaderPrefix = "#= "
	contentsPrefix   = "#|"

	encodingText   = "text"
	encodingBase64 = "base64"
	// encodingGzip is gzip followed by base64. It is used for binaries.
	encodingGzip = "gzip"
	// bytesPerBase64Line is the number of input bytes that one line of base64 encodes.
	bytesPerBase64Line = 720
)

// Encode returns install.sh for cfg. The render package must have validated cfg.
func Encode(code []byte, cfg node.Config, installation node.Installation) []byte {
	body := fmt.Appendf(nil, introCommentFormat, cfg.Hostname)
	body = append(body, code...)
	body = append(body, settingsMarker...)
	body = appendSettings(body, newScriptSettings(cfg, installation))
	body = append(body, filesMarker...)
	for _, f := range AllFiles(cfg) {
		body = appendFile(body, f)
	}
	for _, p := range cfg.Programs { // Binaries come last, so that the script finds the other files without reading megabytes.
		body = appendFileHeader(body, node.File{Path: p.Path, Mode: p.Mode}, encodingGzip, p.SHA256)
		body = appendBase64(body, p.Gzip)
	}
	return slices.Concat([]byte(shebangLine), formatChecksumLine(body), body)
}

// formatChecksumLine returns the script's second line, which has the SHA-256 of the shebang line and body.
func formatChecksumLine(body []byte) []byte {
	sum := sha256.New()
	sum.Write([]byte(shebangLine))
	sum.Write(body)
	return fmt.Appendf(nil, checksumLineFormat, sum.Sum(nil))
}

// AllFiles returns all files that the script writes, including the files of systemd units.
func AllFiles(cfg node.Config) []node.File {
	files := slices.Clone(cfg.Files)
	for _, u := range cfg.Units {
		files = append(files, u.Files()...)
	}
	return files
}

// scriptSettings holds the values of the script's shell variables. The link* slices are parallel arrays, and so are
// the user* slices.
type scriptSettings struct {
	node.Installation
	hostname, start                          string
	removesRules, disablesSwap               string
	savedPaths, linkPaths, linkTargets       []string
	enabledUnits, disabledUnits, maskedUnits []string
	userNames, userShells, userOwnGroups     []string
	userPasswords, userGroups, userKeysLines []string
}

// shellVariable binds a variable name in the script to a field of scriptSettings. Exactly one of text and list is set.
type shellVariable struct {
	name string
	text *string
	list *[]string
}

func (s *scriptSettings) variables() []shellVariable {
	return []shellVariable{
		{name: "NODE_NAME", text: &s.hostname},
		{name: "ADDRESSES", list: &s.Addresses},
		{name: "NODE_ARCHITECTURE", text: &s.Architecture},
		{name: "OS_RELEASES", list: &s.OSReleases},
		{name: "FIREWALL_MANAGER", text: &s.FirewallManager},
		{name: "OPEN_PORTS", list: &s.OpenPorts},
		{name: "OPEN_UDP_PORTS", list: &s.OpenUDPPorts},
		{name: "PUBLIC_PORTS", list: &s.PublicPorts},
		{name: "TRUSTED_NETWORKS", list: &s.TrustedNetworks},
		{name: "ALLOWED_NETWORKS", list: &s.AllowedNetworks},
		{name: "KNOWN_FIREWALLS", list: &s.KnownFirewalls},
		{name: "NEEDED_TRAFFIC", list: &s.Traffic.Needed},
		{name: "POD_ADDRESSES", list: &s.Traffic.PodAddresses},
		{name: "POD_NIC", text: &s.Traffic.PodNIC},
		{name: "CNI_FORWARD_OPTION", text: &s.Traffic.CNIForwardOption},
		{name: "REMOVES_RULES", text: &s.removesRules},
		{name: "DISABLES_SWAP", text: &s.disablesSwap},
		{name: "SAVED_PATHS", list: &s.savedPaths},
		{name: "LINK_PATHS", list: &s.linkPaths},
		{name: "LINK_TARGETS", list: &s.linkTargets},
		{name: "START", text: &s.start},
		{name: "UNITS_ON", list: &s.enabledUnits},
		{name: "UNITS_OFF", list: &s.disabledUnits},
		{name: "UNITS_MASKED", list: &s.maskedUnits},
		{name: "USER_NAMES", list: &s.userNames},
		{name: "USER_SHELLS", list: &s.userShells},
		{name: "USER_OWN_GROUPS", list: &s.userOwnGroups},
		{name: "USER_PASSWORDS", list: &s.userPasswords},
		{name: "USER_GROUPS", list: &s.userGroups},
		{name: "USER_KEYS", list: &s.userKeysLines},
	}
}

func newScriptSettings(cfg node.Config, installation node.Installation) *scriptSettings {
	s := &scriptSettings{
		Installation: installation, hostname: cfg.Hostname, start: cfg.Start, savedPaths: cfg.Originals,
		removesRules: strconv.FormatBool(installation.RemovesRules), disablesSwap: strconv.FormatBool(installation.DisablesSwap),
	}
	for _, l := range cfg.Symlinks {
		s.linkPaths = append(s.linkPaths, l.Path)
		s.linkTargets = append(s.linkTargets, l.Target)
	}
	for _, u := range cfg.Units {
		switch {
		case u.Name == cfg.Start:
		case u.Mask:
			s.maskedUnits = append(s.maskedUnits, u.Name)
		case u.Enabled != nil && *u.Enabled:
			s.enabledUnits = append(s.enabledUnits, u.Name)
		case u.Enabled != nil:
			s.disabledUnits = append(s.disabledUnits, u.Name)
		}
	}
	for _, u := range cfg.Users {
		s.userNames = append(s.userNames, u.Name)
		s.userShells = append(s.userShells, u.Shell)
		s.userOwnGroups = append(s.userOwnGroups, strconv.FormatBool(!u.NoOwnGroup))
		s.userPasswords = append(s.userPasswords, u.PasswordHash)
		s.userGroups = append(s.userGroups, strings.Join(u.Groups, " "))
		s.userKeysLines = append(s.userKeysLines, strings.Join(u.SSHAuthorizedKeys, "\n"))
	}
	return s
}

func appendSettings(to []byte, s *scriptSettings) []byte {
	for _, v := range s.variables() {
		if v.text != nil {
			to = fmt.Appendf(to, "%s=%s\n", v.name, shell.Quote(*v.text))
			continue
		}
		var words []string
		for _, item := range *v.list {
			words = append(words, shell.Quote(item))
		}
		to = fmt.Appendf(to, "%s=(%s)\n", v.name, strings.Join(words, " "))
	}
	return to
}

func appendFile(to []byte, f node.File) []byte {
	digest := fmt.Sprintf("%x", sha256.Sum256(f.Contents))
	if !isPrintableText(f.Contents) {
		return appendBase64(appendFileHeader(to, f, encodingBase64, digest), f.Contents)
	}
	to = appendFileHeader(to, f, encodingText, digest)
	for line := range bytes.Lines(f.Contents) {
		to = append(to, contentsPrefix...)
		to = append(to, line...)
	}
	return to
}

// isPrintableText reports whether contents is UTF-8 text that ends with a line feed, and has no control characters
// except tabs and line feeds.
func isPrintableText(contents []byte) bool {
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	return bytes.HasSuffix(contents, []byte("\n")) && utf8.Valid(contents) && !bytes.ContainsFunc(contents, isControl)
}

func appendFileHeader(to []byte, f node.File, encoding, digest string) []byte {
	owner := cmp.Or(f.Owner, "root") + ":" + cmp.Or(f.Group, "root")
	return fmt.Appendf(to, "\n%s%04o %s %s %s %s\n", fileHeaderPrefix, f.Mode.Perm(), owner, encoding, digest, f.Path)
}

func appendBase64(to, data []byte) []byte {
	for line := range slices.Chunk(data, bytesPerBase64Line) {
		to = append(to, contentsPrefix...)
		to = base64.StdEncoding.AppendEncode(to, line)
		to = append(to, '\n')
	}
	return to
}
