package plan

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"fmt"
	"path"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/profiles"
)

// updateCATrustLine is a line of muster-prepare.service. The step trust comes too late for the scripts that the machine
// fetches, because it is one of them.
const updateCATrustLine = "ExecStartPre=-/bin/sh -c 'update-ca-trust || update-ca-certificates'\n"

// trustAnchorGlob returns the pattern of the files from which a system takes CAs, or "" if its profile does not say.
func trustAnchorGlob(p *profiles.Profile) string {
	return cmp.Or(p.Paths.TrustedCAs.V, packageManagers[p.Packages.Manager.V].anchors)
}

// IsTrustAnchor reports whether a system takes CAs from a file. Debian also looks into folders below its own.
func IsTrustAnchor(p *profiles.Profile, file string) bool {
	pattern := trustAnchorGlob(p)
	dir, suffix, starred := strings.Cut(pattern, "*")
	name, inside := strings.CutPrefix(file, dir)
	return starred && inside && strings.HasSuffix(name, suffix) &&
		(!strings.Contains(name, "/") || pattern == packageManagers["apt"].anchors)
}

// isInTrustAnchorDir reports whether a file is in the folder from which this system or another one takes CAs.
func (m *machine) isInTrustAnchorDir(file string) bool {
	for _, manager := range packageManagers {
		if strings.HasPrefix(file, path.Dir(manager.anchors)+"/") {
			return true
		}
	}
	return IsTrustAnchor(m.profile, file)
}

// planTrustedCAs puts trustedCAs where the system takes CAs from. It does the same with a copy of each file of the spec that
// is meant as a CA, but that this system would not take, because of its folder, its suffix or its encoding.
func (m *machine) planTrustedCAs() {
	for _, name := range m.TrustedCAs.Items {
		data, err := m.ReadFile(name.V)
		if err != nil {
			m.problems.Errorf(name.At, "name a file next to the spec", "the certificate cannot be read: %v", err)
		}
		m.addTrustAnchors(data, name.At)
	}
	for _, f := range m.AllFiles() {
		if !m.isInTrustAnchorDir(f.Path.V) {
			continue
		}
		contents := []byte(m.contentsOf(f))
		isPEM := len(contents) == 0 || bytes.Contains(contents, []byte("-----BEGIN")) // a URL or a link is taken for PEM
		switch {
		case IsTrustAnchor(m.profile, f.Path.V) && isPEM:
			m.trustFiles = append(m.trustFiles, f.Path.V)
		case f.Link.Set && path.IsAbs(f.Link.V):
			m.addSymlink(node.Symlink{Path: m.allocateTrustAnchorPath(f.Path.At), Target: f.Link.V, At: f.Path.At})
		case isURL(f.Source.V):
			copied := spec.File{Source: f.Source, SHA256: f.SHA256}
			copied.Path.V = m.allocateTrustAnchorPath(f.Path.At)
			m.downloads = append(m.downloads, copied)
		default:
			m.addTrustAnchors(contents, f.Path.At)
		}
	}
	m.conf.setList("TRUST_FILES", m.trustFiles)
}

// addTrustAnchors writes a file for each certificate, because OpenSSL finds none in a file that has several.
func (m *machine) addTrustAnchors(data []byte, at problem.At) {
	certificates, _, _ := spec.ExtractCertificates(data) // the rules refuse a file of trustedCAs without one
	for block, rest := pem.Decode(certificates); block != nil; block, rest = pem.Decode(rest) {
		m.addText(m.allocateTrustAnchorPath(at), string(pem.EncodeToMemory(block)), at)
	}
}

// allocateTrustAnchorPath returns a path for one more CA, and notes it.
func (m *machine) allocateTrustAnchorPath(at problem.At) string {
	dir, suffix, starred := strings.Cut(trustAnchorGlob(m.profile), "*")
	if !starred {
		m.problems.Errorf(at, "set paths.trustedCAs in the profile, such as /etc/ssl/certs/*.pem",
			"profile %s does not define where its OS reads CAs from", m.profile.Name.V)
	}
	file := fmt.Sprintf("%smuster-%d%s", dir, len(m.trustFiles)+1, cmp.Or(suffix, ".crt"))
	m.trustFiles = append(m.trustFiles, file)
	return file
}
