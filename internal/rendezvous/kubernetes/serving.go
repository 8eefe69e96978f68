package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

// servingWatchTimeout is the duration of one watch on CSRs. Each watch starts by listing all existing CSRs, so failed
// approvals are retried.
const servingWatchTimeout = 30 * time.Second

const (
	certificatesV1      = "certificates.k8s.io/v1" // Kubernetes 1.19 and later
	certificatesV1beta1 = "certificates.k8s.io/v1beta1"
)

func signingRequestsPath(apiVersion string) string {
	return "/apis/" + apiVersion + "/certificatesigningrequests"
}

// signingRequest holds the fields of a CertificateSigningRequest (CSR) that this package uses.
type signingRequest struct {
	APIVersion string `json:"apiVersion"`
	Metadata   struct {
		Name            string `json:"name"`
		UID             string `json:"uid"`
		ResourceVersion string `json:"resourceVersion"`
	} `json:"metadata"`
	Spec struct {
		Request    []byte   `json:"request"`
		SignerName string   `json:"signerName"`
		Usages     []string `json:"usages"`
		Username   string   `json:"username"`
		Groups     []string `json:"groups"`
	} `json:"spec"`
	Status struct {
		Conditions []any `json:"conditions"` // empty until the request is approved or denied
	} `json:"status"`
}

// parsePendingServingRequest parses a CSR, and reports whether it is a pending request for a kubelet serving
// certificate. Before Kubernetes 1.18, CSRs have no signer name, so the user name and usages identify such a request.
func parsePendingServingRequest(object []byte) (rendezvous.ServingRequest, bool, error) {
	var r signingRequest
	if err := json.Unmarshal(object, &r); err != nil {
		return rendezvous.ServingRequest{}, false, fmt.Errorf("a request for a serving certificate: %w", err)
	}
	serving := r.Spec.SignerName == rendezvous.ServingSigner ||
		(r.Spec.SignerName == "" && strings.HasPrefix(r.Spec.Username, "system:node:") && slices.Contains(r.Spec.Usages, "server auth"))
	if !serving || len(r.Status.Conditions) > 0 {
		return rendezvous.ServingRequest{}, false, nil
	}
	return rendezvous.ServingRequest{Name: r.Metadata.Name, UID: r.Metadata.UID, Signer: rendezvous.ServingSigner, User: r.Spec.Username,
		Groups: r.Spec.Groups, Usages: r.Spec.Usages, PEM: r.Spec.Request, Object: object}, true, nil
}

// ServingRequests implements rendezvous.Cluster. It streams the CSRs from a watch, because a list would be large when
// many machines join.
func (c *Cluster) ServingRequests(ctx context.Context, answer func(rendezvous.ServingRequest) error) error {
	a, err := c.access()
	if err != nil {
		return err
	}
	a.http.Timeout = servingWatchTimeout + callTimeout
	response, err := getWithVersionFallback(func(path string) (*http.Response, error) {
		return send(ctx, a.http, http.MethodGet, fmt.Sprintf("%s%s&watch=true&resourceVersion=0&timeoutSeconds=%d", a.server, path,
			int(servingWatchTimeout.Seconds())), plainJSON, nil)
	})
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // The body is only read, so a Close error is irrelevant.
	for events := json.NewDecoder(response.Body); ; {
		var event struct {
			Type   string          `json:"type"`
			Object json.RawMessage `json:"object"`
		}
		switch err := events.Decode(&event); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // the watch has timed out
			return nil
		case err != nil:
			return fmt.Errorf("the requests for serving certificates: %w", err)
		case event.Type == "ERROR":
			return errors.New("the requests for serving certificates: the API server ended the watch")
		case event.Type == "DELETED":
			continue
		}
		r, pending, err := parsePendingServingRequest(event.Object)
		if err != nil {
			return err
		}
		if !pending {
			continue
		}
		if err := answer(r); err != nil {
			return err
		}
	}
}

// getWithVersionFallback calls get with the v1 API path of serving CSRs, and falls back to v1beta1 before Kubernetes
// 1.19. The fallback has no signer selector, because servers before 1.18 do not support it.
func getWithVersionFallback[T any](get func(path string) (T, error)) (T, error) {
	answer, err := get(signingRequestsPath(certificatesV1) + "?fieldSelector=" +
		url.QueryEscape("spec.signerName="+rendezvous.ServingSigner))
	if isStatus(err, http.StatusNotFound) {
		return get(signingRequestsPath(certificatesV1beta1) + "?")
	}
	return answer, err
}

