package kubernetes

import (
	"context"
	"net/http"
	"net/url"
)

// Get implements coredns.Cluster.
func (c *Cluster) Get(ctx context.Context, path string, into any) error {
	return c.api(ctx, http.MethodGet, path, plainJSON, nil, into)
}

// EvictSystemPod implements coredns.Cluster. The request omits apiVersion, so that each Kubernetes version uses the
// Eviction version that it serves.
func (c *Cluster) EvictSystemPod(ctx context.Context, name, uid string) error {
	type object = map[string]any
	body := object{"metadata": object{"name": name}, "deleteOptions": object{"preconditions": object{"uid": uid}}}
	err := c.api(ctx, http.MethodPost, "/api/v1/namespaces/kube-system/pods/"+url.PathEscape(name)+"/eviction", plainJSON, body, nil)
	if isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}
