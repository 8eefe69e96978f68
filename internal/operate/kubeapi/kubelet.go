package kubeapi

import (
	"context"
	"net/http"
)

// GetFromKubelet reads a path of a node's kubelet through the API server's proxy. Unlike Get, it does not retry if the
// API server cannot reach the kubelet.
func (c *Client) GetFromKubelet(ctx context.Context, node, path string) (text []byte, err error) {
	shouldRetry := func(s *StatusError, _ int) bool { return s.isGatewayError() || s.Code == http.StatusTooManyRequests }
	err = c.sendWithRetries(ctx, http.MethodGet, "/api/v1/nodes/"+node+"/proxy"+path, nil, &text, shouldRetry)
	return text, err
}
