//go:build consumers

package plan

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muster/templates"
)

// TestVirtualIPCheck: keepalived's check waits for an API server that is busy, but not for one that has just been restarted.
// Both have their port open, and are slow to answer.
func TestVirtualIPCheck(t *testing.T) {
	own := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) }))
	t.Cleanup(own.Close)
	_, port, _ := strings.Cut(own.Listener.Addr().String(), ":")
	const start = "./kube-apiserver 60 & sleep 0.5; "
	for _, c := range []struct {
		name, before string
		otherStatus  int
		want         string
	}{
		{"restarted", start, http.StatusOK, "leaves"},
		{"restarted, and no other is ready", start, http.StatusInternalServerError, "keeps"},
		{"busy", start + "sleep 4; ", http.StatusOK, "keeps"},
		{"busy, and a pod starts another cluster's", start + "sleep 4; " + start, http.StatusOK, "keeps"},
		{"busy, under another name", "", http.StatusOK, "keeps"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(c.otherStatus) }))
			defer other.Close()
			script := c.before + `if bash virtual-ip.sh check "$0" "$1"; then echo keeps; else echo leaves; fi`
			check := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", script, port, other.Listener.Addr().String())
			check.Dir = t.TempDir()
			must(t, os.WriteFile(filepath.Join(check.Dir, "virtual-ip.sh"), templates.VirtualIP(), 0o644))
			must(t, os.Symlink("/bin/sleep", filepath.Join(check.Dir, "kube-apiserver")))
			out, err := check.CombinedOutput()
			if err != nil || string(out) != c.want+"\n" {
				t.Errorf("got %q, %v; want that the machine %s the VIP", out, err, c.want)
			}
		})
	}
}
