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
	advertiseAddressPattern = regexp.MustCompile(`--advertise-address=([^\s"',\]]+)`)
	securePortPattern       = regexp.MustCompile(`--secure-port=(\d+)`)
)

// Check runs health.Check on this machine. It takes the API endpoint from admin.conf, and the local API server's
// address from the static pod manifest.
func (c *Cluster) Check(ctx context.Context, node string, wanted health.CheckOptions, now time.Time) (health.Report, error) {
	a, err := c.access()
	if err != nil {
		return health.Report{}, err
	}
	transport := a.http.Transport.(*http.Transport)
	transport.DisableKeepAlives = false // The checks share one connection.
	transport.ForceAttemptHTTP2 = true
	transport.IdleConnTimeout = time.Second
	controlPlane := health.ControlPlane{Name: node, Client: a.http, EndpointURL: a.server, Now: now}
	// Without the manifest, no local API server runs, which health.Check reports.
	manifest, _ := c.readStaticPodManifest("kube-apiserver")
	if address := lastFlagValue(advertiseAddressPattern, manifest); address != "" {
		controlPlane.LocalURL = "https://" + net.JoinHostPort(address, cmp.Or(lastFlagValue(securePortPattern, manifest), "6443"))
	}
	return health.Check(ctx, controlPlane, wanted), nil
}
