//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"time"
)

// simulateFluxSync stands in for Flux's controllers, which the tests do not build. It follows the references from the
// Kustomization to the login, and then reports both objects as Ready.
func (p *production) simulateFluxSync() {
	p.t.Helper()
	field := func(object, template string) string {
		return p.query("-n", "flux-system", "get", object, "-o", "go-template="+template)
	}
	const kustomization = "kustomization/fleet"
	source := field(kustomization, "{{.spec.sourceRef.kind}}/{{.spec.sourceRef.name}}")
	secret := field(source, "secret/{{.spec.secretRef.name}}")
	p.says(field(source, "{{.spec.url}}"), "^https://") // Flux uses a password only with HTTP
	p.says(field(secret, "{{.data.username | base64decode}}:{{.data.password | base64decode}}"), "^git:replace-this-example-token$")

	status := `{"status": {"conditions": [{"type": "Ready", "status": "True", "reason": "Succeeded", "message": "simulated", ` +
		`"lastTransitionTime": "` + time.Now().UTC().Format(time.RFC3339) + `"}], "observedGeneration": 1}}`
	for _, object := range []string{source, kustomization} {
		p.query("-n", "flux-system", "patch", object, "--subresource=status", "--type=merge", "--patch="+status)
	}
}

var fluxManifestInDocs = regexp.MustCompile("(?s)```yaml\n# flux-sync.yaml\n(.*?)```")

// validateFluxObjects sends the manifests of the example and of docs/configure/flux.md to an API server that has Flux's real CRDs.
func (p *production) validateFluxObjects() {
	p.t.Helper()
	file := p.t.TempDir() + "/flux-sync.yaml"
	validate := func(manifest string) error {
		must(p.t, os.WriteFile(file, []byte(manifest), 0o644))
		_, err := p.kubectl("apply", "--dry-run=server", "--validate=strict", "-f", file)
		return err
	}
	example := read(p.t, "../../examples/production/flux-sync.yaml")
	must(p.t, validate(example))
	must(p.t, validate(fluxManifestInDocs.FindStringSubmatch(read(p.t, "../../docs/configure/flux.md"))[1]))
	if validate(strings.Replace(example, "secretRef", "secretReference", 1)) == nil {
		p.t.Error("the CRDs accept an unknown field")
	}
}
