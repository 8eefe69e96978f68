//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path"
	"strings"
	"testing"
	"time"
)

// mirror is the name that the test's own mirror has in docs/boot/air-gapped.md.
const mirror = "mirror.example.com"

// serveMirror serves files by https at an address of the machines' network and, as a registry does, the images of archives. Only the file
// authority vouches for its certificate.
func serveMirror(t testing.TB, address, authority string, files http.Handler, archives ...string) (stop func()) {
	t.Helper()
	handler := http.NewServeMux()
	handler.Handle("/", files)
	handler.Handle("/v2/", registryOf(t, archives...))
	return serveTLS(t, address, authority, handler)
}

// serveTLS serves until the case ends, and writes the certificate of its CA into the file authority.
func serveTLS(t testing.TB, address, authority string, handler http.Handler) (stop func()) {
	t.Helper()
	certificate, text := makeAuthority(t)
	must(t, os.WriteFile(authority, text, 0o644))
	listener, err := tls.Listen("tcp", address, &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12})
	must(t, err)
	server := &http.Server{Handler: siteLink.wrap(handler)}
	go func() { _ = server.Serve(listener) }() // it ends with the case
	stop = func() { server.Close() }
	t.Cleanup(stop)
	return stop
}

// makeAuthority makes an authority, and a certificate of it for the mirror and for the sites that it can stand for.
func makeAuthority(t testing.TB) (tls.Certificate, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	begin := time.Now().Add(-time.Hour)
	authority := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Muster's tests " + rand.Text()}, NotBefore: begin,
		NotAfter: begin.AddDate(0, 0, 2),
		IsCA:     true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	own, err := x509.CreateCertificate(rand.Reader, authority, authority, key.Public(), key)
	must(t, err)
	served, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(2), NotBefore: begin, NotAfter: authority.NotAfter,
		DNSNames: []string{mirror, debianHost, "*.k8s.io", "*.docker.io", "ghcr.io", "*.debian.org", "*.ubuntu.com",
			"download.docker.com"},
		IPAddresses: []net.IP{net.ParseIP(gateway)},
		KeyUsage:    x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, authority, key.Public(), key)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{served}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own})
}

const manifestType = "application/vnd.oci.image.manifest.v1+json"

// registryOf answers as a registry that has the images of docker archives. Of an image's name only the last word counts,
// so that one image is there by the names of several registries.
func registryOf(t testing.TB, archives ...string) http.Handler {
	t.Helper()
	blobs := map[string]*io.SectionReader{} // by digest
	manifests := map[string]string{}        // digests, by the last word of the name with its tag
	for _, archive := range archives {
		files := openArchive(t, archive)
		var images []archivedImage
		must(t, json.NewDecoder(files["manifest.json"]).Decode(&images))
		for _, image := range images {
			digest := image.addTo(t, blobs, files)
			for _, tag := range image.RepoTags {
				manifests[path.Base(tag)] = digest
			}
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		folder, digest := path.Split(r.URL.Path)
		mediaType := "application/octet-stream"
		if name, found := strings.CutSuffix(folder, "/manifests/"); found {
			mediaType = manifestType
			if tagged, ok := manifests[path.Base(name)+":"+digest]; ok {
				digest = tagged
			}
			w.Header().Set("Docker-Content-Digest", digest)
		}
		blob, ok := blobs[digest]
		switch {
		case r.URL.Path == "/v2/":
		case !ok:
			http.NotFound(w, r)
		default:
			w.Header().Set("Content-Type", mediaType)
			http.ServeContent(w, r, "", time.Time{}, fromStart(blob))
		}
	})
}

// archivedImage is an image in the list of a docker archive.
type archivedImage struct {
	Config           string
	RepoTags, Layers []string
}

// addTo adds what a registry has of an image, and returns the digest of its manifest.
func (i archivedImage) addTo(t testing.TB, blobs, files map[string]*io.SectionReader) string {
	t.Helper()
	type descriptor struct {
		MediaType string `json:"mediaType"`
		Digest    string `json:"digest"`
		Size      int64  `json:"size"`
	}
	add := func(mediaType string, blob *io.SectionReader) descriptor {
		sum := sha256.New()
		_, err := io.Copy(sum, fromStart(blob))
		must(t, err)
		d := descriptor{mediaType, fmt.Sprintf("sha256:%x", sum.Sum(nil)), blob.Size()}
		blobs[d.Digest] = blob
		return d
	}
	var layers []descriptor
	for _, layer := range i.Layers {
		if siteLink != nil {
			layers = append(layers, add("application/vnd.oci.image.layer.v1.tar+gzip", compressedLayer(t, files[layer])))
		} else {
			layers = append(layers, add("application/vnd.oci.image.layer.v1.tar", files[layer]))
		}
	}
	manifest, err := json.Marshal(map[string]any{"schemaVersion": 2, "mediaType": manifestType,
		"config": add("application/vnd.oci.image.config.v1+json", files[i.Config]), "layers": layers})
	must(t, err)
	return add(manifestType, io.NewSectionReader(bytes.NewReader(manifest), 0, int64(len(manifest)))).Digest
}

// fromStart returns a reader with a position of its own, because machines pull a layer at the same time.
func fromStart(blob *io.SectionReader) *io.SectionReader {
	return io.NewSectionReader(blob, 0, blob.Size())
}

// openArchive leaves the files on the disk, because the images of one case can take a gigabyte.
func openArchive(t testing.TB, name string) map[string]*io.SectionReader {
	t.Helper()
	file, err := os.Open(name)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	files := map[string]*io.SectionReader{}
	for archive := tar.NewReader(file); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		must(t, err)
		offset, err := file.Seek(0, io.SeekCurrent)
		must(t, err)
		files[header.Name] = io.NewSectionReader(file, offset, header.Size)
	}
}
