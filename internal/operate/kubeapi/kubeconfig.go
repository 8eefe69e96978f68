package kubeapi

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"muster/internal/decode"
)

// FromKubeconfig returns a ClientConfig for the given servers, with the CA, credential and proxy of a kubeconfig's
// current context. The server in the file is never contacted, because it may belong to another cluster. Credential
// plugins are not run.
func FromKubeconfig(file string, servers []string) (ClientConfig, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return ClientConfig{}, err
	}
	objects := decode.Objects(decode.ToUTF8(text))
	if len(objects) == 0 {
		return ClientConfig{}, fmt.Errorf("%s is not a kubeconfig", file)
	}
	config := decode.Free{V: objects[0]}
	current := findKubeconfigEntry(config, "context", config.Text("current-context"))
	cluster, user := findKubeconfigEntry(config, "cluster", current.Text("cluster")),
		findKubeconfigEntry(config, "user", current.Text("user"))
	if cluster.V == nil {
		return ClientConfig{}, fmt.Errorf("%s has no current context: choose one with kubectl config use-context", file)
	}
	ca, errCA := readFileOrInlineData(file, cluster, "certificate-authority")
	certificate, errCertificate := readFileOrInlineData(file, user, "client-certificate")
	key, errKey := readFileOrInlineData(file, user, "client-key")
	if err := errors.Join(errCA, errCertificate, errKey); err != nil {
		return ClientConfig{}, fmt.Errorf("%s: %w", file, err)
	}
	access := ClientConfig{Servers: servers, Token: user.Text("token"), TLS: NewTLSConfig(ca)}
	if address := cluster.Text("proxy-url"); address != "" {
		access.Proxy, err = url.Parse(address)
		if err != nil || access.Proxy.Host == "" { // the parser's error could reveal a password
			return ClientConfig{}, fmt.Errorf("the proxy-url in %s is no URL, such as http://proxy:3128", file)
		}
	}
	if access.Token != "" {
		return access, nil
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return ClientConfig{},
			fmt.Errorf("the user in %s has neither a token nor a certificate with its key: use a control plane's admin.conf", file)
	}
	access.TLS.Certificates = []tls.Certificate{pair}
	return access, nil
}

// NewTLSConfig returns a TLS configuration that accepts API servers signed by ca, at any address. It verifies the name
// "kubernetes", which kubeadm puts into every API server certificate.
func NewTLSConfig(ca []byte) *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca) // with an empty pool no server is accepted
	return &tls.Config{RootCAs: pool, ServerName: "kubernetes"}
}

func findKubeconfigEntry(config decode.Free, kind, name string) decode.Free {
	for _, item := range config.Below(kind + "s").Items() {
		if item.Text("name") == name {
			return item.Below(kind)
		}
	}
	return decode.Free{}
}

func readFileOrInlineData(kubeconfig string, block decode.Free, key string) ([]byte, error) {
	file := block.Text(key)
	if file == "" {
		return base64.StdEncoding.DecodeString(block.Text(key + "-data"))
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(filepath.Dir(kubeconfig), file)
	}
	return os.ReadFile(file)
}
