package kubeapi

import (
	"context"
	"fmt"
	"net/http"

	"muster/internal/decode"
)

// KubeSystemPath is the path of the namespace kube-system.
const KubeSystemPath = "/api/v1/namespaces/kube-system"

// ReadConfigMap reads a ConfigMap of kube-system. It is empty if there is none.
func (c *Client) ReadConfigMap(ctx context.Context, name string) (found ConfigMap, err error) {
	err = c.Get(ctx, KubeSystemPath+"/configmaps/"+name, &found)
	if HasStatusCode(err, http.StatusNotFound) {
		return found, nil
	}
	return found, err
}

// ReadComponentConfig returns the document in one of kubeadm's ConfigMaps, and the ConfigMap's resourceVersion. Only that
// of kube-proxy may be missing.
func (c *Client) ReadComponentConfig(ctx context.Context, name, key, kind string) (live Object, version string, err error) {
	found, err := c.ReadConfigMap(ctx, name)
	if err != nil || (found.Data == nil && name == "kube-proxy") {
		return nil, "", err
	}
	for _, document := range decode.Objects([]byte(found.Data[key])) {
		if document["kind"] == kind {
			return document, found.Metadata.ResourceVersion, nil
		}
	}
	return nil, "", fmt.Errorf("the ConfigMap %s in kube-system has no readable %s: fix it with kubectl edit", name, kind)
}
