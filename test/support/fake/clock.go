package fake

import "time"

// clock counts the cluster's seconds, each of which takes one Run.Second. It runs only during a command, because a command
// may have a virtual time of its own.
type clock struct {
	seconds  int
	lastTick time.Time
	timers   map[int][]func()
}

// After calls happen when commands have run for some more seconds.
func (c *Cluster) After(seconds int, happen func()) {
	if c.clock.timers == nil {
		c.clock.timers = map[int][]func(){}
	}
	due := c.clock.seconds + seconds
	c.clock.timers[due] = append(c.clock.timers[due], happen)
}

// Seconds returns how long commands have run in the cluster.
func (c *Cluster) Seconds() int { return c.clock.seconds }

// catchUp plays the seconds that have passed since its last call.
func (c *Cluster) catchUp() {
	if c.clock.lastTick.IsZero() {
		c.clock.lastTick = time.Now()
	}
	for time.Since(c.clock.lastTick) >= c.run.Second {
		c.clock.lastTick = c.clock.lastTick.Add(c.run.Second)
		c.clock.seconds++
		for _, happen := range c.clock.timers[c.clock.seconds] {
			happen()
		}
		delete(c.clock.timers, c.clock.seconds)
		c.playSecond()
	}
	c.publishWorkloads()
}
