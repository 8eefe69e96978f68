package fake

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// Second is the length of the cluster's seconds in tests that run in real time.
const Second = 10 * time.Millisecond

// Run is one command, with what its user has allowed.
type Run struct {
	// User is its name in the cluster.
	User   string
	DryRun bool
	// MaxUnavailable is the number of workers that may be down together. 0 means one.
	MaxUnavailable int
	// EndsPods is the consent that pods end against their budgets, as by -force and -no-drain.
	EndsPods bool
	// NamesMachines is true if the command is only for some machines.
	NamesMachines bool
	// Second is the length of the cluster's seconds. 0 means the constant Second.
	Second time.Duration
}

// Begin starts the API server for a command.
func (c *Cluster) Begin(run Run) {
	c.run = run
	c.run.Second = cmp.Or(run.Second, Second)
	c.killed = false
	c.clock.lastTick = time.Time{}
	c.planes = pick.Where(slices.Collect(maps.Values(c.Machines)), (*Machine).isPlane)
	c.Events = ""
	c.noteOutset()
	c.Objects[bindings+"/muster:"+run.User] = object{"metadata": object{"name": "muster:" + run.User}}
	c.server = httptest.NewUnstartedServer(c)
	c.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if c.OverTLS {
		c.server.StartTLS()
	} else {
		c.server.Start() // gen checks that it can connect
	}
}

// Show gets the plan. Whoever accepts its warning that a machine is not drained has given their consent, and
// so has whoever accepts a line that names the pods of a workload.
func (c *Cluster) Show(plan string) {
	c.Lock()
	defer c.Unlock()
	c.noteOutset()
	for _, w := range c.workloads {
		w.noteAnnouncements(plan)
	}
	for _, s := range c.services {
		s.noteAnnouncements(plan)
	}
	c.run.EndsPods = c.run.EndsPods || strings.Contains(plan, "warning: it is not drained")
}

// Kill is for OnEvent. Nothing that the command does afterwards reaches the cluster.
func (c *Cluster) Kill() { c.killed = true }

// End stops the API server, and demands that the command has cleaned up. A Lease that stays is about to expire.
func (c *Cluster) End() {
	c.T.Helper()
	c.server.Close()
	mayWork := slices.ContainsFunc(c.planes, func(m *Machine) bool { return m.works() || m.isOff() })
	for place, value := range c.Objects {
		switch {
		case !strings.Contains(fmt.Sprint(value), c.run.User):
		case place == Lease && (c.killed || mayWork):
			c.Objects[place] = decode.Patch(value, object{"spec": object{"leaseDurationSeconds": 1}})
		case !c.killed:
			c.T.Errorf("the run has left %s", place)
		}
	}
	for _, m := range c.Machines {
		m.atGate = false
		m.cordonedNow = false
	}
}

// Workers counts the machines that are no control planes.
func (c *Cluster) Workers() int {
	return len(c.namesWhere(func(m *Machine) bool { return !m.isPlane() }))
}

// Login returns the way to the API server.
func (c *Cluster) Login(context.Context) (kubeapi.ClientConfig, error) {
	servers := append([]string{c.server.Listener.Addr().String()}, c.OtherServers...)
	if !c.OverTLS {
		return kubeapi.ClientConfig{Servers: servers, InProcess: c}, nil
	}
	settings := c.server.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	// Each request has a connection. TLS 1.2 resumes a session without a signature or a key exchange, which are slow.
	settings.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	settings.MaxVersion = tls.VersionTLS12
	return kubeapi.ClientConfig{Servers: servers, TLS: settings}, nil
}
