package spec

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"muster/internal/decode"
)

// DockerHub is how the names of Docker Hub's images begin, also if people leave that out.
const DockerHub = "docker.io"

// dockerHubAliases are other names of Docker Hub. Logins and mirrors at them are meant for all its images.
var dockerHubAliases = []string{"index.docker.io", "registry-1.docker.io"}

// registryNamePattern is HOST[:PORT]. An IPv6 address is in brackets.
var registryNamePattern = regexp.MustCompile(`^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$`)

// NormalizeRegistryName returns the name of a registry as images have it: in lower case, and docker.io for each name of Docker Hub.
func NormalizeRegistryName(text string) string {
	name := strings.ToLower(text)
	if slices.Contains(dockerHubAliases, strings.TrimSuffix(name, ":443")) {
		return DockerHub
	}
	return name
}

// FindRegistryByURL returns the settings of the registry at a URL, with the name that the spec gives it. A URL without a port
// means the scheme's own, which the name may have.
func (s Scope) FindRegistryByURL(address string) (name string, found Registry, known bool) {
	u, err := url.Parse(address)
	if err != nil {
		return "", Registry{}, false
	}
	port := defaultPortSuffixes[u.Scheme]
	bare := func(name string) string { return strings.TrimSuffix(NormalizeRegistryName(name), port) }
	for _, exactly := range []bool{true, false} {
		for _, r := range s.Registries.Entries {
			if NormalizeRegistryName(r.Key) == NormalizeRegistryName(u.Host) || (!exactly && bare(r.Key) == bare(u.Host)) {
				return NormalizeRegistryName(r.Key), r.Value, true
			}
		}
	}
	return "", Registry{}, false
}

// Credentials returns the user and password of a registry. readFile reads a file next to the spec. Without a login, or with one that
// the rules refuse, both are empty.
func (r Registry) Credentials(readFile func(string) ([]byte, error)) (user string, password decode.Secret) {
	source := r.Password.Source
	if (r.Password.Text.Set && scopeRank(r.Password.Text.Path) >= scopeRank(source.Path)) || !source.Set {
		return r.Username.V, r.Password.Text.V
	}
	data, err := readFile(source.V)
	if err != nil {
		return "", decode.Secret{}
	}
	password, _, _ = parsePasswordFile(data)
	return r.Username.V, password
}

// parsePasswordFile returns the password in a file. Editors and echo put a line end behind it, and some a byte order mark in front.
// If the file cannot be one with a password, parsePasswordFile returns why, without any of its text.
func parsePasswordFile(data []byte) (password decode.Secret, what, instead string) {
	text := strings.TrimRight(strings.TrimPrefix(string(decode.ToUTF8(data)), "\ufeff"), "\r\n")
	const alone = "put only the password in it"
	switch {
	case text == "":
		return password, "is empty", alone
	case strings.ContainsAny(text, "\r\n"):
		return password, fmt.Sprintf("has %d lines, and a password is one", 1+strings.Count(text, "\n")), alone
	case !utf8.ValidString(text), strings.ContainsFunc(text, unicode.IsControl):
		return password, "is not a text", "save the password as UTF-8 text"
	default:
		return decode.NewSecret(text), "", ""
	}
}

// ExtractCertificates returns the certificates in a file as PEM, without texts and keys around them. The file is PEM or DER. If it has
// none, Certificates returns why, and what to write instead.
func ExtractCertificates(data []byte) (certificates []byte, what, instead string) {
	const convert = "name the CA's certificate, as PEM or DER"
	data = bytes.TrimPrefix(decode.ToUTF8(data), []byte("\ufeff"))
	var other string
	for rest := data; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		der := block.Bytes
		switch block.Type {
		case "CERTIFICATE", "X509 CERTIFICATE":
		case "TRUSTED CERTIFICATE": // of openssl, with its own data behind the certificate
			return nil, "has a certificate in a format of OpenSSL alone", "convert it: openssl x509 -in FILE -out NEW.crt"
		default:
			other = block.Type
			continue
		}
		if _, err := x509.ParseCertificate(der); err != nil {
			return nil, "has a damaged certificate", "copy it again, from its first line to its last"
		}
		certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if certificates != nil {
		return certificates, "", ""
	}
	if found, err := x509.ParseCertificates(data); err == nil && len(found) > 0 {
		for _, c := range found {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		}
		return certificates, "", ""
	}
	switch {
	case other == "PKCS7":
		return nil, "is a PKCS #7 bundle", "convert it: openssl pkcs7 -print_certs -in FILE -out NEW.crt"
	case other != "":
		return nil, "has no certificate, but a " + strings.ToLower(other), convert
	case bytes.Contains(data, []byte("-----BEGIN CERTIFICATE")):
		return nil, "has a damaged certificate", "copy it again, from its first line to its last"
	default:
		return nil, "has no certificate", convert
	}
}
