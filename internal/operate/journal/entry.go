package journal

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"muster/internal/base/terminal"
)

// Entry is one message of a journal.
type Entry struct {
	Time time.Time
	// Text has the lines as journalctl prints them, each with its newline. Control characters are escaped.
	Text string
}

// Format returns the text of the entries.
func Format(entries []Entry) string {
	var text strings.Builder
	for _, e := range entries {
		text.WriteString(e.Text)
	}
	return text.String()
}

// noEntries is what journalctl prints if the boot exists, but the services have logged nothing in it.
const noEntries = "-- No entries --"

var (
	// timestampPattern matches the start of a line of journalctl --utc --output=short-precise.
	timestampPattern = regexp.MustCompile(`^(\S+) +(\d\d \d\d:\d\d:\d\d\.\d{6}) `)
	// noticePattern matches journalctl's separators, and the kubelet's words about a service that has never logged.
	noticePattern = regexp.MustCompile(`^(-- |options present and query resolved to log files|try without specifying options|$)`)
)

// parseEntries splits the kubelet's answer into entries. failure is the first line that is neither an entry nor a
// notice, because the kubelet mixes journalctl's errors into its output.
func parseEntries(text []byte, now time.Time) (entries []Entry, failure string) {
	for line := range strings.Lines(string(text)) {
		line = terminal.Escaped(strings.TrimSuffix(line, "\n"))
		switch stamp := timestampPattern.FindStringSubmatch(line); {
		case stamp != nil:
			entries = append(entries, Entry{parseTimestamp(stamp[1], stamp[2], now), line + "\n"})
		case len(entries) > 0 && strings.HasPrefix(line, " "):
			entries[len(entries)-1].Text += line + "\n"
		case !noticePattern.MatchString(line):
			failure = cmp.Or(failure, line)
		}
	}
	return entries, failure
}

// maxClockLead is how far a machine's clock may be ahead before its entries count as last year's.
const maxClockLead = 24 * time.Hour

// parseTimestamp returns the latest time that fits a timestamp without a year. journalctl names the month in the
// machine's language, so an unknown name fits any month.
func parseTimestamp(monthName, dayAndTime string, now time.Time) time.Time {
	clock, err := time.Parse("02 15:04:05", dayAndTime)
	if err != nil {
		return now
	}
	named, err := time.Parse("Jan", monthName)
	isMonthKnown := err == nil
	latest := now.UTC().Add(maxClockLead)
	for month := latest.Month(); month > -8*12; month-- { // February 29 may be eight years ago
		at := time.Date(latest.Year(), month, clock.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), time.UTC)
		if at.Day() == clock.Day() && !at.After(latest) && (!isMonthKnown || at.Month() == named.Month()) {
			return at
		}
	}
	return now
}
