package operate

import (
	"context"
	"crypto/tls"
	"slices"
	"time"

	"muster/internal/operate/apply/kubeapi"
	"muster/internal/operate/kubeconfig"
	"muster/internal/secrets"
)

// Login makes a user an administrator, with a key that stays in memory. While a rendezvous answers and the API does
// not, as when the only API server restarts, it calls waiting and tries again, up to the limit.
func (c *Cluster) Login(ctx context.Context, user string, limit time.Duration, waiting func()) (kubeapi.Access, error) {
	var entry kubeconfig.Entry
	for end := time.Now().Add(limit); ; {
		err := c.first(c.planes, "sign your key", func(p plane) error { return sign(ctx, p, user, &entry) })
		if err == nil {
			break
		}
		if time.Now().After(end) || !slices.ContainsFunc(c.askAll(ctx), func(a answer) bool { return a.health.InCluster }) {
			return kubeapi.Access{}, err
		}
		waiting()
		if err := kubeapi.Sleep(ctx, 3*time.Second); err != nil {
			return kubeapi.Access{}, err
		}
	}
	pair, err := entry.Credential.TLS()
	access := kubeapi.Access{Servers: c.APIAddresses(), TLS: kubeapi.Trusting(entry.CA)}
	access.TLS.Certificates = []tls.Certificate{pair}
	return access, err
}

// Bundle returns the secrets that this cluster was made from. Those of gen up are not the spec's.
func (c *Cluster) Bundle() *secrets.Bundle { return c.bundle }

// PoolsOfNodes returns the pool of each machine that the rendezvous has seen join with a pool's boot config.
func (c *Cluster) PoolsOfNodes(ctx context.Context) (map[string]string, error) {
	pools := map[string]string{}
	report, err := c.any.Status(ctx)
	for _, n := range report.Nodes {
		if n.Pool != "" {
			pools[n.Name] = n.Pool
		}
	}
	return pools, err
}
