//go:build e2e && linux

package serve

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

var picture = flag.String("picture", "", "write a picture of the page to this file")

func chromium(t *testing.T, arguments ...string) string {
	t.Helper()
	arguments = append(arguments, "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir="+t.TempDir())
	if os.Geteuid() == 0 { // it does not start as root otherwise
		arguments = append(arguments, "--no-sandbox")
	}
	out, err := exec.CommandContext(t.Context(), "chromium", arguments...).Output()
	must(t, err)
	return string(out)
}

// The page follows the machines without being loaded again, shows what they say as text, and says when gen has ended.
func TestPageInBrowser(t *testing.T) {
	s := busySite(t)
	var asked, styled, injected atomic.Int32
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page.css":
			styled.Add(1)
		case "/injected":
			injected.Add(1)
		case "/":
			if n := asked.Add(1); n == 2 {
				s.updateFromClusterView(readyView("cp", "w1"))
				s.ask("127.0.0.6", "/installer/report", "<img src=/injected>\nend\n")
				s.answerDHCP(discover(member, 0), false)
			} else if n > 2 {
				panic(http.ErrAbortHandler)
			}
		}
		s.servePage(w, r)
	}))
	defer web.Close()
	dom := chromium(t, "--virtual-time-budget=3500", "--dump-dom", web.URL)
	has(t, dom, "<title>k8s: 2 of 5 Ready</title>", "<b>2</b> of 5 Ready", "&lt;img src=/injected&gt;", macOf(unknown), macOf(member),
		`<p id="ended" role="status">`)
	if styled.Load() != 1 || injected.Load() != 0 || strings.Contains(dom, "<img") {
		t.Errorf("the style was fetched %d times, and a machine's image %d times", styled.Load(), injected.Load())
	}

	if *picture != "" {
		s = busySite(t)
		s.Link.Address = netip.MustParsePrefix("192.168.31.5/24")
		for i, m := range s.machines[2:4] {
			m.address = netip.AddrFrom4([4]byte{192, 168, 31, byte(57 + i)})
		}
		s.machines[2].percent = 62
		still := httptest.NewServer(http.HandlerFunc(s.servePage))
		defer still.Close()
		chromium(t, "--window-size=1000,860", "--hide-scrollbars", "--screenshot="+*picture, still.URL)
	}
}
