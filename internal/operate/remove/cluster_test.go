package remove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"muster/internal/generate"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// Package apply has more tests of gen remove, because many of them also run gen apply.

const (
	succeeds   = "error: <nil>"
	attachment = "/apis/storage.k8s.io/v1/volumeattachments/a"
)

var says = fake.Says

// testCluster is a fake cluster whose requests can fail. It has the event "confirm" when the user accepts the plan.
type testCluster struct {
	*fake.Cluster
	spec             *generate.Result
	node             string
	dryRun, noBackup bool
	failure          failure
	// told counts the calls that ask the rendezvous for a change.
	told int
}

// failure applies to what matches request, such as "GET /api/v1/nodes/w1" or "EXEC resolve", after an event.
type failure struct {
	request, after string
	// code is 400 by default, which the client does not retry.
	code int
	// skip is the number of matching requests that succeed first.
	skip int
	// lasts is false if only the first request fails.
	lasts bool
}

func newCluster(t testing.TB, patches ...string) *testCluster {
	spec := fake.SpecWith(t, patches...)
	return &testCluster{Cluster: fake.New(t, spec), spec: spec}
}

// addDatabase adds the pod db on w1, with an attached CSI volume.
func (c *testCluster) addDatabase() {
	c.AddPod("db", "w1", "StatefulSet")
	c.PatchPod("db", object{"spec": object{"volumes": []object{{"persistentVolumeClaim": object{"claimName": "data"}}}}})
	c.Objects["/api/v1/persistentvolumes/disk"] = object{"metadata": object{"name": "disk"}, "status": object{"phase": "Bound"},
		"spec": object{"csi": object{}, "claimRef": object{"namespace": "default", "name": "data"}}}
	c.Objects[attachment] = object{"spec": object{"nodeName": "w1", "source": object{"persistentVolumeName": "disk"}}}
}

func (c *testCluster) fails(request string) bool {
	c.Lock()
	defer c.Unlock()
	f := c.failure
	if f.request == "" || !strings.Contains(c.Events, f.after) || !regexp.MustCompile(f.request).MatchString(request) {
		return false
	}
	if f.skip > 0 {
		c.failure.skip--
		return false
	}
	if !f.lasts {
		c.failure.request = ""
	}
	return true
}

func (c *testCluster) RoundTrip(request *http.Request) (*http.Response, error) {
	if !c.fails(request.Method + " " + request.URL.RequestURI()) {
		return c.Cluster.RoundTrip(request)
	}
	body := io.NopCloser(strings.NewReader(`{"message": "injected"}`))
	return &http.Response{StatusCode: cmp.Or(c.failure.code, http.StatusBadRequest), Body: body}, nil
}

func (c *testCluster) Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error) {
	script, _, _ := strings.Cut(string(input), "\necho ' end'\n}")
	if c.fails("EXEC " + script[strings.LastIndex(script, "\n")+1:]) {
		return nil, errors.Join(errors.New("injected"), kubeapi.ErrCommandFailed)
	}
	return c.Cluster.Exec(ctx, pod, command, input)
}

func (c *testCluster) CheckStore(context.Context) error { return c.Cluster.CheckStore(c.node) }

func (c *testCluster) Reopen(context.Context) error {
	c.told++
	return c.Cluster.Reopen(c.node)
}

func (c *testCluster) Revoke(context.Context) error {
	c.told++
	return c.Cluster.Revoke(c.node)
}

// remove returns the progress, the plan and the error as text.
func (c *testCluster) remove(asked Request) string {
	c.T.Helper()
	var progress strings.Builder
	common := session.Config{User: session.NewUserName(), DryRun: c.dryRun, Timeout: 30 * fake.Second, PollInterval: fake.Second,
		Second:   fake.Second,
		Progress: &progress}
	common.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) {
		access, err := c.Login(ctx)
		access.InProcess = c
		return access, err
	}
	common.Findings = c.Findings
	common.Show = func(plan *session.Plan) { c.Show(plan.String()) }
	common.Confirm = func(context.Context) error {
		c.Lock()
		defer c.Unlock()
		c.Note("confirm")
		return nil
	}
	config := Config{Common: common, Spec: c.spec, Backup: c.Backup}
	if c.noBackup {
		config.Backup = nil
	}
	c.node = asked.Node
	asked.Rendezvous = c
	c.Begin(fake.Run{User: common.User, DryRun: c.dryRun, EndsPods: asked.Force, NamesMachines: true})
	defer c.End()
	plan, _, err := Run(c.T.Context(), config, asked)
	if err == nil {
		c.Succeeded()
	}
	return fmt.Sprintf("%s%verror: %v", progress.String(), plan, err)
}
