package debian_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"muster/internal/download/debian"
	"muster/test/support/debiantest"
)

func TestExpiredKey(t *testing.T) {
	for years, want := range map[int]string{
		0:  `^<nil>$`,
		2:  `signed by the key [0-9A-F]{40} \(only for tests\), which expired on \d{4}-\d\d-\d\d: .*newer gen.*-keyring`,
		-2: `is not signed by .*check this computer's clock`,
	} {
		m := mirror(t)
		m.Archive.Now = func() time.Time { return time.Now().AddDate(years, 0, 0) }
		_, err := m.Archive.ExtractFiles(t.Context(), "amd64", "ipxe", ".*")
		if !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
			t.Errorf("in %d years: got %v, want %s", years, err, want)
		}
	}
}

func TestSuiteThatIsGone(t *testing.T) {
	for days, want := range map[int]string{
		-1: "404 Not Found; add -mirror with the URL of a directory that contains dists/trixie",
		1: "ended on 2030-06-30, and mirrors drop such releases: update gen, " +
			"or add -mirror https://archive.debian.org/debian",
	} {
		m := mirror(t)
		delete(m.Files, debiantest.InRelease)
		m.Archive.Now = func() time.Time { return debian.EndOfSupport.AddDate(0, 0, days) }
		if _, err := m.Archive.ExtractFiles(t.Context(), "amd64", "ipxe", ".*"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The dates are those that gpg --show-keys prints.
func TestDatesOfDebiansKeys(t *testing.T) {
	keys, err := debian.BuiltinKeys()
	var dates []string
	for _, key := range keys {
		dates = append(dates, key.Expires.Format(time.DateOnly))
	}
	if got := strings.Join(dates, " "); err != nil || got != "2035-03-28 2033-03-22" {
		t.Errorf("the keys expire on %s: %v", got, err)
	}
}
