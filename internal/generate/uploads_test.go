package generate

import (
	"strings"
	"testing"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/spec"
)

func TestUploadsHaveNothingOfAQuery(t *testing.T) {
	const place = "https://files.example.com/rendezvous"
	for _, query := range []string{"X-Amz-Credential=SECRET%2Fs3&X-Amz-Signature=SECRET", "sv=1&sig=SECRET==", "anyName=SECRET", "SECRET",
		"a=b&SECRET", "a=SECRET?SECRET&"} {
		r := Result{Cluster: &spec.Cluster{}, Tree: []outdir.File{{Path: layout.ServedDir + "/rendezvous-amd64"}}}
		r.Cluster.Spec.Rendezvous.URL.V = place + "?" + query
		uploads := r.Uploads()
		if len(uploads) != 1 || strings.Contains(uploads[0].URL, "SECRET") || !strings.HasPrefix(uploads[0].URL, place+"?") {
			t.Errorf("%s: %v", query, uploads)
		}
	}
}
