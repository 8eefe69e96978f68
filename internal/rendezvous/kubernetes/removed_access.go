package kubernetes

import (
	"context"
	"net/http"

	"muster/internal/rendezvous"
)

// RemovedAccess reads which access gen apply has removed. It returns the zero value if there is none.
func (c *Cluster) RemovedAccess(ctx context.Context) (rendezvous.RemovedAccess, error) {
	const kubeSystem = "/api/v1/namespaces/kube-system"
	var record struct{ Data map[string]string }
	err := c.api(ctx, http.MethodGet, kubeSystem+"/configmaps/"+rendezvous.AppliedRecordName, plainJSON, nil, &record)
	if isStatus(err, http.StatusNotFound) {
		return rendezvous.RemovedAccess{}, nil
	}
	text := record.Data[rendezvous.RemovedAccessKey]
	if err != nil || text == "" || text == "[]\n" {
		return rendezvous.RemovedAccess{}, err
	}
	var secret struct {
		Data struct{ Salt rendezvous.Salt }
	}
	err = c.api(ctx, http.MethodGet, kubeSystem+"/secrets/"+rendezvous.AppliedRecordName, plainJSON, nil, &secret)
	if isStatus(err, http.StatusNotFound) {
		err = rendezvous.Errorf(rendezvous.CodeUnavailable, "the Secret %s in kube-system is missing, so it is unknown which access "+
			"was removed: gen apply writes it again with its next change", rendezvous.AppliedRecordName)
	}
	return rendezvous.RemovedAccess{Salt: secret.Data.Salt, Text: text}, err
}
