package drift

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// IsGitOpsManager reports whether a field manager is a controller of Flux or Argo CD.
func IsGitOpsManager(manager string) bool {
	return manager == "helm-controller" || manager == "kustomize-controller" || strings.HasPrefix(manager, "argocd")
}

// RemoveGitOpsManagers removes Flux and Argo CD from the objects' managedFields. A forced apply is not enough: it
// takes over only the fields whose values differ, so the controller would keep all other fields.
func RemoveGitOpsManagers(ctx context.Context, api *kubeapi.Client, objects []Object) error {
	c := &Comparer{API: api}
	for _, o := range objects {
		if err := c.removeGitOpsManagers(ctx, o); err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return fmt.Errorf("cannot take the %s over from its GitOps controller: %w", o.ID, err)
		}
	}
	return nil
}

func (c *Comparer) removeGitOpsManagers(ctx context.Context, o Object) error {
	path, err := c.objectPath(ctx, o)
	if err != nil || path == "" {
		return err
	}
	for {
		var live liveObject
		if err := c.API.GetFailFast(ctx, path, &live); err != nil {
			return ignoreConversionWebhookError(err)
		}
		entries := live.Metadata.ManagedFields
		others := slices.DeleteFunc(slices.Clone(entries), func(entry kubeapi.Object) bool { return IsGitOpsManager(managerName(entry)) })
		if len(others) == len(entries) {
			return nil
		}
		if len(others) == 0 {
			others = []kubeapi.Object{{}} // the API server ignores an empty list
		}
		metadata := kubeapi.Object{"resourceVersion": live.Metadata.ResourceVersion, "managedFields": others}
		if err := c.API.Patch(ctx, path, kubeapi.Object{"metadata": metadata}); !kubeapi.HasStatusCode(err, http.StatusConflict) {
			return err
		}
	}
}

func managerName(entry kubeapi.Object) string {
	manager, _ := entry["manager"].(string)
	return manager
}

// findConflicts computes the conflicts of a server-side apply locally, for an object that the API server refuses to
// apply. The API server refuses duplicate environment variables and unknown fields, which client-side writes accept.
func (c *Comparer) findConflicts(ctx context.Context, path string, o Object) (conflicts []FieldEdit, err error) {
	var text []byte
	if err := c.API.GetFailFast(ctx, path, &text); err != nil {
		return nil, err
	}
	var live liveObject
	var body kubeapi.Object
	if err := errors.Join(json.Unmarshal(text, &live), json.Unmarshal(text, &body)); err != nil {
		return nil, err
	}
	if len(live.Metadata.ManagedFields) == 0 {
		return nil, fmt.Errorf("the API server refuses a dry run of the %s, which has no managedFields", o.ID)
	}
	for _, entry := range live.Metadata.ManagedFields {
		if managerName(entry) == c.Manager || entry["subresource"] == "status" {
			continue
		}
		for _, field := range differingFields(entry["fieldsV1"], o.withSecretData(), body) {
			conflicts = append(conflicts, FieldEdit{o.ID, managerName(entry), field})
		}
	}
	return conflicts, nil
}

// differingFields returns the paths in a FieldsV1 set whose live value differs from the declared value.
func differingFields(owned, declared, live any) (fields []string) {
	set, _ := owned.(kubeapi.Object)
	if declared == nil {
		return nil
	}
	if len(set) == 0 && !containsFields(live, declared) {
		return []string{""}
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if name, isField := strings.CutPrefix(key, "f:"); isField {
			for _, inner := range differingFields(set[key], decode.Inside(declared, name), decode.Inside(live, name)) {
				fields = append(fields, "."+name+inner)
			}
		}
		if keys := parseListItemKeys(key); keys != "" {
			for _, inner := range differingFields(set[key], findListItem(declared, keys), findListItem(live, keys)) {
				fields = append(fields, "["+keys+"]"+inner)
			}
		}
	}
	return fields
}

// parseListItemKeys converts k:{"name":"web"} to name="web". It returns "" for any other key of a FieldsV1 set.
func parseListItemKeys(key string) string {
	text, isItem := strings.CutPrefix(key, "k:")
	var values map[string]json.RawMessage
	if !isItem || json.Unmarshal([]byte(text), &values) != nil {
		return ""
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, name+"="+string(values[name]))
	}
	return strings.Join(pairs, ",")
}
