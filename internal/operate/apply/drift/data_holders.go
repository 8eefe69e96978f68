package drift

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

const (
	// resourcePolicyAnnotation prevents Helm from deleting an object if the live object has it with the value "keep".
	// Source: Client.Update in pkg/kube/client.go of Helm 3 and 4.
	resourcePolicyAnnotation = "helm.sh/resource-policy"
	// keepPolicyManager is the field manager with which Muster sets resourcePolicyAnnotation during an upgrade.
	keepPolicyManager = "muster-keep"
)

// ReleaseObject is a live object that may belong to a Helm release.
type ReleaseObject struct {
	APIVersion, Kind string
	Metadata         kubeapi.Metadata
}

// Ref returns KIND/NAMESPACE/NAME, or KIND/NAME for a cluster-scoped object.
func (m ReleaseObject) Ref() string { return path.Join(m.Kind, m.Metadata.Namespace, m.Metadata.Name) }

// Release returns NAMESPACE/NAME of the release in Helm's annotations.
func (m ReleaseObject) Release() string {
	return m.Metadata.Annotations["meta.helm.sh/release-namespace"] + "/" + m.Metadata.Annotations["meta.helm.sh/release-name"]
}

// WasCreatedBy reports whether the given release has created the object. Objects with an owner are excluded, because
// Kubernetes operators copy Helm's annotations to the objects that they own.
func (m ReleaseObject) WasCreatedBy(release string) bool {
	return m.Release() == release && len(m.Metadata.OwnerReferences) == 0
}

// IsDeclaredIn reports whether a manifest declares the object.
func (m ReleaseObject) IsDeclaredIn(manifest []Object) bool {
	return slices.ContainsFunc(manifest, m.matches)
}

func (m ReleaseObject) matches(o Object) bool {
	return o.Group == path.Dir(m.APIVersion) && o.Kind == m.Kind && o.Name == m.Metadata.Name &&
		(m.Metadata.Namespace == "" || o.Namespace == m.Metadata.Namespace)
}

// AsObject returns an Object that has the same ID, and no body.
func (m ReleaseObject) AsObject() Object {
	return Object{ID: ID{path.Dir(m.APIVersion), m.Kind, m.Metadata.Namespace, m.Metadata.Name}, apiVersion: m.APIVersion}
}

// DataHolder is an object whose deletion destroys data: a PersistentVolumeClaim, a PersistentVolume, a Namespace, or
// an owner of such an object.
type DataHolder struct {
	ReleaseObject
	path string
	// boundClaim is the Ref of a PersistentVolume's claim.
	boundClaim string
}

// Contains reports whether h is the Namespace of a PersistentVolumeClaim, or the PersistentVolume that is bound to it.
func (h DataHolder) Contains(claim DataHolder) bool {
	isInside := h.Kind == "Namespace" && claim.Metadata.Namespace == h.Metadata.Name
	return claim.Kind == "PersistentVolumeClaim" && (isInside || claim.Ref() == h.boundClaim)
}

// IsUpgradeHook reports whether the object is a Helm hook that each upgrade deletes and recreates.
func (h DataHolder) IsUpgradeHook() bool {
	return strings.Contains(h.Metadata.Annotations["helm.sh/hook"], "-upgrade")
}

// dataHolderListItem is a DataHolder as the API lists it. Spec is only set for a PersistentVolume.
type dataHolderListItem struct {
	ReleaseObject
	Spec struct {
		ClaimRef struct{ Namespace, Name string }
	}
}

// FindDataHolders returns all DataHolders in the cluster that are not being deleted.
func FindDataHolders(ctx context.Context, api *kubeapi.Client) ([]DataHolder, error) {
	var all []DataHolder
	for _, r := range []apiResource{
		{Name: "namespaces", Kind: "Namespace"},
		{Name: "persistentvolumeclaims", Kind: "PersistentVolumeClaim"},
		{Name: "persistentvolumes", Kind: "PersistentVolume"},
	} {
		members, err := kubeapi.List[dataHolderListItem](ctx, api, "/api/v1/"+r.Name)
		if err != nil {
			return nil, err
		}
		for _, m := range members {
			m.APIVersion = "v1"
			m.Kind = r.Kind
			base := "/api/v1"
			if m.Metadata.Namespace != "" {
				base += "/namespaces/" + m.Metadata.Namespace
			}
			claim := path.Join("PersistentVolumeClaim", m.Spec.ClaimRef.Namespace, m.Spec.ClaimRef.Name)
			all = append(all, DataHolder{m.ReleaseObject, path.Join(base, r.Name, m.Metadata.Name), claim})
		}
	}
	all, err := appendOwners(ctx, api, all)
	return slices.DeleteFunc(all, func(h DataHolder) bool { return h.Metadata.DeletionTimestamp != "" }), err
}

