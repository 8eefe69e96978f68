package plan

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
	"muster/templates"
)

// TestDefaultPorts: the spec and the rendezvous program have the same default ports.
func TestDefaultPorts(t *testing.T) {
	if spec.DefaultRendezvousPort != config.DefaultPort || spec.DefaultRaftPort != config.DefaultRaftPort {
		t.Errorf("the spec's ports are %d and %d, the program's %d and %d", spec.DefaultRendezvousPort, spec.DefaultRaftPort,
			config.DefaultPort, config.DefaultRaftPort)
	}
}

// TestDone: the program looks for the file that the machine's script writes at its end.
func TestDone(t *testing.T) {
	var c config.Config
	c.Default()
	if c.Done != templates.SetUp {
		t.Errorf("the program looks for %s, the script leaves %s", c.Done, templates.SetUp)
	}
}

// TestPoolThatIsOverFromTheStart: joinUntil must not be before the cluster's secrets were made. It is not compared
// with the current time, so that the spec stays valid after the pool has ended.
func TestPoolThatIsOverFromTheStart(t *testing.T) {
	for until, good := range map[string]bool{"2025-12-31T23:59:59Z": false, "2026-01-01T00:59:59+01:00": false,
		"2026-01-01T00:00:00Z": true, "2026-01-02T00:00:00Z": true} {
		_, problems := planned(t, small+"  pools: [{name: burst, role: worker, maxNodes: 3, joinUntil: \""+until+"\"}]\n")
		if (good && len(problems) > 0) || (!good && (len(problems) != 1 || problems[0].Path != "spec.pools[0].joinUntil")) {
			t.Errorf("%s: problems are %v", until, problems)
		}
	}
}

// TestWorkerLabel: the label that the spec accepts is the one that the rendezvous sets.
func TestWorkerLabel(t *testing.T) {
	if spec.WorkerLabel != rendezvous.WorkerLabel {
		t.Errorf("the spec takes %s, and the rendezvous gives %s", spec.WorkerLabel, rendezvous.WorkerLabel)
	}
}

// TestAddressesOfWorkers: control planes get the addresses of all workers if any kubelet asks for a serving
// certificate.
func TestAddressesOfWorkers(t *testing.T) {
	const workers = "    - {name: w1, role: worker, address: 10.0.0.2%s}\n    - {name: w2, role: worker}\n"
	for kubelet, want := range map[string]string{
		"": "", ", kubernetes: {kubelet: {config: {serverTLSBootstrap: false}}}": "",
		", kubernetes: {kubelet: {config: {serverTLSBootstrap: true}}}": "{\n  \"w1\": \"10.0.0.2\",\n  \"w2\": \"\"\n}\n",
	} {
		machines, problems := planned(t, small+fmt.Sprintf(workers, kubelet))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for i, m := range machines {
			got := ""
			if slices.ContainsFunc(m.Config.Files, func(f node.File) bool { return f.Path == config.AddressesPath }) {
				got = contentsOf(t, m, config.AddressesPath)
			}
			if (i == 0 && got != want) || (i > 0 && got != "") {
				t.Errorf("%s with %q: the addresses are %q, want %q", m.Config.Name, kubelet, got, want)
			}
		}
	}
	machines, problems := planned(t, small+"  pools: [{name: burst, role: worker, maxNodes: 3, kubernetes: {kubelet: {config: "+
		"{serverTLSBootstrap: true}}}}]\n")
	if got := contentsOf(t, machines[0], config.AddressesPath); len(problems) > 0 || got != "{}\n" {
		t.Errorf("with a pool that asks, the addresses are %q, %v", got, problems)
	}
}

// TestLabelsOfWorkers: a worker brings the labels that its kubelet may not set, signed for its grant. The rendezvous gives the worker's
// role itself, unless the spec has a value for it.
func TestLabelsOfWorkers(t *testing.T) {
	const workers = `    - {name: w1, role: worker, labels: {node-role.kubernetes.io/worker: "", a: b}}
    - {name: w2, role: worker, labels: {node-role.kubernetes.io/worker: "true", topology.kubernetes.io/rack: r1}}
  pools: [{name: burst, role: worker, maxNodes: 2, labels: {node-role.kubernetes.io/spot: ""}}]
`
	machines, problems := planned(t, small+workers)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	ca, err := x509.ParseCertificate(pemBytes(t, contentsOf(t, machines[0], CAFile)))
	must(t, err)
	header := regexp.MustCompile(`(?m)^header = "([\w-]+): ([^"]*)"$`)
	for i, want := range []map[string]string{nil, {spec.WorkerLabel: "true", "topology.kubernetes.io/rack": "r1"},
		{"node-role.kubernetes.io/spot": ""}} {
		headers := map[string]string{}
		for _, h := range header.FindAllStringSubmatch(contentsOf(t, machines[i+1], GrantFile), -1) {
			headers[h[1]] = h[2]
		}
		id, err := credential.VerifyGrant(ca, "k8s", strings.TrimPrefix(headers["Authorization"], "Bearer "))
		must(t, err)
		signed, has := headers[credential.LabelsHeader]
		if has != (want != nil) {
			t.Errorf("%s sends labels: %v", machines[i+1].Config.Name, has)
		}
		if !has {
			continue
		}
		if got, err := credential.VerifyLabels(ca, id, signed); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s sends %v, %v, want %v", machines[i+1].Config.Name, got, err, want)
		}
	}
}

func pemBytes(t *testing.T, text string) []byte {
	t.Helper()
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		t.Fatalf("no certificate: %s", text)
	}
	return block.Bytes
}
