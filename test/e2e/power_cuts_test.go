//go:build e2e

package e2e

import (
	"time"
)

// bootUntil boots a machine, and cuts its power as soon as it has come so far.
func (c *cluster) bootUntil(name string, reached func(*machine) bool) {
	c.t.Helper()
	m := c.machine(name)
	m.boot(c.t)
	if !within(patience, func() bool { return reached(m) }) {
		c.t.Fatalf("not after %v: the moment to cut the power of %s", patience, name)
	}
	m.cut(c.t)
	c.t.Logf("%s: cut after %.1f s", name, time.Since(m.booted).Seconds())
}

// within reports whether something happens in time. It looks often, so the question has to be cheap.
func within(limit time.Duration, happened func() bool) bool {
	for end := time.Now().Add(limit); !happened(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (c *cluster) hasUndoneInit() {
	c.t.Helper()
	if missing := c.machine("k8s-master").hasSaid("undoing what an unfinished kubeadm left"); missing != "" {
		c.t.Errorf("no cut has hit kubeadm init on k8s-master: %s", missing)
	}
}
