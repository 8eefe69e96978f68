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
			c.on(name+" .*files", func() {
				c.machines[name].state = "running files"
				cancel()
			})
			says(t, c.apply(ctx, Config{Spec: specWith(t, newSysctl)}), "context canceled")
			if _, found := c.objects[leases+"/"+leaseName]; found != stays {
				t.Errorf("the Lease is there: %v", found)
			}
		})
	}
}

func TestGuardLeaseOutlastsAFailedRunWhileAControlPlaneWorks(t *testing.T) {
	c := start(t)
	c.backupError = errors.New("no backup")
	c.on("backup", func() { c.machines["cp1"].state = "running undo" })
	says(t, c.to(Config{}, newFlag), "no backup")
	if _, found := c.objects[leases+"/"+leaseName]; !found {
		t.Error("the Lease is gone")
	}
}

func TestGuardLeaseStaysIfAControlPlaneDoesNotAnswer(t *testing.T) {
	c := start(t)
	c.backupError = errors.New("no backup")
	c.on("backup", func() {
		c.machines["cp1"].state = "running etcd"
		maps.DeleteFunc(c.objects, func(place string, _ any) bool { return strings.Contains(place, "/pods/"+podName) })
	})
	says(t, c.to(Config{}, newFlag), "no backup")
	if _, found := c.objects[leases+"/"+leaseName]; !found {
		t.Error("the Lease is gone")
	}
}
