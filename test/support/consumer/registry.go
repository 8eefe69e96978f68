package consumer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// RegistryServer is a registry that serves images on a machine's own loopback device.
type RegistryServer struct {
	// Name is the host of its URLs, and Address the IP address and port where it listens.
	Name, Address string
	// HTTP is true if it has no certificate.
	HTTP bool
	// Logins are USER:PASSWORD. Without any, everybody gets all images. Token is true if the server wants a token for them.
	Logins []string
	Token  bool
	// Images are paths with a tag.
	Images []string
}

// RegistryPull is an image that a runtime pulls, with the login that a pod has for it. Pause means that the runtime pulls it by
// itself, for the start of a pod.
type RegistryPull struct {
	Image, User, Password string
	Pause                 bool
}

// PullImages lets a container runtime pull images on a machine with these files, and returns a line for each pull: the image, the
// outcome, and the users to whom the servers gave it. The runtime is containerd-1.6 (Debian 12's own), containerd-1.7 or containerd-2,
// crio, which stands for the library that CRI-O pulls with, or docker-20.10.
func PullImages(tb testing.TB, runtime string, ca *CA, files map[string][]byte, servers []RegistryServer, pulls []RegistryPull) string {
	tb.Helper()
	box := sandbox{Root: tempDir(tb, ""), Files: map[string][]byte{}, Programs: []string{built(tb, "tools", "registry")}}
	hosts := "127.0.0.1 localhost\n"
	var served []map[string]any
	for _, s := range servers {
		one := map[string]any{"Name": s.Name, "Address": s.Address, "Logins": s.Logins, "Token": s.Token, "Images": s.Images}
		if !s.HTTP {
			host := hostOnly(s.Name)
			box.Files[host+".crt"], box.Files[host+".key"] = ca.Server(tb, host)
			one["Certificate"], one["Key"] = shared+"/"+host+".crt", shared+"/"+host+".key"
		}
		served = append(served, one)
		hosts += hostOnly(s.Address) + " " + hostOnly(s.Name) + "\n"
	}
	settings, err := json.Marshal(map[string]any{"Servers": served, "Pulls": pulls})
	mustDo(tb, err)
	box.Files["settings.json"] = settings
	for path, contents := range files {
		writeFile(tb, filepath.Join(box.Root, path), contents, 0o600)
	}
	writeFile(tb, filepath.Join(box.Root, "etc/hosts"), []byte(hosts), 0o644)
	command := []string{shared + "/bin/registry", shared + "/settings.json", "containerd", "/usr/bin/containerd"}
	switch runtime {
	case "containerd-1.7":
		box.Programs, command[3] = append(box.Programs, built(tb, "tools", "containerd-1.7")), shared+"/bin/containerd-1.7"
	case "containerd-2":
		box.Programs, command[3] = append(box.Programs, built(tb, "tools", "containerd")), shared+"/bin/containerd"
	case "crio":
		command = append(command[:2], "crio")
	case "docker-20.10":
		box.Layer, command = runtime, append(command[:2], "docker")
	}
	res, folder := box.run(tb, command...)
	if res.err != nil {
		log, _ := os.ReadFile(filepath.Join(folder, "runtime.log"))
		tb.Logf("the runtime says:\n%s", log)
		res.fail(tb, "pulling with "+runtime)
	}
	return res.stdout
}

func hostOnly(address string) string {
	host, _, _ := strings.Cut(address, ":")
	return host
}

// CA signs certificates for tests.
type CA struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	// PEM is its certificate.
	PEM []byte
}

// NewCA returns a CA that no system trusts.
func NewCA(tb testing.TB) *CA {
	tb.Helper()
	ca := &CA{}
	template := certificateFor("only for tests")
	template.IsCA = true
	template.BasicConstraintsValid = true
	template.KeyUsage = x509.KeyUsageCertSign
	ca.certificate = template
	ca.PEM, ca.key = ca.sign(tb, template)
	return ca
}

// Server returns a certificate and key for a host.
func (ca *CA) Server(tb testing.TB, host string) (certificate, key []byte) {
	tb.Helper()
	template := certificateFor(host)
	template.DNSNames = []string{host}
	certificate, private := ca.sign(tb, template)
	der, err := x509.MarshalECPrivateKey(private)
	mustDo(tb, err)
	return certificate, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
}

func certificateFor(name string) *x509.Certificate {
	return &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
}

// sign signs a certificate with the CA's key, or with its own if the CA has none yet.
func (ca *CA) sign(tb testing.TB, template *x509.Certificate) ([]byte, *ecdsa.PrivateKey) {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	mustDo(tb, err)
	signer := ca.key
	if signer == nil {
		signer = key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.certificate, &key.PublicKey, signer)
	mustDo(tb, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key
}
