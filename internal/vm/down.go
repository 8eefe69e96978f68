package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"muster/internal/problem"
)

// UsualPatience is how long machines may take to shut down. systemd waits 90 seconds for a service that does not end.
const UsualPatience = 3 * time.Minute

// pressEvery is the pause between two presses of the power button, which a machine ignores while it boots.
const pressEvery = 5 * time.Second

// Stop says which machines are stopped, and how.
type Stop struct {
	// Secrets is the fingerprint of the cluster's secrets. It is empty if the user has named the cluster itself.
	Secrets string
	// Nodes are all if there is none.
	Nodes    []string
	Delete   bool
	Patience time.Duration
}

// Down stops machines, and the network after the last one. It returns their names, and whether machines are left.
func (c *Cluster) Down(ctx context.Context, s Stop) (nodes []string, left bool, err error) {
	if _, err := os.Stat(c.Folder); errors.Is(err, os.ErrNotExist) {
		return nil, false, nil
	}
	unlock, err := c.lock(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if nodes, err = c.Nodes(); err == nil && s.Secrets != "" {
		err = c.Load(s.Secrets)
	}
	for _, name := range s.Nodes {
		err, nodes = cmp.Or(err, c.exists(name)), s.Nodes
	}
	if s.Delete {
		s.Patience = 0
	}
	if err == nil {
		err = c.shutDown(ctx, nodes, s.Patience)
	}
	for _, name := range nodes {
		if err == nil && s.Delete {
			err = os.RemoveAll(c.file(name, ""))
		}
	}
	rest, _ := c.Nodes() // it was read above
	return nodes, len(rest) > 0, err
}

// shutDown presses the power button of machines, and cuts the power of those that still run after some time.
func (c *Cluster) shutDown(ctx context.Context, nodes []string, patience time.Duration) (err error) {
	if on := c.running(nodes); len(on) > 0 && patience > 0 {
		c.Say("shutting down " + problem.Names(on))
		for begin, pressed := time.Now(), (time.Time{}); len(on) > 0 && time.Since(begin) < patience; on = c.running(on) {
			if time.Since(pressed) > pressEvery {
				for _, name := range on {
					_ = order(c.file(name, qmpSocket), "system_powerdown") // it is pressed again
				}
				pressed = time.Now()
			}
			if time.Sleep(poll); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		if len(on) > 0 {
			c.Say(fmt.Sprintf("cutting the power of %s after %s", problem.Names(on), patience))
		}
	}
	for _, name := range nodes {
		err = errors.Join(err, stop(c.file(name, ""), qmpSocket, consoleSocket))
	}
	return err
}