// AnswerServing implements rendezvous.Cluster. It sends back exactly the object that was checked. The object has a uid
// and a resourceVersion, so the API server rejects the update if the CSR was changed or recreated in the meantime.
func (c *Cluster) AnswerServing(ctx context.Context, request rendezvous.ServingRequest, refusal error) (bool, error) {
	var r signingRequest
	var object map[string]any
	if err := errors.Join(json.Unmarshal(request.Object, &r), json.Unmarshal(request.Object, &object)); err != nil {
		return false, err
	}
	if r.Metadata.UID == "" || r.Metadata.ResourceVersion == "" {
		return false, fmt.Errorf("the request %s has no uid or no resourceVersion", r.Metadata.Name)
	}
	status, _ := object["status"].(map[string]any)
	if status == nil {
		status = map[string]any{}
		object["status"] = status
	}
	condition := map[string]string{"type": "Approved", "status": "True", "reason": "MusterRendezvous",
		"message": "The rendezvous knows the name and the address as the node's."}
	if refusal != nil {
		condition["type"], condition["message"] = "Denied", refusal.Error()
	}
	status["conditions"] = []any{condition}
	path := signingRequestsPath(r.APIVersion) + "/" + url.PathEscape(r.Metadata.Name) + "/approval"
	err := c.api(ctx, http.MethodPut, path, plainJSON, object, nil)
	if isStatus(err, http.StatusConflict) || isStatus(err, http.StatusNotFound) {
		return false, nil
	}
	return err == nil, err
}

// csrPageSize is the number of CSRs in one page of a list. A CSR is about 2 KB.
const csrPageSize = 500

// DenyServing implements rendezvous.Cluster.
func (c *Cluster) DenyServing(ctx context.Context, node string, refusal error) error {
	type list struct {
		APIVersion string `json:"apiVersion"`
		Metadata   struct {
			Continue string `json:"continue"`
		} `json:"metadata"`
		Items []map[string]any `json:"items"`
	}
	for next := ""; ; {
		page, err := getWithVersionFallback(func(path string) (page list, err error) {
			path += fmt.Sprintf("&limit=%d&continue=%s", csrPageSize, url.QueryEscape(next))
			err = c.api(ctx, http.MethodGet, path, plainJSON, nil, &page)
			return page, err
		})
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			item["apiVersion"], item["kind"] = page.APIVersion, "CertificateSigningRequest" // list items omit both fields
			object, err := json.Marshal(item)
			if err != nil {
				return err
			}
			r, pending, err := parsePendingServingRequest(object)
			if err != nil {
				return err
			}
			if !pending || r.User != "system:node:"+node {
				continue
			}
			if _, err := c.AnswerServing(ctx, r, refusal); err != nil {
				return err
			}
		}
		if next = page.Metadata.Continue; next == "" {
			return nil
		}
	}
}

// APIServer implements rendezvous.Cluster. It returns the hosts in the API server's certificate and the host in
// admin.conf. It includes the certificate's common name, because old clients treat that as a host name.
func (c *Cluster) APIServer() (rendezvous.APIServerHosts, error) {
	var api rendezvous.APIServerHosts
	a, err := c.access()
	if err != nil {
		return api, err
	}
	server, err := url.Parse(a.server)
	if err != nil {
		return api, fmt.Errorf("%s: %w", c.AdminConf, err)
	}
	certificate, err := readCertificate(filepath.Join(c.PKI, "apiserver.crt"))
	if err != nil {
		return api, fmt.Errorf("the API server's certificate: %w", err)
	}
	for _, ip := range certificate.IPAddresses {
		address, _ := netip.AddrFromSlice(ip) // never fails: crypto/x509 accepts only 4 or 16 bytes
		api.Addresses = append(api.Addresses, address.Unmap())
	}
	for _, host := range append(certificate.DNSNames, certificate.Subject.CommonName, server.Hostname()) {
		if address, err := netip.ParseAddr(host); err == nil {
			api.Addresses = append(api.Addresses, address.Unmap())
		} else if host != "" {
			api.Names = append(api.Names, host)
		}
	}
	return api, nil
}

// ServiceNamespaces implements rendezvous.Cluster.
func (c *Cluster) ServiceNamespaces(ctx context.Context, name string) ([]string, error) {
	var list struct {
		Items []struct {
			Metadata struct {
				Namespace string `json:"namespace"`
			} `json:"metadata"`
		} `json:"items"`
	}
	err := c.api(ctx, http.MethodGet, "/api/v1/services?resourceVersion=0&fieldSelector="+url.QueryEscape("metadata.name="+name), plainJSON,
		nil, &list)
	var namespaces []string
	for _, item := range list.Items {
		namespaces = append(namespaces, item.Metadata.Namespace)
	}
	return namespaces, err
}