// appendOwners adds the direct and indirect owners of the holders, because deleting an owner cascades to its
// dependents. Pods are skipped, because a claim that a Pod owns is an ephemeral volume.
func appendOwners(ctx context.Context, api *kubeapi.Client, all []DataHolder) ([]DataHolder, error) {
	paths := &Comparer{API: api}
	seen := map[string]bool{}
	for i := 0; i < len(all); i++ {
		for _, ref := range all[i].Metadata.OwnerReferences {
			if seen[ref.UID] || ref.Kind == "Pod" {
				continue
			}
			seen[ref.UID] = true
			owner := ReleaseObject{ref.APIVersion, ref.Kind, kubeapi.Metadata{Name: ref.Name, Namespace: all[i].Metadata.Namespace}}
			found, err := paths.readDataHolder(ctx, owner)
			if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
				return nil, err
			}
			if found != nil {
				all = append(all, *found)
			}
		}
	}
	return all, nil
}

// readDataHolder reads an object from the API. It returns nil if the object's kind is not served, or its conversion
// webhook is down. Helm does not delete such an object either.
func (c *Comparer) readDataHolder(ctx context.Context, m ReleaseObject) (*DataHolder, error) {
	apiPath, err := c.objectPath(ctx, m.AsObject())
	if err != nil || apiPath == "" {
		return nil, err
	}
	var live struct{ Metadata kubeapi.Metadata }
	if err := c.API.GetFailFast(ctx, apiPath, &live); err != nil {
		return nil, ignoreConversionWebhookError(err)
	}
	return &DataHolder{ReleaseObject: ReleaseObject{m.APIVersion, m.Kind, live.Metadata}, path: apiPath}, nil
}

func (h DataHolder) hasKeepPolicy() bool {
	return h.Metadata.Annotations[resourcePolicyAnnotation] == "keep"
}

func (h DataHolder) isProtectedByMuster() bool {
	return slices.Contains(h.Metadata.FieldManagers("f:metadata", "f:annotations", "f:"+resourcePolicyAnnotation), keepPolicyManager)
}

// HasExternalKeepPolicy reports whether the chart or a user, rather than Muster, has set Helm's keep policy.
func (h DataHolder) HasExternalKeepPolicy() bool {
	return h.hasKeepPolicy() && !h.isProtectedByMuster()
}

// Protect prevents Helm from deleting the object.
func (h DataHolder) Protect(ctx context.Context, api *kubeapi.Client) error {
	if h.hasKeepPolicy() {
		return nil
	}
	return h.applyAnnotations(ctx, api, kubeapi.Object{resourcePolicyAnnotation: "keep"})
}

// Unprotect reverts Protect, unless the deployed manifest sets the policy too.
func (h DataHolder) Unprotect(ctx context.Context, api *kubeapi.Client, deployed []Object) error {
	setsPolicy := func(o Object) bool {
		return h.matches(o) && decode.Inside(o.body, "metadata", "annotations", resourcePolicyAnnotation) != nil
	}
	if !h.isProtectedByMuster() || slices.ContainsFunc(deployed, setsPolicy) {
		return nil
	}
	return h.applyAnnotations(ctx, api, nil)
}

// applyAnnotations sets annotations with a server-side apply. The request includes the UID, so that it cannot recreate
// an object that was deleted in the meantime.
func (h DataHolder) applyAnnotations(ctx context.Context, api *kubeapi.Client, annotations kubeapi.Object) error {
	metadata := kubeapi.Object{"name": h.Metadata.Name, "uid": h.Metadata.UID}
	if annotations != nil {
		metadata["annotations"] = annotations
	}
	return api.ForceApply(ctx, h.path, keepPolicyManager, kubeapi.Object{"apiVersion": h.APIVersion, "kind": h.Kind, "metadata": metadata})
}

// Delete deletes the object. It fails if the object was recreated since it was read.
func (h DataHolder) Delete(ctx context.Context, api *kubeapi.Client) error {
	options := kubeapi.Object{"preconditions": kubeapi.Object{"uid": h.Metadata.UID}, "propagationPolicy": "Background"}
	if err := api.Do(ctx, http.MethodDelete, h.path, options, nil); !kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return err
	}
	return nil
}
