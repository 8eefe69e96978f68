package drift

import (
	"context"
	"net/http"
	"slices"

	"muster/internal/operate/kubeapi"
)

// OwnershipTransfer is an object whose manager kubectl has proved to be Muster: it owns just what an earlier spec has declared.
type OwnershipTransfer struct {
	path  string
	entry kubeapi.Object
}

func (c *Comparer) matchesPreviousSpec(ctx context.Context, id ID, live liveObject) (bool, error) {
	if c.Previous == nil || live.findApplyEntry(kubectlManager) == nil || live.findApplyEntry(MusterManager) != nil {
		return false, nil
	}
	for _, previous := range c.Previous(id) {
		path, err := c.objectPath(ctx, previous)
		if err != nil || path == "" {
			continue // the cluster no longer serves that version
		}
		edits, result, err := c.dryRunApply(ctx, path, previous)
		if err != nil {
			return false, err
		}
		declared := result.findApplyEntry(MusterManager)["fieldsV1"]
		hasMoreFields := declared != nil && !containsFields(declared, live.findApplyEntry(kubectlManager)["fieldsV1"])
		if !hasMoreFields && !slices.ContainsFunc(edits, func(e FieldEdit) bool { return e.Manager == kubectlManager }) {
			return true, nil
		}
	}
	return false, nil
}

// Apply renames the manager, so that later runs need no proof, and an apply removes the fields that have left the manifest.
// It does nothing if somebody has applied the object since the comparison.
func (c OwnershipTransfer) Apply(ctx context.Context, api *kubeapi.Client) error {
	for {
		var live liveObject
		if err := api.Get(ctx, c.path, &live); err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return err
		}
		entry := live.findApplyEntry(kubectlManager)
		if entry == nil || entry["time"] != c.entry["time"] {
			return nil
		}
		entry["manager"] = MusterManager
		metadata := kubeapi.Object{"resourceVersion": live.Metadata.ResourceVersion, "managedFields": live.Metadata.ManagedFields}
		if err := api.PatchFailFast(ctx, c.path, kubeapi.Object{"metadata": metadata}); !kubeapi.HasStatusCode(err, http.StatusConflict) {
			return err
		}
	}
}
