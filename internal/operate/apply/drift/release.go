// Package drift detects changes that users and controllers have made to the Helm releases and objects of add-ons.
// Start reading at Comparer.Compare for objects, and at ReadRelease for Helm releases.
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

// Inputs returns the chart version and the values of the revision.
func (r Revision) Inputs() ChartInputs { return NewChartInputs(r.Chart.Metadata.Version, r.Values) }

// ChartInputs holds a chart's version and values in a comparable form. The values may contain secrets.
type ChartInputs struct{ Version, Values string }

// NewChartInputs normalizes a chart version, and values that were decoded from YAML or JSON.
func NewChartInputs(version string, values kubeapi.Object) ChartInputs {
	return ChartInputs{strings.TrimPrefix(version, "v"), fmt.Sprintf("%#v", toJSONTypes(values))}
}

// ReadRelease returns up to two revisions of a Helm release: the deployed revision, if any, followed by the newest
// revision if that has failed or is pending.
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

// Release holds the objects of a Helm release.
type Release struct {
	// Exists is false if Helm has no revision of the release.
	Exists bool
	// Deployed holds the objects of the deployed revision. attempted holds the objects of a later revision that has
	// failed or is pending.
	Deployed, attempted []Object
	// Holders are the release's objects that hold data, including objects that the chart no longer declares.
	Holders []DataHolder
}

// NewRelease builds a Release from its NAMESPACE/NAME, and from the results of ReadRelease and FindDataHolders.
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

// Declares reports whether the deployed revision, or a later failed revision, declares the object.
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
