package drift

import (
	"context"
	"maps"
	"path"
	"reflect"
	"slices"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// PrunedField is a field of a custom resource that the manifest's CRD does not define. The API server would prune the
// field.
type PrunedField struct {
	ID
	Field string
}

// findPrunedField returns the first custom resource field that would be pruned if crd replaced the live CRD, or nil.
func (c *Comparer) findPrunedField(ctx context.Context, crd Object, live liveObject) (*PrunedField, error) {
	spec := decode.Free{V: live.Spec}
	for _, version := range spec.Below("versions").Items() {
		installed := decode.Inside(version.V, "schema", "openAPIV3Schema")
		wanted := crd.schemaForVersion(version.Text("name"))
		if decode.Inside(version.V, "storage") != true || wanted == nil || reflect.DeepEqual(installed, wanted) {
			continue
		}
		var list struct{ Items []kubeapi.Object }
		collection := path.Join("/apis", spec.Text("group"), version.Text("name"), spec.Text("names", "plural"))
		if err := c.API.GetFailFast(ctx, collection, &list); err != nil {
			return nil, ignoreConversionWebhookError(err)
		}
		for _, item := range list.Items {
			names := decode.Free{V: item["metadata"]}
			for _, key := range []string{"apiVersion", "kind", "metadata", "status"} { // the controller rewrites the status anyway
				delete(item, key)
			}
			if field := prunedFieldPath(item, installed, wanted); field != "" {
				return &PrunedField{ID{spec.Text("group"), spec.Text("names", "kind"), names.Text("namespace"), names.Text("name")}, field},
					nil
			}
		}
	}
	return nil, nil
}

// schemaForVersion returns the OpenAPI schema of a CRD version, or nil if the CRD lacks that version. The API server
// rejects such a CRD if objects are still stored in that version.
func (o Object) schemaForVersion(version string) any {
	for _, v := range (decode.Free{V: o.body}).Below("spec", "versions").Items() {
		if v.Text("name") == version {
			return decode.Inside(v.V, "schema", "openAPIV3Schema")
		}
	}
	return nil
}

// prunedFieldPath returns the path of the first field in value that the wanted schema would prune, or "". Fields that
// equal the installed schema's default are ignored, because they hold no user data. Source:
// schema/pruning/algorithm.go of apiextensions-apiserver 0.34.
func prunedFieldPath(value, installed, wanted any) string {
	if reflect.DeepEqual(installed, wanted) {
		return ""
	}
	items, _ := value.([]any)
	for _, item := range items {
		if decode.Inside(wanted, "items") == nil {
			break
		}
		if field := prunedFieldPath(item, decode.Inside(installed, "items"), decode.Inside(wanted, "items")); field != "" {
			return "[]" + field
		}
	}
	block, _ := value.(kubeapi.Object)
	for _, key := range slices.Sorted(maps.Keys(block)) {
		before, after := fieldSchema(installed, key), fieldSchema(wanted, key)
		switch {
		case reflect.DeepEqual(block[key], decode.Inside(before, "default")):
		case after != nil:
			if field := prunedFieldPath(block[key], before, after); field != "" {
				return "." + key + field
			}
		case decode.Inside(wanted, "x-kubernetes-preserve-unknown-fields") != true:
			return "." + key
		}
	}
	return ""
}

// fieldSchema returns the schema of a field, or nil if the parent schema does not define the field.
func fieldSchema(schema any, key string) any {
	if own := decode.Inside(schema, "properties", key); own != nil {
		return own
	}
	return decode.Inside(schema, "additionalProperties")
}
