package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

const (
	rbacAPIGroup            = "rbac.authorization.k8s.io"
	clusterRoleBindingsPath = "/apis/" + rbacAPIGroup + "/v1/clusterrolebindings"
)

// EnsureAdminBinding creates a ClusterRoleBinding that gives a group the cluster-admin role, unless a binding with
// this name exists. It returns the groups of the new or existing binding.
func (c *Cluster) EnsureAdminBinding(ctx context.Context, name, group string) ([]string, error) {
	type object = map[string]any
	var binding struct {
		Subjects []struct{ Kind, Name string } `json:"subjects"`
	}
	err := c.api(ctx, http.MethodPost, clusterRoleBindingsPath, plainJSON, object{
		"apiVersion": rbacAPIGroup + "/v1", "kind": "ClusterRoleBinding",
		"metadata": object{"name": name, "labels": object{"app.kubernetes.io/managed-by": "muster"}},
		"roleRef":  object{"apiGroup": rbacAPIGroup, "kind": "ClusterRole", "name": "cluster-admin"},
		"subjects": []object{{"apiGroup": rbacAPIGroup, "kind": "Group", "name": group}},
	}, &binding)
	if isStatus(err, http.StatusConflict) {
		err = c.api(ctx, http.MethodGet, clusterRoleBindingsPath+"/"+url.PathEscape(name), plainJSON, nil, &binding)
	}
	var groups []string
	for _, s := range binding.Subjects {
		if s.Kind == "Group" {
			groups = append(groups, s.Name)
		}
	}
	return groups, err
}

// DeleteAdminBinding deletes a ClusterRoleBinding, and reports whether the binding existed. It fails if a finalizer
// delays the deletion, because the binding still grants access until then.
func (c *Cluster) DeleteAdminBinding(ctx context.Context, name string) (bool, error) {
	path := clusterRoleBindingsPath + "/" + url.PathEscape(name)
	err := c.api(ctx, http.MethodDelete, path, plainJSON, nil, nil)
	if isStatus(err, http.StatusNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var left struct{ Metadata struct{ Finalizers []string } }
	if err = c.api(ctx, http.MethodGet, path, plainJSON, nil, &left); err == nil {
		return true, rendezvous.Errorf(rendezvous.CodeForbidden, "the ClusterRoleBinding %[1]s is still there and gives its rights. It "+
			`has the finalizers %[2]q; this removes them: kubectl patch clusterrolebinding %[1]s -p '{"metadata":{"finalizers":null}}'`,
			name, left.Metadata.Finalizers)
	} else if isStatus(err, http.StatusNotFound) {
		err = nil
	}
	return true, err
}

// ErrNotSigned means that a certificate signing request (CSR) was approved, but not signed in time.
var ErrNotSigned = errors.New("the request was approved, and kube-controller-manager has not signed it")

// signingTimeout is how long SignClientCertificate waits for kube-controller-manager. It allows for a leader failover,
// which takes 15 seconds.
const signingTimeout = 20 * time.Second

// SignClientCertificate returns a PEM client certificate for a CSR that the caller has validated. It uses the
// Kubernetes CSR API, so that the audit log records the certificate. Before 1.22 that API cannot limit the lifetime,
// so the certificate is signed directly with the CA key.
func (c *Cluster) SignClientCertificate(ctx context.Context, request *x509.CertificateRequest, life time.Duration) ([]byte, error) {
	version, err := c.Version(ctx)
	if err != nil {
		return nil, err
	}
	var minor int
	if _, err := fmt.Sscanf(version, "v1.%d", &minor); err != nil {
		return nil, fmt.Errorf("the API server's version is %.40q", version)
	}
	if minor < 22 {
		return c.signWithCAKey(ctx, request, life)
	}
	type object = map[string]any
	name := "muster-" + strings.ToLower(rand.Text()[:10])
	path, made := signingRequestsPath(certificatesV1)+"/"+name, object{}
	if err := c.api(ctx, http.MethodPost, signingRequestsPath(certificatesV1), plainJSON, object{
		"apiVersion": certificatesV1, "kind": "CertificateSigningRequest", "metadata": object{"name": name},
		"spec": object{
			"request":    pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request.Raw}),
			"signerName": "kubernetes.io/kube-apiserver-client", "usages": []string{"digital signature", "client auth"},
			"expirationSeconds": int(life.Seconds()),
		},
	}, &made); err != nil {
		return nil, err
	}
	made["status"] = object{"conditions": []object{{"type": "Approved", "status": "True", "reason": "MusterOperator",
		"message": "gen kubeconfig asked for " + request.Subject.CommonName + " with the cluster's secrets."}}}
	if err := c.api(ctx, http.MethodPut, path+"/approval", plainJSON, made, nil); err != nil {
		return nil, err
	}
	for begin := time.Now(); time.Since(begin) < signingTimeout; time.Sleep(200 * time.Millisecond) {
		var now struct {
			Status struct {
				Certificate []byte `json:"certificate"`
			} `json:"status"`
		}
		if err := c.api(ctx, http.MethodGet, path, plainJSON, nil, &now); err != nil || len(now.Status.Certificate) > 0 {
			return now.Status.Certificate, err
		}
	}
	return nil, ErrNotSigned
}

// signWithCAKey signs a client certificate directly with the cluster's CA key, as "kubeadm kubeconfig user" does.
func (c *Cluster) signWithCAKey(ctx context.Context, request *x509.CertificateRequest, life time.Duration) ([]byte, error) {
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	ca, err := tls.LoadX509KeyPair(filepath.Join(c.PKI, "ca.crt"), filepath.Join(c.PKI, "ca.key"))
	if err != nil {
		return nil, fmt.Errorf("the cluster's CA: %w", err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		RawSubject: request.RawSubject, NotBefore: now.Add(-5 * time.Minute), NotAfter: now.Add(life), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.Leaf, request.PublicKey, ca.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}
