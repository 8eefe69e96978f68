package drift

import (
	"context"
	"net/http"
	"slices"

	"muster/internal/operate/kubeapi"
)

// OwnershipTransfer is a pending rename of one object's field manager from kubectl to MusterManager. The comparison
// has shown that the kubectl entry came from Muster, because it owns only the fields that an earlier spec declared.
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
			continue // the cluster no longer serves that API version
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

// Apply renames the field manager. Later runs then need not compare with earlier specs, and a server-side apply
// removes the fields that are no longer in the manifest. Apply does nothing if kubectl has applied the object again
// since the comparison.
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
