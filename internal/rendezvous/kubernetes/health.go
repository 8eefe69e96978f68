package kubernetes

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

// NodeReadiness maps each Node's name to whether the Node is Ready. It requests the Table format of kubectl get nodes,
// because the full objects of a large cluster take many megabytes.
func (c *Cluster) NodeReadiness(ctx context.Context) (map[string]bool, error) {
	var table struct {
		Rows []struct {
			Cells []any `json:"cells"` // the name, then a status such as "Ready,SchedulingDisabled"
		} `json:"rows"`
	}
	if err := c.api(ctx, http.MethodGet, "/api/v1/nodes?includeObject=None", "application/json;as=Table;g=meta.k8s.io;v=v1", nil,
		&table); err != nil {
		return nil, fmt.Errorf("%s: %w", rendezvous.APIUnreachablePrefix, err)
	}
	ready := map[string]bool{}
	for _, row := range table.Rows {
		if len(row.Cells) > 1 {
			ready[fmt.Sprint(row.Cells[0])] = slices.Contains(strings.Split(fmt.Sprint(row.Cells[1]), ","), "Ready")
		}
	}
	return ready, nil
}

// NodesWithoutHeartbeatSince returns the nodes whose kubelet has not renewed its Lease since the given time. Renewal
// times come from the kubelets' clocks.
func (c *Cluster) NodesWithoutHeartbeatSince(ctx context.Context, since time.Time) (names []string, err error) {
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Spec     struct{ RenewTime time.Time }
		}
	}
	err = c.api(ctx, http.MethodGet, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", plainJSON, nil, &list)
	for _, lease := range list.Items {
		if lease.Spec.RenewTime.Before(since) {
			names = append(names, lease.Metadata.Name)
		}
	}
	return names, err
}

// These are the certificates that kubeadm creates in the PKI directory.
var (
	kubeadmCertificateFiles = []string{"apiserver.crt", "apiserver-etcd-client.crt", "apiserver-kubelet-client.crt",
		"front-proxy-client.crt",
		"etcd/server.crt", "etcd/peer.crt", "etcd/healthcheck-client.crt"}
	kubeadmCAFiles = []string{"ca.crt", "front-proxy-ca.crt", "etcd/ca.crt"}
)

// EarliestExpiringCertificates returns the certificate that expires first, and the CA that expires first. It considers
// kubeadm's certificates and the client certificate in admin.conf.
func (c *Cluster) EarliestExpiringCertificates() (first, ca rendezvous.CertificateHealth, err error) {
	a, err := c.access()
	if err != nil {
		return first, ca, err
	}
	first = rendezvous.CertificateHealth{File: filepath.Base(c.AdminConf), NotBefore: a.own.NotBefore, NotAfter: a.own.NotAfter}
	for _, name := range slices.Concat(kubeadmCertificateFiles, kubeadmCAFiles) {
		certificate, err := readCertificate(filepath.Join(c.PKI, name))
		if errors.Is(err, fs.ErrNotExist) { // the user may have skipped a kubeadm phase
			continue
		}
		if err != nil {
			return first, ca, err
		}
		if certificate.NotAfter.Before(first.NotAfter) {
			first = rendezvous.CertificateHealth{File: name, NotBefore: certificate.NotBefore, NotAfter: certificate.NotAfter}
		}
		if slices.Contains(kubeadmCAFiles, name) && (ca.File == "" || certificate.NotAfter.Before(ca.NotAfter)) {
			ca = rendezvous.CertificateHealth{File: name, NotAfter: certificate.NotAfter}
		}
	}
	return first, ca, nil
}

func readCertificate(path string) (*x509.Certificate, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s: no certificate in PEM", path)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return certificate, nil
}

// Endpoint returns the API's HOST:PORT and the cluster's CA from admin.conf.
func (c *Cluster) Endpoint() (endpoint string, ca []byte, err error) {
	a, err := c.access()
	return strings.TrimPrefix(a.server, "https://"), a.ca, err
}
