package spec

import (
	"bytes"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
)

// The rules in this file check the objects in the local manifests of the CNI plugin and the add-ons. If kubectl cannot
// apply one object, the whole manifest is retried forever.
var manifestObjectRules = []func(*validator){ruleManifestKindsServed}

// manifestObject is a Kubernetes object in a manifest.
type manifestObject struct {
	At
	manifest  Value[string]
	api, kind string
}

// readManifestObjects returns the objects in all readable local manifests. Other rules report unreadable manifests.
func (v *validator) readManifestObjects() (all []manifestObject) {
	for _, manifest := range v.externalSources() {
		if manifest.kind != "manifest" ||
			isURL(manifest.name.V) || v.facts.ReadFile == nil || !manifest.name.Set || v.failed[manifest.name.Path] {
			continue
		}
		data, _ := v.facts.ReadFile(manifest.name.V)
		line := 0
		for _, document := range bytes.Split(data, []byte("\n---")) {
			var whole Free
			decode.Into(&whole, document, &problem.List{})
			all = append(all, flattenObjects(whole, manifest.name, At{Line: whole.Line + line, Column: 1})...)
			line += bytes.Count(document, []byte("\n")) + 1
		}
	}
	return all
}

// flattenObjects returns the object in value, or its items if the object is a List.
func flattenObjects(value Free, manifest Value[string], at At) (all []manifestObject) {
	o := manifestObject{At: at, manifest: manifest, api: value.Text("apiVersion"), kind: value.Text("kind")}
	if strings.HasSuffix(o.kind, "List") {
		for _, item := range value.Below("items").Items() {
			all = append(all, flattenObjects(item, manifest, at)...)
		}
		return all
	}
	if o.api == "" || o.kind == "" {
		return nil
	}
	return []manifestObject{o}
}

// Rule: The cluster's Kubernetes version must serve the apiVersion and kind of each object in a local manifest. Only
// built-in API groups are checked.
func ruleManifestKindsServed(v *validator) {
	config, _ := v.Spec.Kubernetes.APIServer.ExtraArgs.Get("runtime-config")
	for _, o := range v.readManifestObjects() {
		known, always := v.version.ServesKind(o.api, o.kind)
		if !v.versionKnown || always || (known && config.V != "") || !kube.IsBuiltinAPIGroup(o.api) {
			continue
		}
		instead := "correct the kind, or use a release of the manifest for Kubernetes " + v.version.MinorNumber()
		if other := v.version.APIsServingKind(o.kind); len(other) > 0 {
			instead = "change the object to one of " + other[0] + ", or use a release of the manifest that does"
		}
		v.problems.Add(problem.Problem{File: Beside(v.problems.File, o.manifest.V), At: o.At, Instead: instead,
			Severity: v.tableSeverity(), Accept: o.manifest.Path,
			Message: "Kubernetes " + v.version.MinorNumber() + " has no " + o.kind + " in " + o.api})
	}
}
