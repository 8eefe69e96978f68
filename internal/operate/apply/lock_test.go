package apply

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
)

func TestGuardLeaseOutlastsCtrlCWhileAControlPlaneWorks(t *testing.T) {
	for name, stays := range map[string]bool{"cp1": true, "w1": false} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			c.On(name+" .*files", func() {
				c.Machines[name].State = "running files"
				cancel()
			})
			says(t, c.apply(ctx, Config{Spec: specWith(t, newSysctl)}), "context canceled")
			if _, found := c.Objects[leases+"/"+leaseName]; found != stays {
				t.Errorf("the Lease is there: %v", found)
			}
		})
	}
}

func TestGuardLeaseOutlastsAFailedRunWhileAControlPlaneWorks(t *testing.T) {
	c := start(t)
	c.BackupError = errors.New("no backup")
	c.On("backup", func() { c.Machines["cp1"].State = "running undo" })
	says(t, c.to(Config{}, newFlag), "no backup")
	if _, found := c.Objects[leases+"/"+leaseName]; !found {
		t.Error("the Lease is gone")
	}
}

func TestGuardLeaseStaysIfAControlPlaneDoesNotAnswer(t *testing.T) {
	c := start(t)
	c.BackupError = errors.New("no backup")
	c.On("backup", func() {
		c.Machines["cp1"].State = "running etcd"
		maps.DeleteFunc(c.Objects, func(place string, _ any) bool { return strings.Contains(place, "/pods/"+podName) })
	})
	says(t, c.to(Config{}, newFlag), "no backup")
	if _, found := c.Objects[leases+"/"+leaseName]; !found {
		t.Error("the Lease is gone")
	}
}
