package kubernetes

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"regexp"
	"time"

	"muster/internal/rendezvous/health"
)

var (
	addressFlag = regexp.MustCompile(`--advertise-address=([^\s"',\]]+)`)
	portFlag    = regexp.MustCompile(`--secure-port=(\d+)`)
)

// Check runs health.Check on this machine. admin.conf leads to the endpoint, and the manifest to its own API server.
func (c *Cluster) Check(ctx context.Context, node string, wanted health.Wanted, now time.Time) (health.Report, error) {
	a, err := c.access()
	if err != nil {
		return health.Report{}, err
	}
	transport := a.http.Transport.(*http.Transport)
	transport.DisableKeepAlives = false // its requests share one connection
	transport.ForceAttemptHTTP2 = true
	transport.IdleConnTimeout = time.Second
	plane := health.Plane{Name: node, Client: a.http, Endpoint: a.server, Now: now}
	manifest, _ := c.staticPod("kube-apiserver") // without it no API server runs here, which Check says
	if address := lastValue(addressFlag, manifest); address != "" {
		plane.Own = "https://" + net.JoinHostPort(address, cmp.Or(lastValue(portFlag, manifest), "6443"))
	}
	return health.Check(ctx, plane, wanted), nil
}
