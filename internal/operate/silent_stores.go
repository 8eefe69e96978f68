package operate

import "context"

// SilentStores lists the control planes through which the rendezvous' store cannot be read.
func (c *Cluster) SilentStores(ctx context.Context) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, statusQueryTimeout)
	defer cancel()
	_, failures := c.queryAllStores(ctx)
	for i, p := range c.clients {
		if failures[i] != nil {
			names = append(names, p.nodeName())
		}
	}
	return names
}
