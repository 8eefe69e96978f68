package health

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	plainJSON = "application/json"
	// maxResponseSize is large enough for the system pods of several thousand nodes.
	maxResponseSize = 256 << 20
	readyzTimeout   = 5 * time.Second
)

// apiClient is a minimal Kubernetes API client for one server URL.
type apiClient struct {
	client *http.Client
	url    string
}

// statusError is an unsuccessful HTTP response from the API server.
type statusError struct {
	code    int
	Message string
}

func (r *statusError) Error() string { return cmp.Or(r.Message, fmt.Sprint("status ", r.code)) }

func (a apiClient) call(ctx context.Context, method, path, accept, body string, into any) error {
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Accept": {accept}, "Content-Type": {plainJSON}}
	response, err := a.client.Do(request)
	if failed, is := errors.AsType[*url.Error](err); is {
		return failed.Err
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := json.NewDecoder(io.LimitReader(response.Body, maxResponseSize))
	if response.StatusCode >= http.StatusMultipleChoices {
		refused := &statusError{code: response.StatusCode}
		_ = answer.Decode(refused) // /readyz and load balancers send no JSON
		return refused
	}
	if into == nil {
		return nil
	}
	return answer.Decode(into)
}

// get decodes the object at path. If the object or its API does not exist, get returns nil and leaves into unchanged.
func (a apiClient) get(ctx context.Context, path, accept string, into any) error {
	err := a.call(ctx, http.MethodGet, path, accept, "", into)
	if refused, is := errors.AsType[*statusError](err); err == nil || (is && refused.code == http.StatusNotFound) {
		return nil
	}
	path, _, _ = strings.Cut(path, "?")
	return fmt.Errorf("%s: %w", path, err)
}

func (a apiClient) checkReady(ctx context.Context) error {
	if a.url == "" {
		return errors.New("/etc/kubernetes/manifests has no kube-apiserver.yaml with an --advertise-address")
	}
	ctx, cancel := context.WithTimeout(ctx, readyzTimeout)
	defer cancel()
	return a.get(ctx, "/readyz", "*/*", nil)
}

// truncateMessage shortens another component's error message. It keeps the end of the message, which has the root
// cause.
func truncateMessage(message string) string {
	const most = 160
	text := []rune(strings.Join(strings.Fields(message), " "))
	if len(text) <= most {
		return string(text)
	}
	return "..." + string(text[len(text)-most:])
}
