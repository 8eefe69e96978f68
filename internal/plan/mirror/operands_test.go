package mirror

import (
	"slices"
	"testing"
)

func TestOperandImages(t *testing.T) {
	got := OperandImages([]byte(`
kind: Deployment
metadata: {annotations: {image: "example.com/no/annotation:1"}}
spec:
  containers:
    - command: [manager, --engine-image, "of/next-argument:1", --solver-image=of/flag:1]
      image: own.example.com/operator:1
      args:
        - --config-reloader=own.example.com/of/unnamed-flag:v1
        - --sidecar=quay.io/of/public:v1
        - --taint=example.com/gpu:1
        - --selector=topology.kubernetes.io/zone:eu-1
        - --repo=github.com/org/repo:v1.2
        - --taint=node.example.com/not-ready:NoSchedule
        - --image-registry=registry.example.com:5000
        - --service=default/dns:53
        - --url=https://example.com/a:1
        - --default-base-image=example.com/no/version
      env:
        - {name: CSI_IMAGE, value: "variable:1"}
        - {name: RELATED_IMAGE_A, value: "example.com/of/related:1"}
        - {name: IMAGE_PULL_POLICY, value: Always}
        - {name: DB, value: "db.example.com/app:5432"}
        - {name: REDIS, value: "redis:6379"}
---
{kind: Prometheus, spec: {image: "of/resource:1"}}
---
{kind: Secret, stringData: {image: "no/secret:1"}}
---
kind: ConfigMap
data:
  helper.yaml: "{kind: Pod, spec: {containers: [{image: of/embedded}, {image: '{{ .Image }}'}]}}"
`))
	want := []string{"example.com/of/related:1", "of/embedded", "of/flag:1", "of/next-argument:1", "of/resource:1",
		"own.example.com/of/unnamed-flag:v1", "own.example.com/operator:1", "quay.io/of/public:v1", "variable:1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
