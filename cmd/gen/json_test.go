//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"strings"
	"testing"

	"muster/internal/provision/serve"
)

// result runs a command with -json, and demands that its standard output is one object.
func (d *desk) result(args ...string) (result jsonObject) {
	d.t.Helper()
	var stdout, stderr bytes.Buffer
	o := d.options(&stderr)
	o.stdout = &stdout
	code := o.run(d.t.Context(), append(args, "-json"))
	if err := json.Unmarshal(stdout.Bytes(), &result); err != nil || code != exitGood {
		d.t.Fatalf("gen %s ends with %d: %v\n%s%s", args, code, err, &stdout, &stderr)
	}
	return result
}

func TestJSONOfRunningCluster(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.runKubernetes()
	for _, c := range []struct{ command, key, want string }{
		{"kubeconfig -user bob", "context", "bob@k8s"}, {"kubeconfig -revoke bob", "revoked", "bob"},
		{"backup file", "node", "cp1"}, {"backup -check file", "file", "file"},
		{"revoke w1", "revoked", "w1"}, {"reopen w1", "reopened", "w1"},
	} {
		if got := d.result(append(strings.Fields(c.command), "-via", d.address)...); got[c.key] != c.want || got["cluster"] != "k8s" {
			t.Errorf("%s: %v", c.command, got)
		}
	}
}

func TestJSONOfStoppedServe(t *testing.T) {
	t.Parallel()
	var stdout strings.Builder
	cmd := serveCommand{services: newServices(printingTo(&stdout, io.Discard))}
	cmd.ui.resultAsJSON = true
	err := cmd.reportServeResult(serve.StoppedError{Pending: []string{"w1"}})
	if err == nil || !strings.Contains(stdout.String(), `"w1"`) || !strings.Contains(stdout.String(), `"stopped": true`) {
		t.Error(stdout.String(), err)
	}
}

// TestMachinesOfMergedSpec: the machines of gen up remember all files of their spec, and belong to the last one.
func TestMachinesOfMergedSpec(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	d.must(os.Rename("cluster.yaml", "base.yaml"))
	d.must(os.WriteFile("cluster.yaml", []byte("metadata: {name: k8s}"), 0o600))
	d.must(os.WriteFile("other.yaml", []byte("metadata: {name: k8s}"), 0o600))
	d.env[specEnvVar] = "base.yaml:cluster.yaml"
	gen(3, `started w1`, startOnly...)
	gen(0, `created other.secrets`, "secrets", "-spec", "base.yaml", "-spec", "other.yaml")
	gen(3, `with other secrets`, "down", "-delete", "-spec", "base.yaml", "-spec", "other.yaml")
	gen(0, ` up -spec \S+/base.yaml -spec \S+/cluster.yaml starts them`, "down", "-cluster", "k8s")
	if got := d.result("down", "-delete"); got["deleted"] != true || got["cluster"] != "k8s" {
		t.Errorf("gen down -json prints %v", got)
	}
}
