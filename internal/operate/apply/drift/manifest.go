package drift

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"reflect"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// ID identifies an object. For a cluster-scoped object, Namespace is the default namespace of its manifest.
type ID struct{ Group, Kind, Namespace, Name string }

func (id ID) String() string { return id.Kind + " " + id.Name }

// Object is a Kubernetes object as declared in a manifest.
type Object struct {
	ID
	apiVersion string
	body       kubeapi.Object
}

// ParseManifest returns the objects in a manifest. namespace is the default for objects without a namespace.
func ParseManifest(manifest []byte, namespace string) (all []Object) {
	for _, document := range decode.Objects(manifest) {
		items := []decode.Free{{V: toJSONTypes(document)}}
		if document["items"] != nil {
			items = items[0].Below("items").Items()
		}
		for _, o := range items {
			body, _ := o.V.(kubeapi.Object)
			id := ID{path.Dir(o.Text("apiVersion")), o.Text("kind"), cmp.Or(o.Text("metadata", "namespace"), namespace, "default"),
				o.Text("metadata", "name")}
			if id.Name != "" {
				all = append(all, Object{id, o.Text("apiVersion"), body})
			}
		}
	}
	return all
}

// withSecretData returns the object's body. For a Secret, it copies stringData into data, because the API server
// reports conflicts only for data.
func (o Object) withSecretData() kubeapi.Object {
	plain, _ := o.body["stringData"].(kubeapi.Object)
	if o.Kind != "Secret" || len(plain) == 0 {
		return o.body
	}
	data := kubeapi.Object{}
	encoded, _ := o.body["data"].(kubeapi.Object)
	maps.Copy(data, encoded)
	for key, value := range plain {
		data[key] = base64.StdEncoding.EncodeToString(fmt.Append(nil, value))
	}
	body := maps.Clone(o.body)
	body["data"] = data
	return body
}

// toJSONTypes converts a YAML value to the Go types that it would have after a round trip through JSON.
func toJSONTypes(value any) any {
	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.Map:
		block := kubeapi.Object{}
		for key, inner := range v.Seq2() {
			block[fmt.Sprint(key)] = toJSONTypes(inner.Interface())
		}
		return block
	case v.Kind() == reflect.Slice:
		list := []any{}
		for _, item := range v.Seq2() {
			list = append(list, toJSONTypes(item.Interface()))
		}
		return list
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	}
	return value
}

// containsFields reports whether whole has all keys of part, with the same values.
func containsFields(whole, part any) bool {
	block, isBlock := part.(kubeapi.Object)
	if !isBlock {
		return reflect.DeepEqual(whole, part)
	}
	for key, inner := range block {
		if !containsFields(decode.Inside(whole, key), inner) {
			return false
		}
	}
	return whole != nil
}
