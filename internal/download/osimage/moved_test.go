package osimage_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"muster/internal/download"
	"muster/internal/download/osimage"
	"muster/profiles"
)

func TestFileThatHasMoved(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	var source profiles.ImageSource
	source.Path = "pxe.downloads.amd64.kernel"
	source.URL.V = server.URL + "/kernel"
	source.Checksums.V = server.URL + "/SUMS"
	_, _, err := osimage.FetchProfileFile(t.Context(), &download.Cache{Dir: t.TempDir()}, source)
	for _, want := range []string{server.URL + "/SUMS", "404", "set the new URL at pxe.downloads.amd64.kernel"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
