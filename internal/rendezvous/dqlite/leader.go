//go:build libsqlite3

package dqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/canonical/go-dqlite/v2/client"
)

// leaderCheckTimeout limits the check of an idle connection, whose other end may have lost power.
const leaderCheckTimeout = time.Second

// leaderConn is a connection to the member that was the leader at the last call. Finding the leader takes a TLS
// handshake with each member, so Members keeps the connection for its next call.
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

// takeLeaderConn returns the idle connection if it still leads to the leader, or else a new one. The caller closes it, or
// passes it to keepLeaderConn.
func (n *Node) takeLeaderConn(ctx context.Context) (*leaderConn, error) {
	if idle := n.idle.Swap(nil); idle != nil {
		if address, err := leaderAddress(ctx, idle.Client); err == nil && address == idle.address {
			return idle, nil
		}
		_ = idle.Close() // nothing is pending on it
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

// keepLeaderConn makes c the idle connection, and closes the previous one. c may be nil.
func (n *Node) keepLeaderConn(c *leaderConn) {
	if previous := n.idle.Swap(c); previous != nil {
		_ = previous.Close() // nothing is pending on it
	}
}

// leaderAddress asks a member who the leader is.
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
