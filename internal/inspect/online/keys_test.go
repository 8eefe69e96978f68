package online

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
)

// fetchAsScript lets the machines' script fetch a key, and prints the URLs that it asks for. $PRESENT has those that exist.
const fetchAsScript = `. ../../../templates/scripts/keys.sh
KEY_URLS=("$1") KUBERNETES_VERSION=$2 keyring=$3
get() { echo "asks $2"; : >"$1"; [[ " $PRESENT " == *" $2 "* ]] || return 22; }
take_copy() { :; }
fetch_copies 0 || :`

// The check and the machines have to look for a key's copies at the same URLs, or their verdicts differ.
func TestCopiesOfKeysAsTheScriptFetchesThem(t *testing.T) {
	var all []int
	for minor := range 99 {
		all = append(all, minor)
	}
	const usual = "https://keys.example.com/core:/v1.%d/deb/Release.key"
	s := newSite(t)
	result := s.render(ubuntu, "v1.35.12", "")
	public := s.Kubernetes.Copy(created, never)
	for _, c := range []struct {
		url     string
		written int
		present []int
	}{
		{usual, 35, nil},
		{usual, 37, []int{35, 36, 37, 38}},
		{usual, 37, []int{39, 41, 44}},
		{usual, 42, []int{43}},
		{usual, 30, []int{30, 31, 37}},
		{usual, 37, all},
		{"https://keys.example.com/v1.2/v1.%d/key?from=/v1.3/x", 36, []int{36}},
		{"https://keys.example.com/v1.%d.0/key", 36, []int{36, 37}},
		{"https://keys.example.com/key/v1.%d", 36, []int{36, 37}},
	} {
		s.Put("keys.example.com/other", nil)
		s.Remove("keys.example.com/")
		var present []string
		for _, minor := range c.present {
			present = append(present, fmt.Sprintf(c.url, minor))
			s.Put(strings.TrimPrefix(strings.Split(fmt.Sprintf(c.url, minor), "?")[0], "https://"), public)
		}
		written := fmt.Sprintf(c.url, c.written)
		script := exec.Command("bash", "-c", fetchAsScript, "bash", written, "v1.35.12", t.TempDir())
		script.Env = append(script.Environ(), "PRESENT="+strings.Join(present, " "))
		out, err := script.Output()
		must(t, err)
		var want, got []string
		for line := range strings.Lines(string(out)) {
			if address, is := strings.CutPrefix(strings.TrimSpace(line), "asks https://"); is {
				want = append(want, address)
			}
		}

		earlier := len(s.Requests())
		f := &keyFile{mergedKey: mergedKey{fingerprint: s.Kubernetes.Fingerprint()}, url: written}
		newCheckRun(s.checker, result, &problem.List{}, false).controlPlane.fetchKeyCopies(t.Context(), f)
		for _, r := range s.Requests()[earlier:] {
			got = append(got, r.URL)
		}
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s with %v: gen asks for\n%q\nand the script for\n%q", written, c.present, got, want)
		}
	}
}
