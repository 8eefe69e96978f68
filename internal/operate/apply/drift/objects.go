package drift

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// The field managers that write add-ons.
const (
	// HelmManager is the manager of a chart's objects.
	HelmManager = "helm"
	// MusterManager is the manager of the manifests that gen apply installs. Flux removes managers that begin with kubectl when it
	// takes an object over.
	MusterManager = "kubectl-muster"
	// kubectlManager is the manager of the first boot and of earlier releases, but also of a person's server-side apply.
	kubectlManager = "kubectl"
)

// FieldEdit is a field to which another manager has given a value that differs from the manifest's.
type FieldEdit struct {
	ID
	Manager, Field string
}

// IsCRDSchemaEdit reports whether the versions of a CRD differ.
func (e FieldEdit) IsCRDSchemaEdit() bool {
	return e.Kind == "CustomResourceDefinition" && e.Field == ".spec.versions"
}

// IsImageEdit reports whether a container has another image, which may well be a newer one.
func (e FieldEdit) IsImageEdit() bool { return strings.HasSuffix(e.Field, "].image") }

// ScaledWorkload is a Deployment or StatefulSet whose replica count another writer has set.
type ScaledWorkload struct {
	ID
	Replicas int
}

// Comparison is what other writers have done to the objects of a manifest.
type Comparison struct {
	Edits     []FieldEdit
	Scaled    []ScaledWorkload
	Transfers []OwnershipTransfer
	// PrunedFields has at most one custom resource for each CRD.
	PrunedFields []PrunedField
}

// Comparer compares manifests with the cluster. It changes nothing.
type Comparer struct {
	API *kubeapi.Client
	// Manager applies the objects.
	Manager string
	// Previous returns the object as earlier specs have declared it. It may be nil.
	Previous  func(ID) []Object
	resources map[string][]apiResource
}

type apiResource struct {
	Name, Kind string
	Namespaced bool
}

// liveObject keeps the entries of managedFields whole, because a Claim writes them back.
type liveObject struct {
	Metadata struct {
		ResourceVersion string
		Annotations     map[string]string
		ManagedFields   []kubeapi.Object
	}
	Spec any
}

// findApplyEntry returns the entry of a manager's server-side apply, or nil.
func (o liveObject) findApplyEntry(manager string) kubeapi.Object {
	for _, entry := range o.Metadata.ManagedFields {
		if entry["manager"] == manager && entry["operation"] == "Apply" && entry["subresource"] == nil {
			return entry
		}
	}
	return nil
}

// Compare skips the objects that the cluster lacks.
func (c *Comparer) Compare(ctx context.Context, objects []Object) (found Comparison, err error) {
	for _, o := range objects {
		if err := c.compareObject(ctx, o, &found); err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return found, err
		}
	}
	return found, nil
}

func (c *Comparer) compareObject(ctx context.Context, o Object, found *Comparison) error {
	path, err := c.objectPath(ctx, o)
	if err != nil || path == "" {
		return err
	}
	var live liveObject
	if err := c.API.GetFailFast(ctx, path, &live); err != nil {
		return ignoreConversionWebhookError(err)
	}
	own := []string{c.Manager, "kubeadm", "muster-first-boot", keepPolicyManager, kubeapi.FieldManager}
	isUntouched, err := c.matchesPreviousSpec(ctx, o.ID, live)
	if err != nil {
		return err
	}
	if isUntouched {
		found.Transfers = append(found.Transfers, OwnershipTransfer{path, live.findApplyEntry(kubectlManager)})
		own = append(own, kubectlManager)
	}
	edits, _, err := c.dryRunApply(ctx, path, o)
	if err != nil {
		return err
	}
	if c.Manager == MusterManager && len(edits) == 0 && losesClientSideFields(o, live) {
		edits = []FieldEdit{{o.ID, "kubectl-client-side-apply", "additional fields"}}
	}
	found.Edits = append(found.Edits, slices.DeleteFunc(edits, func(e FieldEdit) bool { return slices.Contains(own, e.Manager) })...)
	if o.hasReplicas() && (live.isScaledByOthers(own) || c.hasPreservedZeroReplicas(o.ID, live)) {
		count, _ := decode.Inside(live.Spec, "replicas").(float64)
		found.Scaled = append(found.Scaled, ScaledWorkload{o.ID, int(count)})
	}
	if c.Manager != MusterManager || o.Kind != "CustomResourceDefinition" { // Helm's objects are those of the installed revision
		return nil
	}
	loss, err := c.findPrunedField(ctx, o, live)
	if loss != nil {
		found.PrunedFields = append(found.PrunedFields, *loss)
	}
	return err
}

// ignoreConversionWebhookError lets the spec fix an add-on whose conversion webhook is down. Nobody can read or write its objects.
func ignoreConversionWebhookError(err error) error {
	if strings.Contains(err.Error(), "conversion webhook") {
		return nil
	}
	return err
}

func (o Object) hasReplicas() bool {
	return o.Group == "apps" && decode.Inside(o.body, "spec", "replicas") != nil
}

