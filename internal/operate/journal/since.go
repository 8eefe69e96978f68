package journal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	spanPattern = regexp.MustCompile(`(\d{1,5}) *([a-z]+) *`)
	spanUnits   = map[string]time.Duration{
		"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"d": day, "day": day, "days": day, "w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	}
)

// ParseSince parses the times that journalctl --since accepts, and a plain duration such as 1h. A time without a zone
// is in UTC, like the timestamps that the kubelet prints.
func ParseSince(text string, now time.Time) (time.Time, error) {
	today := now.UTC().Truncate(day)
	switch text {
	case "today":
		return today, nil
	case "yesterday":
		return today.Add(-day), nil
	}
	if span, ok := parseSpan(strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")); ok {
		return now.Add(-span), nil
	}
	plain := strings.TrimSuffix(text, " UTC")
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		for _, candidate := range []string{plain, today.Format(time.DateOnly) + " " + plain} {
			if at, err := time.Parse(layout, candidate); err == nil {
				return at, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf(`%q is not a time: use 10m, "2 hours ago", yesterday, 13:00 or "2027-01-31 13:00"`, text)
}

func parseSpan(text string) (span time.Duration, ok bool) {
	for _, part := range spanPattern.FindAllStringSubmatch(text, -1) {
		count, _ := strconv.Atoi(part[1]) // the pattern allows only digits
		unit, known := spanUnits[part[2]]
		if !known {
			return 0, false
		}
		span += time.Duration(count) * unit
	}
	return span, span > 0 && spanPattern.ReplaceAllString(text, "") == ""
}
