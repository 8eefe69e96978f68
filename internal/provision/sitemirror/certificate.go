package sitemirror

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"muster/internal/base/durable"
	"muster/internal/spec"
)

// keyPath returns the path of the file with the server's certificate, its CA's, and the server's key. Its name has the
// address, so that moving the mirror replaces no key that machines still trust.
func keyPath(dir string, address netip.Addr) string {
	return filepath.Join(dir, "server-"+address.String()+".pem")
}

// EnsureCertificate creates the server's key in dir and the CA certificate caFile, and reports whether it has created
// caFile. It replaces neither file, and fails if they do not belong together.
func EnsureCertificate(dir, caFile string, address netip.Addr) (created bool, err error) {
	trusted, errCA := os.ReadFile(caFile)
	if errCA != nil && !errors.Is(errCA, fs.ErrNotExist) {
		return false, errCA
	}
	keyFile := keyPath(dir, address)
	mismatch := fmt.Errorf("%s does not have the key for %s at %s: use the directory that was filled with it. For a new mirror, set "+
		"mirror.ca to the name of a new file; a running cluster then needs gen apply", dir, caFile, address)
	if _, err := os.Stat(keyFile); errors.Is(err, fs.ErrNotExist) {
		if errCA == nil {
			return false, mismatch
		}
		text, err := newServerKey(address)
		if err != nil {
			return false, err
		}
		if err := createFile(keyFile, text); err != nil {
			return false, err
		}
	}
	pair, err := tls.LoadX509KeyPair(keyFile, keyFile)
	if err != nil {
		return false, fmt.Errorf("%s: %w", keyFile, err)
	}
	ca := certificatePEM(pair.Certificate[len(pair.Certificate)-1])
	if errCA == nil {
		if certificates, _, _ := spec.ExtractCertificates(trusted); !bytes.Contains(certificates, ca) {
			return false, mismatch
		}
		return false, nil
	}
	if err := durable.Create(caFile, ca); err != nil {
		return false, err
	}
	return true, os.Chmod(caFile, 0o644)
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// newServerKey returns the contents of the file at keyPath. Machines trust the CA for all connections, so it is
// constrained to the address, and its key is discarded. The certificates are valid at any time, because an air-gapped
// machine may have a wrong clock, and could not download a renewed one.
func newServerKey(address netip.Addr) ([]byte, error) {
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	from := time.Date(1970, 1, 2, 0, 0, 0, 0, time.UTC)
	until := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	ip := net.IP(address.AsSlice())
	// Neither certificate has a common name, which TLS libraries would compare with the permitted domains.
	ca := &x509.Certificate{Subject: pkix.Name{Organization: []string{"Muster mirror CA " + rand.Text()[:8]}},
		NotBefore: from, NotAfter: until, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		PermittedDNSDomainsCritical: true, PermittedDNSDomains: []string{"invalid"},
		PermittedIPRanges: []*net.IPNet{{IP: ip, Mask: net.CIDRMask(address.BitLen(), address.BitLen())}}}
	caDER, err := x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey)
	if err != nil {
		return nil, err
	}
	ca, err = x509.ParseCertificate(caDER) // for the key ID, which Python's strict verification demands
	if err != nil {
		return nil, err
	}
	server := &x509.Certificate{Subject: pkix.Name{Organization: []string{"Muster mirror"}}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, IPAddresses: []net.IP{ip}}
	serverDER, err := x509.CreateCertificate(rand.Reader, server, ca, key.Public(), caKey)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return slices.Concat(certificatePEM(serverDER), certificatePEM(caDER),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})), nil
}
