// Package drift finds out what other writers have done to the Helm releases and objects of add-ons.
package drift

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

// Revision is one revision of a Helm release. Source: pkg/release/v1 and pkg/storage/driver/util.go of Helm 4.2.
type Revision struct {
	Number   int `json:"version"`
	Info     struct{ Status string }
	Chart    struct{ Metadata struct{ Version string } }
	Values   kubeapi.Object `json:"config"`
	Manifest string
}

// IsDeployed reports whether this is the release's last successful revision.
func (r Revision) IsDeployed() bool { return r.Info.Status == "deployed" }

// Inputs returns what Helm was given for the revision.
func (r Revision) Inputs() ChartInputs { return NewChartInputs(r.Chart.Metadata.Version, r.Values) }

// ChartInputs are a chart's version and values, in a form that can be compared. The values may be secret.
type ChartInputs struct{ Version, Values string }

// NewChartInputs takes values that were read from YAML or JSON.
func NewChartInputs(version string, values kubeapi.Object) ChartInputs {
	return ChartInputs{strings.TrimPrefix(version, "v"), fmt.Sprintf("%#v", toJSONTypes(values))}
}

// ReadRelease returns the deployed revision, if there is one, and then the newest one, if that has failed or is pending.
func ReadRelease(ctx context.Context, api *kubeapi.Client, namespace, name string) ([]Revision, error) {
	selector := url.QueryEscape("name=" + name + ",owner=helm,status notin (superseded,uninstalled)")
	secrets, err := kubeapi.List[struct {
		Metadata kubeapi.Metadata
		Data     struct{ Release []byte }
	}](ctx, api, "/api/v1/namespaces/"+namespace+"/secrets?labelSelector="+selector)
	if err != nil || len(secrets) == 0 {
		return nil, err
	}
	var all []Revision
	for _, secret := range secrets {
		revision, err := decodeRevision(secret.Data.Release)
		if err != nil {
			return nil, fmt.Errorf("cannot read the Secret %s: %w", secret.Metadata.Name, err)
		}
		all = append(all, revision)
	}
	slices.SortFunc(all, func(a, b Revision) int { return b.Number - a.Number })
	if i := slices.IndexFunc(all, Revision.IsDeployed); i > 0 {
		return []Revision{all[i], all[0]}, nil
	}
	return all[:1], nil
}

// Release has the objects of a Helm release.
type Release struct {
	// Exists is false if Helm has no revision of it.
	Exists bool
	// Deployed has the objects of the deployed revision, and attempted those of a later one that has failed.
	Deployed, attempted []Object
	// Holders are the release's objects that hold data, including those that have left the chart.
	Holders []DataHolder
}

// NewRelease takes NAMESPACE/NAME, and the results of ReadRelease and FindDataHolders.
func NewRelease(name string, revisions []Revision, allHolders []DataHolder) (r Release) {
	r.Exists = len(revisions) > 0
	for _, revision := range revisions {
		objects := ParseManifest([]byte(revision.Manifest), path.Dir(name))
		if revision.IsDeployed() {
			r.Deployed = objects
		} else {
			r.attempted = objects
		}
	}
	r.Holders = pick.Where(allHolders, func(h DataHolder) bool { return h.WasCreatedBy(name) || r.Declares(h) })
	return r
}

// Declares reports whether the deployed revision, or a failed one after it, has the object.
func (r Release) Declares(h DataHolder) bool {
	return h.IsDeclaredIn(r.Deployed) || h.IsDeclaredIn(r.attempted)
}

func decodeRevision(data []byte) (r Revision, err error) {
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(data)))
	if err != nil {
		return r, err
	}
	err = json.NewDecoder(unpacked).Decode(&r)
	return r, err
}
