package journal

import (
	"testing"
	"time"
)

func TestTimestampsGetTheirYear(t *testing.T) {
	now := time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	for stamp, want := range map[string]string{
		"Jan 08 13:00:00.000001": "2027-01-08", // the machine's clock is ahead
		"Jan 20 13:00:00.000001": "2026-01-20",
		"Feb 29 13:00:00.000001": "2024-02-29",
		"Dez 31 13:00:00.000001": "2026-12-31",
	} {
		entries, failure := parseEntries([]byte("-- Boot 1f --\n"+stamp+" w1 kubelet[1]: x\n"), now)
		if len(entries) != 1 || entries[0].Time.Format(time.DateOnly) != want || failure != "" {
			t.Errorf("%s: %v, %q", stamp, entries, failure)
		}
	}
}

func TestFailureOfJournalctlIsKept(t *testing.T) {
	if entries, failure := parseEntries([]byte("\nerror: journal output not available\n"), time.Now()); entries != nil || failure == "" {
		t.Errorf("%v, %q", entries, failure)
	}
}
