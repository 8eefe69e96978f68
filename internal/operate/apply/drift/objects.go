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
	// HelmManager is the field manager of a chart's objects.
	HelmManager = "helm"
	// MusterManager is the field manager of the manifests that gen apply installs. The name begins with "kubectl",
	// because Flux removes such managers when it takes over an object.
	MusterManager = "kubectl-muster"
	// kubectlManager is the field manager that the first boot and earlier releases use. A user's kubectl apply
	// --server-side has the same manager.
	kubectlManager = "kubectl"
)

// FieldEdit is a field that another field manager has set to a different value than the manifest declares.
type FieldEdit struct {
	ID
	Manager, Field string
}

// IsCRDSchemaEdit reports whether the edited field is spec.versions of a CRD.
func (e FieldEdit) IsCRDSchemaEdit() bool {
	return e.Kind == "CustomResourceDefinition" && e.Field == ".spec.versions"
}

// IsImageEdit reports whether the edited field is a container image. The live image may be newer than the manifest's.
func (e FieldEdit) IsImageEdit() bool { return strings.HasSuffix(e.Field, "].image") }

// ScaledWorkload is a Deployment or StatefulSet whose replica count another field manager has set.
type ScaledWorkload struct {
	ID
	Replicas int
}

// Comparison lists the changes that other field managers have made to the objects of a manifest.
type Comparison struct {
	Edits     []FieldEdit
	Scaled    []ScaledWorkload
	Transfers []OwnershipTransfer
	// PrunedFields has at most one entry for each CRD.
	PrunedFields []PrunedField
}

// Comparer compares manifests with the cluster. It changes nothing.
type Comparer struct {
	API *kubeapi.Client
	// Manager is the field manager that will apply the objects.
	Manager string
	// Previous returns the versions of an object that earlier specs have declared. The function may be nil.
	Previous  func(ID) []Object
	resources map[string][]apiResource
}

type apiResource struct {
	Name, Kind string
	Namespaced bool
}

// liveObject is an object as read from the API. It keeps complete managedFields entries, because
// OwnershipTransfer.Apply writes them back.
type liveObject struct {
	Metadata struct {
		ResourceVersion string
		Annotations     map[string]string
		ManagedFields   []kubeapi.Object
	}
	Spec any
}

// findApplyEntry returns the managedFields entry of a manager's server-side apply, or nil.
func (o liveObject) findApplyEntry(manager string) kubeapi.Object {
	for _, entry := range o.Metadata.ManagedFields {
		if entry["manager"] == manager && entry["operation"] == "Apply" && entry["subresource"] == nil {
			return entry
		}
	}
	return nil
}

// Compare returns the changes that other field managers have made to the objects. It skips objects that do not exist
// in the cluster.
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
	// Check for pruned fields only in manifests. Helm's objects come from the installed revision, not from the new
	// chart.
	if c.Manager != MusterManager || o.Kind != "CustomResourceDefinition" {
		return nil
	}
	loss, err := c.findPrunedField(ctx, o, live)
	if loss != nil {
		found.PrunedFields = append(found.PrunedFields, *loss)
	}
	return err
}

// ignoreConversionWebhookError returns nil for the failure of a conversion webhook, so that a new spec can still fix
// the broken add-on. No client can read or write the affected objects while the webhook is down.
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

// hasPreservedZeroReplicas reports whether the live replica count is zero, although no earlier spec declared zero. In
// that case an earlier run has preserved the count, which made Muster the field's only manager.
func (c *Comparer) hasPreservedZeroReplicas(id ID, live liveObject) bool {
	declaresZero := func(o Object) bool { return decode.Inside(o.body, "spec", "replicas") == 0.0 }
	return c.Previous != nil && decode.Inside(live.Spec, "replicas") == 0.0 && !slices.ContainsFunc(c.Previous(id), declaresZero)
}

// losesClientSideFields reports whether a user's client-side kubectl apply has added fields that the manifest lacks.
// kubectl's server-side apply would take over these fields and remove them, without reporting a conflict.
func losesClientSideFields(o Object, live liveObject) bool {
	var last kubeapi.Object
	if json.Unmarshal([]byte(live.Metadata.Annotations["kubectl.kubernetes.io/last-applied-configuration"]), &last) != nil {
		return false // most objects lack this annotation
	}
	isClientSide := func(entry kubeapi.Object) bool { return entry["manager"] == "kubectl-client-side-apply" }
	delete(last, "metadata") // kubectl adds its own fields to the metadata
	return slices.ContainsFunc(live.Metadata.ManagedFields, isClientSide) && !containsFields(o.body, last)
}

// objectPath returns the API path of an object, or "" if the cluster does not serve the object's kind.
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

// dryRunApply performs a server-side dry run. It returns the conflicts or, if there are none, the resulting object.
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

// isPastConflictCheck reports whether an error proves that the apply has no conflicts. The API server checks for
// conflicts before it validates the object or calls admission webhooks. The real installation reports those later
// errors.
func isPastConflictCheck(status *kubeapi.StatusError) bool {
	return status.Code == http.StatusUnprocessableEntity || strings.HasPrefix(status.Message, `admission webhook "`) ||
		strings.HasPrefix(status.Message, "Internal error occurred: failed calling webhook")
}

// dropNoOpConflicts removes the conflicts on fields that a forced apply would not change. The API server reports such
// a conflict if it has only normalized a quantity, or added a default inside an atomic field such as fieldRef. If the
// forced dry run fails, all conflicts are kept.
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
