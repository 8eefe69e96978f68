package kubeapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// serverSideApplyBody marks a request body as a server-side apply, which has its own content type.
type serverSideApplyBody Object

// strategicMergeBody marks a request body as a strategic merge patch, which merges the items of lists by their keys.
type strategicMergeBody Object

func patchContentType(body any) string {
	switch body.(type) {
	case serverSideApplyBody:
		return "application/apply-patch+yaml"
	case strategicMergeBody:
		return "application/strategic-merge-patch+json"
	}
	return "application/merge-patch+json"
}

// isServerBusy reports whether the API server or etcd is briefly unavailable. It is false for the failure of a webhook
// or an aggregated API, which may be down permanently.
func (s *StatusError) isServerBusy(int) bool {
	return s.Code == http.StatusTooManyRequests || s.Code == http.StatusBadGateway || s.Code == http.StatusGatewayTimeout ||
		strings.Contains(s.Message, "etcdserver: leader changed") || strings.Contains(s.Message, "etcdserver: request timed out")
}

// DryRunApply performs a dry run of a server-side apply. It does not retry if a webhook or an aggregated API is down.
func (c *Client) DryRunApply(ctx context.Context, path, manager string, force bool, o Object, into any) error {
	path += fmt.Sprintf("?dryRun=All&fieldManager=%s&force=%t", manager, force)
	return c.sendWithRetries(ctx, http.MethodPatch, path, serverSideApplyBody(o), into, (*StatusError).isServerBusy)
}

// ForceApply performs a server-side apply that takes over conflicting fields from other managers.
func (c *Client) ForceApply(ctx context.Context, path, manager string, o Object) error {
	return c.Do(ctx, http.MethodPatch, path+"?force=true&fieldManager="+manager, serverSideApplyBody(o), nil)
}

// GetFailFast is like Get, but does not retry if a webhook or an aggregated API is down.
func (c *Client) GetFailFast(ctx context.Context, path string, into any) error {
	return c.sendWithRetries(ctx, http.MethodGet, path, nil, into, (*StatusError).isServerBusy)
}

// PatchFailFast is like Patch, but does not retry if a webhook or an aggregated API is down.
func (c *Client) PatchFailFast(ctx context.Context, path string, patch Object) error {
	return c.sendWithRetries(ctx, http.MethodPatch, path, patch, nil, (*StatusError).isServerBusy)
}

// SetPodCondition sets one condition in a pod's status, and keeps the others. It does not retry if a webhook is down.
func (c *Client) SetPodCondition(ctx context.Context, pod Pod, condition Object) error {
	patch := strategicMergeBody{"status": Object{"conditions": []Object{condition}}}
	return c.sendWithRetries(ctx, http.MethodPatch, pod.Path()+"/status", patch, nil, (*StatusError).isServerBusy)
}
