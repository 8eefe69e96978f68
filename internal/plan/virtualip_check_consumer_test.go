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

// ownRun gives a check a lock of its own.
const ownRun = "mount -t tmpfs tmpfs /run || exit; "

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
			script := ownRun + c.before + `if bash virtual-ip.sh check "$0" "$1"; then echo keeps; else echo leaves; fi`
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

// TestVirtualIPChecksDoNotPileUp: while a check waits for the API server, later ones ask nobody, and repeat the last result.
func TestVirtualIPChecksDoNotPileUp(t *testing.T) {
	// This curl takes the own API server's answer from a pipe, so a check lasts until the test writes that.
	const curl = "#!/bin/sh\ncase $* in *127.0.0.1*) cat answer ;; *) echo 200 ;; esac\n"
	check := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", ownRun+`
		mkfifo answer
		check() { PATH=$PWD:$PATH timeout 60 bash virtual-ip.sh check 6443 other:6443; printf "$1=$? "; }
		for code in 500 200 200; do
			check slow &
			{ check later; echo $code >&3; } 3>answer
			wait
			flock /run/keepalived-muster.check true
		done`)
	check.Dir = t.TempDir()
	must(t, os.WriteFile(filepath.Join(check.Dir, "virtual-ip.sh"), templates.VirtualIP(), 0o644))
	must(t, os.WriteFile(filepath.Join(check.Dir, "curl"), []byte(curl), 0o755))
	out, err := check.CombinedOutput()
	if want := "later=0 slow=1 later=1 slow=0 later=0 slow=0 "; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}
