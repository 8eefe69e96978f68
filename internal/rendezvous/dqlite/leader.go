//go:build libsqlite3

package dqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/canonical/go-dqlite/v2/client"
)

// leaderCheckTimeout limits the check of an idle connection, whose peer may have lost power.
const leaderCheckTimeout = time.Second

// leaderConn is a connection to the member that was the leader when the connection was last used. Node.Members reuses
// the connection, because finding the leader takes a TLS handshake with each member.
type leaderConn struct {
	*client.Client
	address string
}

func (n *Node) connectToLeader(ctx context.Context) (*client.Client, error) {
	c, err := client.FindLeader(ctx, n.nodes, client.WithDialFunc(n.links.dial), client.WithLogFunc(n.log))
	if err != nil {
		return nil, fmt.Errorf("the store has no leader: %w", err)
	}
	return c, nil
}

// takeLeaderConn returns the idle connection if its peer is still the leader, or else a new connection. The caller
// must close the connection or pass it to keepLeaderConn.
func (n *Node) takeLeaderConn(ctx context.Context) (*leaderConn, error) {
	if idle := n.idle.Swap(nil); idle != nil {
		if address, err := leaderAddress(ctx, idle.Client); err == nil && address == idle.address {
			return idle, nil
		}
		_ = idle.Close() // no request is in flight, so the error is irrelevant
	}
	c, err := n.connectToLeader(ctx)
	if err != nil {
		return nil, err
	}
	address, err := leaderAddress(ctx, c)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &leaderConn{c, address}, nil
}

// keepLeaderConn stores c as the idle connection, and closes the previous idle connection. c may be nil.
func (n *Node) keepLeaderConn(c *leaderConn) {
	if previous := n.idle.Swap(c); previous != nil {
		_ = previous.Close() // no request is in flight, so the error is irrelevant
	}
}

// leaderAddress asks a member for the address of the current leader.
func leaderAddress(ctx context.Context, c *client.Client) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderCheckTimeout)
	defer cancel()
	leader, err := c.Leader(ctx)
	if err != nil {
		return "", fmt.Errorf("ask for the store's leader: %w", err)
	}
	if leader == nil || leader.Address == "" {
		return "", errors.New("the store has no leader")
	}
	return leader.Address, nil
}
