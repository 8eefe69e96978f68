package kube

import (
	_ "embed" // of limits.txt
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// limitsText has a line for each setting that the kubelet, kube-proxy or a control plane component validates at
// startup. The columns are:
//
//   - the setting: KIND.KEY for a config key, or COMPONENT.FLAG for a flag. The config may be a patch, or a file that
//     a flag names;
//   - the minor versions that the line applies to: FROM, or FROM-TO;
//   - the accepted values: MIN..MAX, or WORD|WORD, or words followed by a range. A word that is a key of valueFormats
//     stands for any value in that format;
//   - optionally, the feature gate that the setting requires;
//   - optionally with:FLAG or with:FLAG=WORD|WORD, if the setting is validated only when another flag is set, or has
//     one of these values.
//
// In a config file, zero means the default. Source: the Validate functions of each release, and the responses of the
// Kubernetes 1.17, 1.35 and 1.37 binaries.
//
//go:embed limits.txt
var limitsText string

// Limit describes the values that a Kubernetes component accepts for one setting.
type Limit struct {
	// Key is KIND.KEY or COMPONENT.FLAG. The suffix [] means that the limit applies to each item of a list.
	Key string
	minorRange
	// Min and Max are the bounds of a number or duration. Max is empty if there is no upper bound.
	Min, Max string
	Words    []string
	// Gate is the feature gate that the setting needs.
	Gate string
	// with holds the conditions on other flags under which the limit applies.
	with    settingConditions
	version Version
}

// minorRange is the range of minor versions that a line of limits.txt or pairs.txt applies to.
type minorRange struct{ from, to int }

// parseMinorRange parses FROM or FROM-TO.
func parseMinorRange(text string) (m minorRange) {
	from, to, ranged := strings.Cut(text, "-")
	m.from, _ = strconv.Atoi(from)
	m.to = NewestMinor
	if ranged {
		m.to, _ = strconv.Atoi(to)
	}
	return m
}

// settingConditions lists settings that must be set, each as SETTING or SETTING=WORD|WORD.
type settingConditions []string

// areMet reports whether all conditions are true. value returns the value of a setting, or "" if it is not set.
func (c settingConditions) areMet(value func(setting string) string) bool {
	return !slices.ContainsFunc(c, func(condition string) bool {
		name, words, one := strings.Cut(condition, "=")
		return (value(name) == "" && !one) || (one && !slices.Contains(strings.Split(words, "|"), value(name)))
	})
}

var limitsTable = sync.OnceValue(func() (all []Limit) {
	for line := range strings.Lines(limitsText) {
		words := strings.Fields(line)
		l := Limit{Key: words[0], minorRange: parseMinorRange(words[1])}
		l.Words = strings.Split(words[2], "|")
		last := len(l.Words) - 1
		if least, most, bounds := strings.Cut(l.Words[last], ".."); bounds {
			l.Min = least
			l.Max = most
			l.Words = l.Words[:last]
		}
		for _, word := range words[3:] {
			if with, condition := strings.CutPrefix(word, "with:"); condition {
				l.with = append(l.with, with)
			} else {
				l.Gate = word
			}
		}
		all = append(all, l)
	}
	return all
})

// Limits returns this version's limits for the keys of a config kind, or for the flags of a component.
func (v Version) Limits(kind string) (all []Limit) {
	prefix := kind + "."
	for _, l := range limitsTable() {
		if strings.HasPrefix(l.Key, prefix) && v.Between(l.from, l.to) {
			l.version = v
			all = append(all, l)
		}
	}
	return all
}

// IsEnforced reports whether the component enforces the limit, given its other settings. value returns "" for a
// setting that is not set.
func (l Limit) IsEnforced(value func(setting string) string) bool { return l.with.areMet(value) }

// Choices returns the accepted values, or nil if they cannot be enumerated.
func (l Limit) Choices() (names []string) {
	for _, word := range l.Words {
		if f, known := valueFormats[word]; !known {
			names = append(names, word)
		} else if f.choices != nil {
			names = append(names, f.choices(l.version)...)
		}
	}
	return names
}

// ParseNumberOrDuration parses a number, or a duration as nanoseconds.
func ParseNumberOrDuration(text string) (amount float64, ok bool) {
	if length, err := time.ParseDuration(text); err == nil {
		return float64(length), true
	}
	amount, err := strconv.ParseFloat(text, 64)
	return amount, err == nil
}

// Accepts reports whether the component starts with a value. flag is true if the value comes from a flag. An empty
// value means the default, as does zero in a config file. A number that cannot be parsed is accepted, because another
// rule reports it.
func (l Limit) Accepts(value string, flag bool) bool {
	if value == "" || slices.Contains(l.Words, value) {
		return true
	}
	if _, err := strconv.ParseBool(value); err == nil && slices.Contains(l.Words, "true") && slices.Contains(l.Words, "false") {
		return true // Kubernetes also accepts True and 1
	}
	if l.Min == "" {
		return slices.ContainsFunc(l.Words, func(word string) bool { return valueFormats[word].accepts(l.version, value) })
	}
	amount, ok := ParseNumberOrDuration(value)
	least, _ := ParseNumberOrDuration(l.Min)
	most, limited := ParseNumberOrDuration(l.Max)
	isDefault := amount == 0 && !flag
	return !ok || isDefault || (amount >= least && (!limited || amount <= most))
}

// Advice tells the user what to use instead of a rejected value.
func (l Limit) Advice() string {
	names := l.Choices()
	switch {
	case l.Min != "" && l.Max == "":
		return "use " + l.Min + " or more"
	case l.Min != "":
		return "use " + l.Min + " to " + l.Max
	case valueFormats[l.Words[0]].advice != "":
		return "use " + valueFormats[l.Words[0]].advice
	case len(names) == 0:
		return "remove it"
	case len(names) == 1:
		return "use " + names[0]
	case len(names) < 10:
		return "use one of " + strings.Join(names, ", ")
	default:
		return "remove it"
	}
}
