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
	// Helm does not delete an object whose live copy has this annotation with the value keep. Source: Client.Update in
	// pkg/kube/client.go of Helm 3 and 4.
	resourcePolicy = "helm.sh/resource-policy"
	// keepManager owns that annotation during an upgrade.
	keepManager = "muster-keep"
)

// Member is a live object that may belong to a Helm release.
type Member struct {
	APIVersion, Kind string
	Metadata         kubeapi.Metadata
}

// Ref returns KIND/NAMESPACE/NAME, or KIND/NAME for a cluster-scoped object.
func (m Member) Ref() string { return path.Join(m.Kind, m.Metadata.Namespace, m.Metadata.Name) }

// Release returns NAMESPACE/NAME of the release in Helm's annotations.
func (m Member) Release() string {
	return m.Metadata.Annotations["meta.helm.sh/release-namespace"] + "/" + m.Metadata.Annotations["meta.helm.sh/release-name"]
}

// WasCreatedBy reports whether a release has created the object. Operators copy Helm's annotations to objects that they own.
func (m Member) WasCreatedBy(release string) bool {
	return m.Release() == release && len(m.Metadata.OwnerReferences) == 0
}

// IsIn reports whether a manifest declares the object.
func (m Member) IsIn(manifest []Object) bool { return slices.ContainsFunc(manifest, m.is) }

func (m Member) is(o Object) bool {
	return o.Group == path.Dir(m.APIVersion) && o.Kind == m.Kind && o.Name == m.Metadata.Name &&
		(m.Metadata.Namespace == "" || o.Namespace == m.Metadata.Namespace)
}

// AsObject returns an object that has only the member's identity.
func (m Member) AsObject() Object {
	return Object{ID: ID{path.Dir(m.APIVersion), m.Kind, m.Metadata.Namespace, m.Metadata.Name}, apiVersion: m.APIVersion}
}

// Holder is an object whose deletion deletes data: a PersistentVolumeClaim, a PersistentVolume, a Namespace, or an
// owner of one.
type Holder struct {
	Member
	path string
	// boundClaim is the Ref of a PersistentVolume's claim.
	boundClaim string
}

// Contains reports whether a claim is in this Namespace, or is bound to this PersistentVolume.
func (h Holder) Contains(claim Holder) bool {
	isInside := h.Kind == "Namespace" && claim.Metadata.Namespace == h.Metadata.Name
	return claim.Kind == "PersistentVolumeClaim" && (isInside || claim.Ref() == h.boundClaim)
}

// IsUpgradeHook reports whether Helm has created the object as a hook that each upgrade deletes and creates again.
func (h Holder) IsUpgradeHook() bool {
	return strings.Contains(h.Metadata.Annotations["helm.sh/hook"], "-upgrade")
}

// listedHolder has the part of a spec that only a PersistentVolume has.
type listedHolder struct {
	Member
	Spec struct {
		ClaimRef struct{ Namespace, Name string }
	}
}

// FindHolders returns all holders of the cluster that are not being deleted.
func FindHolders(ctx context.Context, api *kubeapi.Client) ([]Holder, error) {
	var all []Holder
	for _, r := range []resource{
		{Name: "namespaces", Kind: "Namespace"},
		{Name: "persistentvolumeclaims", Kind: "PersistentVolumeClaim"},
		{Name: "persistentvolumes", Kind: "PersistentVolume"},
	} {
		members, err := kubeapi.List[listedHolder](ctx, api, "/api/v1/"+r.Name)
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
			all = append(all, Holder{m.Member, path.Join(base, r.Name, m.Metadata.Name), claim})
		}
	}
	all, err := withOwners(ctx, api, all)
	return slices.DeleteFunc(all, func(h Holder) bool { return h.Metadata.DeletionTimestamp != "" }), err
}

// withOwners adds the owners whose deletion the garbage collector passes on. The claim of a Pod is an ephemeral volume.
func withOwners(ctx context.Context, api *kubeapi.Client, all []Holder) ([]Holder, error) {
	paths := &Comparer{API: api}
	seen := map[string]bool{}
	for i := 0; i < len(all); i++ {
		for _, ref := range all[i].Metadata.OwnerReferences {
			if seen[ref.UID] || ref.Kind == "Pod" {
				continue
			}
			seen[ref.UID] = true
			owner := Member{ref.APIVersion, ref.Kind, kubeapi.Metadata{Name: ref.Name, Namespace: all[i].Metadata.Namespace}}
			found, err := paths.readHolder(ctx, owner)
			if err != nil && !kubeapi.Is(err, http.StatusNotFound) {
				return nil, err
			}
			if found != nil {
				all = append(all, *found)
			}
		}
	}
	return all, nil
}

// readHolder returns nil for an object that nobody can read. Helm does not delete such an object either.
func (c *Comparer) readHolder(ctx context.Context, m Member) (*Holder, error) {
	place, err := c.pathOf(ctx, m.AsObject())
	if err != nil || place == "" {
		return nil, err
	}
	var live struct{ Metadata kubeapi.Metadata }
	if err := c.API.GetOnce(ctx, place, &live); err != nil {
		return nil, ignoreUnavailable(err)
	}
	return &Holder{Member: Member{m.APIVersion, m.Kind, live.Metadata}, path: place}, nil
}

func (h Holder) hasKeepPolicy() bool { return h.Metadata.Annotations[resourcePolicy] == "keep" }

func (h Holder) isProtected() bool {
	return slices.Contains(h.Metadata.Writers("f:metadata", "f:annotations", "f:"+resourcePolicy), keepManager)
}

// IsKeptOnPurpose reports whether the chart or a user has set Helm's keep policy.
func (h Holder) IsKeptOnPurpose() bool { return h.hasKeepPolicy() && !h.isProtected() }

// Protect prevents Helm from deleting the object.
func (h Holder) Protect(ctx context.Context, api *kubeapi.Client) error {
	if h.hasKeepPolicy() {
		return nil
	}
	return h.applyAnnotations(ctx, api, kubeapi.Object{resourcePolicy: "keep"})
}

// Unprotect reverts Protect, unless the deployed manifest sets the policy too.
func (h Holder) Unprotect(ctx context.Context, api *kubeapi.Client, deployed []Object) error {
	setsPolicy := func(o Object) bool {
		return h.is(o) && decode.Inside(o.body, "metadata", "annotations", resourcePolicy) != nil
	}
	if !h.isProtected() || slices.ContainsFunc(deployed, setsPolicy) {
		return nil
	}
	return h.applyAnnotations(ctx, api, nil)
}

// applyAnnotations sends the UID, so that it cannot recreate an object that was deleted meanwhile.
func (h Holder) applyAnnotations(ctx context.Context, api *kubeapi.Client, annotations kubeapi.Object) error {
	metadata := kubeapi.Object{"name": h.Metadata.Name, "uid": h.Metadata.UID}
	if annotations != nil {
		metadata["annotations"] = annotations
	}
	return api.ForceApply(ctx, h.path, keepManager, kubeapi.Object{"apiVersion": h.APIVersion, "kind": h.Kind, "metadata": metadata})
}

// Delete fails if the object was recreated since it was read.
func (h Holder) Delete(ctx context.Context, api *kubeapi.Client) error {
	options := kubeapi.Object{"preconditions": kubeapi.Object{"uid": h.Metadata.UID}, "propagationPolicy": "Background"}
	if err := api.Do(ctx, http.MethodDelete, h.path, options, nil); !kubeapi.Is(err, http.StatusNotFound) {
		return err
	}
	return nil
}
