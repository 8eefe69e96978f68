package kubeapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// applied is the body of a server-side apply.
type applied Object

func patchType(body any) string {
	if _, is := body.(applied); is {
		return "application/apply-patch+yaml"
	}
	return "application/merge-patch+json"
}

// isOfBusyServer is false for the failure of a webhook or an aggregated API, which may be down for good.
func (s *Status) isOfBusyServer(int) bool {
	return s.Code == http.StatusTooManyRequests || s.Code == http.StatusBadGateway || s.Code == http.StatusGatewayTimeout ||
		strings.Contains(s.Message, "etcdserver: leader changed") || strings.Contains(s.Message, "etcdserver: request timed out")
}

// TryApply is a dry run of a server-side apply. It does not wait for a webhook or an aggregated API.
func (c *Client) TryApply(ctx context.Context, path, manager string, force bool, o Object, into any) error {
	path += fmt.Sprintf("?dryRun=All&fieldManager=%s&force=%t", manager, force)
	return c.send(ctx, http.MethodPatch, path, applied(o), into, (*Status).isOfBusyServer)
}

// ForceApply is a server-side apply that takes its fields over from other managers.
func (c *Client) ForceApply(ctx context.Context, path, manager string, o Object) error {
	return c.Do(ctx, http.MethodPatch, path+"?force=true&fieldManager="+manager, applied(o), nil)
}

// GetOnce is Get, but does not wait for these either.
func (c *Client) GetOnce(ctx context.Context, path string, into any) error {
	return c.send(ctx, http.MethodGet, path, nil, into, (*Status).isOfBusyServer)
}

// PatchOnce is Patch, but does not wait for these either.
func (c *Client) PatchOnce(ctx context.Context, path string, patch Object) error {
	return c.send(ctx, http.MethodPatch, path, patch, nil, (*Status).isOfBusyServer)
}
