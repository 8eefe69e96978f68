package kubeapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// serverSideApplyBody is the body of a server-side apply.
type serverSideApplyBody Object

func patchContentType(body any) string {
	if _, is := body.(serverSideApplyBody); is {
		return "application/apply-patch+yaml"
	}
	return "application/merge-patch+json"
}

// isServerBusy is false for the failure of a webhook or an aggregated API, which may be down for good.
func (s *StatusError) isServerBusy(int) bool {
	return s.Code == http.StatusTooManyRequests || s.Code == http.StatusBadGateway || s.Code == http.StatusGatewayTimeout ||
		strings.Contains(s.Message, "etcdserver: leader changed") || strings.Contains(s.Message, "etcdserver: request timed out")
}

// DryRunApply is a dry run of a server-side apply. It does not wait for a webhook or an aggregated API.
func (c *Client) DryRunApply(ctx context.Context, path, manager string, force bool, o Object, into any) error {
	path += fmt.Sprintf("?dryRun=All&fieldManager=%s&force=%t", manager, force)
	return c.sendWithRetries(ctx, http.MethodPatch, path, serverSideApplyBody(o), into, (*StatusError).isServerBusy)
}

// ForceApply is a server-side apply that takes its fields over from other managers.
func (c *Client) ForceApply(ctx context.Context, path, manager string, o Object) error {
	return c.Do(ctx, http.MethodPatch, path+"?force=true&fieldManager="+manager, serverSideApplyBody(o), nil)
}

// GetFailFast is Get, but does not wait for these either.
func (c *Client) GetFailFast(ctx context.Context, path string, into any) error {
	return c.sendWithRetries(ctx, http.MethodGet, path, nil, into, (*StatusError).isServerBusy)
}

// PatchFailFast is Patch, but does not wait for these either.
func (c *Client) PatchFailFast(ctx context.Context, path string, patch Object) error {
	return c.sendWithRetries(ctx, http.MethodPatch, path, patch, nil, (*StatusError).isServerBusy)
}