func (o liveObject) isScaledByOthers(own []string) bool {
	hasOwner := false
	for _, entry := range o.Metadata.ManagedFields {
		if decode.Inside(entry, "fieldsV1", "f:spec", "f:replicas") == nil {
			continue
		}
		if entry["subresource"] == "scale" || !slices.Contains(own, managerName(entry)) {
			return true
		}
		hasOwner = true
	}
	return !hasOwner && decode.Inside(o.Spec, "replicas") == 0.0 // scaling to zero removes the field's managers
}

// hasPreservedZeroReplicas reports whether an earlier run has kept a count of zero, which has made Muster its only manager.
func (c *Comparer) hasPreservedZeroReplicas(id ID, live liveObject) bool {
	declaresZero := func(o Object) bool { return decode.Inside(o.body, "spec", "replicas") == 0.0 }
	return c.Previous != nil && decode.Inside(live.Spec, "replicas") == 0.0 && !slices.ContainsFunc(c.Previous(id), declaresZero)
}

// losesClientSideFields reports whether a person's kubectl apply has added fields. kubectl's server-side apply would
// take them over and remove them, without a conflict.
func losesClientSideFields(o Object, live liveObject) bool {
	var last kubeapi.Object
	if json.Unmarshal([]byte(live.Metadata.Annotations["kubectl.kubernetes.io/last-applied-configuration"]), &last) != nil {
		return false // most objects have none
	}
	isClientSide := func(entry kubeapi.Object) bool { return entry["manager"] == "kubectl-client-side-apply" }
	delete(last, "metadata") // kubectl adds to it
	return slices.ContainsFunc(live.Metadata.ManagedFields, isClientSide) && !containsFields(o.body, last)
}

// objectPath returns "" if the cluster does not serve the object's kind.
func (c *Comparer) objectPath(ctx context.Context, o Object) (string, error) {
	base := "/apis/" + o.apiVersion
	if o.apiVersion == "v1" {
		base = "/api/v1"
	}
	if c.resources == nil {
		c.resources = map[string][]apiResource{}
	}
	if c.resources[base] == nil {
		var list struct{ Resources []apiResource }
		if err := c.API.GetFailFast(ctx, base, &list); err != nil {
			return "", err
		}
		c.resources[base] = list.Resources
	}
	for _, r := range c.resources[base] {
		if r.Kind != o.Kind || strings.Contains(r.Name, "/") {
			continue
		}
		if r.Namespaced {
			base += "/namespaces/" + url.PathEscape(o.Namespace)
		}
		return base + "/" + r.Name + "/" + url.PathEscape(o.Name), nil
	}
	return "", nil
}

// dryRunApply returns the conflicts of a dry run, or else its result.
func (c *Comparer) dryRunApply(ctx context.Context, path string, o Object) (edits []FieldEdit, result liveObject, err error) {
	err = c.API.DryRunApply(ctx, path, c.Manager, false, o.withSecretData(), &result)
	var status *kubeapi.StatusError
	if !errors.As(err, &status) || status.Code > http.StatusInternalServerError {
		return nil, result, err
	}
	edits = parseConflicts(status, o)
	if len(edits) == 0 && !isPastConflictCheck(status) {
		if edits, err = c.findConflicts(ctx, path, o); err != nil {
			return nil, result, err
		}
	}
	edits = slices.DeleteFunc(edits, func(e FieldEdit) bool {
		isFilledIn := strings.HasSuffix(e.Field, ".caBundle") || e.Manager == "clusterrole-aggregation-controller"
		return isFilledIn || (o.hasReplicas() && e.Field == ".spec.replicas")
	})
	if len(edits) == 0 {
		return nil, result, nil
	}
	return c.dropNoOpConflicts(ctx, path, o, edits)
}

func parseConflicts(status *kubeapi.StatusError, o Object) (edits []FieldEdit) {
	for _, cause := range status.Details.Causes {
		_, rest, _ := strings.Cut(cause.Message, `conflict with "`)
		manager, _, _ := strings.Cut(rest, `"`)
		if cause.Reason == "FieldManagerConflict" {
			edits = append(edits, FieldEdit{o.ID, manager, cause.Field})
		}
	}
	return edits
}

// isPastConflictCheck reports whether a refusal proves that there are no conflicts. The API server looks for them before
// it validates the object or calls a webhook. The installation is left to report those errors.
func isPastConflictCheck(status *kubeapi.StatusError) bool {
	return status.Code == http.StatusUnprocessableEntity || strings.HasPrefix(status.Message, `admission webhook "`) ||
		strings.HasPrefix(status.Message, "Internal error occurred: failed calling webhook")
}

// dropNoOpConflicts drops the conflicts that a forced apply would not change. The API server reports one if it has only added
// a default inside an atomic field, such as fieldRef, or has rewritten a quantity. If the dry run is refused, all stay.
func (c *Comparer) dropNoOpConflicts(ctx context.Context, path string, o Object, edits []FieldEdit) (_ []FieldEdit, result liveObject,
	err error) {
	var live, forced kubeapi.Object
	if err := c.API.GetFailFast(ctx, path, &live); err != nil {
		return nil, result, err
	}
	var text []byte
	if c.API.DryRunApply(ctx, path, c.Manager, true, o.withSecretData(), &text) != nil {
		return edits, result, nil
	}
	err = errors.Join(json.Unmarshal(text, &forced), json.Unmarshal(text, &result))
	return slices.DeleteFunc(edits, func(e FieldEdit) bool { return isEqualAtField(live, forced, e.Field) }), result, err
}
