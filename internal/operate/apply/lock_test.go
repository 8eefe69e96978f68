package apply

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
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
			if _, found := c.Objects[fake.Lease]; found != stays {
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
	if _, found := c.Objects[fake.Lease]; !found {
		t.Error("the Lease is gone")
	}
}

func TestGuardLeaseStaysIfAControlPlaneDoesNotAnswer(t *testing.T) {
	c := start(t)
	c.BackupError = errors.New("no backup")
	c.On("backup", func() {
		c.Machines["cp1"].State = "running etcd"
		maps.DeleteFunc(c.Objects, func(place string, _ any) bool { return strings.Contains(place, "/pods/"+session.PodNamePrefix) })
	})
	says(t, c.to(Config{}, newFlag), "no backup")
	if _, found := c.Objects[fake.Lease]; !found {
		t.Error("the Lease is gone")
	}
}

func TestGuardLeaseOutlastsCtrlCWhileAControlPlaneLeaves(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 w1")
	c := start(t, all)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.On("cp1 retire", cancel)
	says(t, c.remove(ctx, Config{Spec: specWith(t, all)}, remove.Request{Node: "cp1"}), "context canceled")
	if c.Objects[fake.Lease] == nil {
		t.Errorf("the Lease is gone, and the job on cp1 is %q", c.Machines["cp1"].State)
	}
}

// stopsAtLine is a run's progress, and ends the run at a text.
type stopsAtLine struct {
	text string
	stop func()
}

func (s stopsAtLine) Write(line []byte) (int, error) {
	if strings.Contains(string(line), s.text) {
		s.stop()
	}
	return len(line), nil
}

func TestGuardLeaseOutlastsCtrlCDuringTheJobOfAnEarlierRun(t *testing.T) {
	c := start(t)
	c.Machines["cp1"].State = "running etcd"
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	common := session.Config{Progress: stopsAtLine{"waiting for the job", cancel}}
	says(t, c.apply(ctx, Config{Common: common, Spec: specWith(t)}), "context canceled")
	if c.Objects[fake.Lease] == nil {
		t.Error("the Lease is gone")
	}
}
