package health

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/panics"
)

// Patience is how long Check takes at most.
const Patience = 12 * time.Second

// Plane is the control plane that checks.
type Plane struct {
	Name string
	// Client has an administrator's credential. Own and Endpoint are the URLs of its API server, and of the cluster's API.
	Client        *http.Client
	Own, Endpoint string
	Now           time.Time
}

// Check starts no pod, and changes nothing.
func Check(ctx context.Context, p Plane, wanted Wanted) Report {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	own, endpoint := api{p.Client, p.Own}, api{p.Client, p.Endpoint}
	if wanted.OnlyOverview {
		return Report{Node: p.Name, Overview: readOverview(ctx, own)}
	}
	ofEndpoint := make(chan error, 1)
	go func() {
		defer panics.Catch()
		ofEndpoint <- endpoint.ready(ctx)
	}()
	report := Report{Node: p.Name, Checks: LaterChecks}
	if err := own.ready(ctx); err != nil {
		report.Own = []Finding{{Code: code.APIServerUnavailable, Level: Broken, Machine: p.Name, About: AboutOwnAPI,
			Text: fmt.Sprintf("its API server is not ready: %v; see journalctl -u kubelet and /var/log/pods there", err)}}
		report.Read = <-ofEndpoint == nil
		if report.Read {
			report.Cluster = checkCluster(ctx, endpoint, wanted, p.Now)
		}
		return report
	}
	report.Read = true
	report.Cluster = checkCluster(ctx, own, wanted, p.Now)
	if <-ofEndpoint != nil {
		report.Own = []Finding{{Code: code.APIEndpointUnavailable, Level: Broken, Machine: p.Name, About: AboutEndpoint,
			Text: wanted.deadEndpoint(p.Endpoint)}}
	}
	return report
}

// SeeKeepalived is the next step if the VIP does not answer.
const SeeKeepalived = "see systemctl status keepalived on the control planes"

func (w Wanted) deadEndpoint(url string) string {
	text := "the API's endpoint " + strings.TrimPrefix(url, "https://") + " does not answer, although an API server does; "
	if w.VirtualIP != "" {
		return text + "it is the VIP, so " + SeeKeepalived
	}
	return text + "point its load balancer or DNS name at a healthy control plane"
}

// check collects the findings about the cluster's objects.
type check struct {
	objects
	api      api
	wanted   Wanted
	now      time.Time
	findings []Finding
	// alive are the nodes whose kubelets work. What the API says of other nodes' pods is old.
	alive map[string]bool
}

func checkCluster(ctx context.Context, a api, wanted Wanted, now time.Time) []Finding {
	c := &check{api: a, wanted: wanted, now: now, alive: map[string]bool{}}
	if err := c.read(ctx, a, wanted); err != nil {
		c.unread(err)
		return c.findings
	}
	c.checkLeaders()
	c.checkNodes()
	c.checkSystemPods()
	c.checkMissingPods()
	c.checkAddresses()
	c.checkIgnoredPods()
	c.checkImages()
	c.checkDNS()
	c.checkAPIServices()
	for _, further := range []func(context.Context) error{c.checkSpread, c.checkSandboxes, c.checkWebhooks, c.checkWorkloads} {
		if err := further(ctx); err != nil {
			c.unread(err)
		}
	}
	return c.findings
}

func (c *check) unread(err error) {
	c.add(code.HealthUnknown, Broken, "", AboutReading, "it could not be checked: %v; try again, or see /var/log/pods on a control plane",
		err)
}

func (c *check) add(cause code.Code, level Level, machine, about, format string, args ...any) {
	c.addFinding(Finding{Code: cause, Level: level, Machine: machine, About: about, Text: fmt.Sprintf(format, args...)})
}

// addFinding keeps the first finding of each cause, unless a later one is worse.
func (c *check) addFinding(f Finding) {
	for i, earlier := range c.findings {
		if !earlier.Same(f) {
			continue
		}
		if f.IsProblem() && !earlier.IsProblem() {
			c.findings[i] = f
		}
		return
	}
	c.findings = append(c.findings, f)
}

func (c *check) isOlder(t time.Time, than time.Duration) bool { return c.now.Sub(t) > than }
