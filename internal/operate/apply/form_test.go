package apply

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/test/support/fake"
)

// Neither plain boot configs nor the literal blocks in flannel's manifest are a change for a cluster.
func TestAnotherFormNeedsNothing(t *testing.T) {
	const text = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.4}
  nodes: [{name: cp1, role: control-plane, address: 192.168.31.130}]
`
	packed, err := fake.Planned("cluster.yaml", []byte(text))
	must(t, err)
	plain, err := fake.Planned("cluster.yaml", []byte(text+"  platform: libvirt\n"))
	must(t, err)
	for mask, want := range map[string]string{"--ip-masq": "needs nothing", "--ip-masq=false": "applied"} {
		c := newFake(t, packed)
		for _, f := range packed.Machines[0].Config.Files {
			if path.Base(f.Path) != "flannel.yaml" {
				continue
			}
			var objects []any
			for _, o := range decode.Objects([]byte(strings.ReplaceAll(string(f.Contents), "--ip-masq", mask))) {
				objects = append(objects, o)
			}
			quoted, err := yamltext.MarshalQuoted(objects...)
			must(t, err)
			if string(quoted) == string(f.Contents) {
				t.Fatal("flannel's manifest has no literal blocks")
			}
			c.Machines["cp1"].Put(f.Path, string(quoted))
		}
		if p := c.compare(plain); verdictOf(p) != want {
			t.Errorf("with %s in the manifest: %s, want %s: %+v", mask, verdictOf(p), want, p)
		}
	}
}

func TestCommentsOfScriptsNeedNothing(t *testing.T) {
	const text = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.4, renewCertificates: true}
  nodes: [{name: cp1, role: control-plane, address: 192.168.31.130}]
`
	const script = "/usr/local/lib/muster/muster.sh"
	options := generate.ForTests()
	options.PlanOnly = true
	compact, err := fake.PlannedWith(options, "cluster.yaml", []byte(text))
	must(t, err)
	commented, err := fake.PlannedWith(options, "cluster.yaml", []byte(text+"  platform: libvirt\n"))
	must(t, err)
	if compact.Machines[0].HasComments() || !commented.Machines[0].HasComments() {
		t.Fatal("the platform does not choose the form")
	}
	for booted, now := range map[*generate.Result]*generate.Result{compact: commented, commented: compact} {
		c := newFake(t, booted)
		if p := c.compare(now); verdictOf(p) != "needs nothing" || strings.Contains(fmt.Sprint(p), script) {
			t.Errorf("%s: %+v", verdictOf(p), p)
		}
	}
}
