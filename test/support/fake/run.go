package fake

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"muster/internal/operate/kubeapi"
)

const Second = 10 * time.Millisecond

// Run is one command, with what its user has allowed.
type Run struct {
	// User is its name in the cluster.
	User string
}

// Begin starts the API server for a command.
func (c *Cluster) Begin(run Run) {
	c.run = run
	c.Events = ""
	c.Objects[bindings+"/muster:"+run.User] = object{"metadata": object{"name": run.User}}
	c.server = httptest.NewUnstartedServer(c)
	c.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if c.OverTLS {
		c.server.StartTLS()
	} else {
		c.server.Start() // gen checks that it can connect
	}
}

// End stops the API server, and demands that the command has cleaned up.
func (c *Cluster) End() {
	c.T.Helper()
	c.server.Close()
	for place, value := range c.Objects {
		if strings.Contains(fmt.Sprint(value), c.run.User) && (place != Lease || !c.hasBusyPlane()) {
			c.T.Errorf("the run has left %s", place)
		}
	}
}

func (c *Cluster) hasBusyPlane() bool {
	for _, m := range c.Machines {
		if m.Answers["image:kube-apiserver"] != "" && strings.HasPrefix(m.State, "running") {
			return true
		}
	}
	return false
}

// Login returns the way to the API server.
func (c *Cluster) Login(context.Context) (kubeapi.Access, error) {
	servers := append([]string{c.server.Listener.Addr().String()}, c.OtherServers...)
	if !c.OverTLS {
		return kubeapi.Access{Servers: servers, InProcess: c}, nil
	}
	settings := c.server.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	// Each request has a connection. TLS 1.2 resumes a session without a signature or a key exchange, which are slow.
	settings.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	settings.MaxVersion = tls.VersionTLS12
	return kubeapi.Access{Servers: servers, TLS: settings}, nil
}
