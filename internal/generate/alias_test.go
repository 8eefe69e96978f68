package generate

import (
	"strings"
	"testing"

	"muster/internal/base/problem"
)

// Rocky and Alma share a profile, but not their image.
func TestAnAliasHasItsOwnImage(t *testing.T) {
	const text = `{apiVersion: muster/v1, kind: Cluster, metadata: {name: k8s}, spec: {profile: alma9-containerd, nodes: [
  {name: cp, role: control-plane, address: 192.0.2.1}, {name: worker, role: worker, profile: rocky9-containerd}]}}`
	g := read(Source{Name: "cluster.yaml", Text: []byte(text)}, Options{}, false, &problem.List{})
	for name, want := range map[string]string{"alma9-containerd": "/AlmaLinux-9-", "rocky9-containerd": "/Rocky-9-"} {
		if source, _ := g.Input.Profiles[name].Image.Sources.Get("amd64"); !strings.Contains(source.URL.V, want) {
			t.Errorf("%s has the image %s", name, source.URL.V)
		}
	}
}
