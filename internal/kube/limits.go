package kube

import (
	_ "embed" // of limits.txt
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// limitsText has a line for each setting that the kubelet, kube-proxy or a program of the control plane checks when it
// starts. The columns of a line are
//
//   - KIND.KEY for a key of a document, or PROGRAM.FLAG. A document can be in a patch, or in a file that a flag names;
//   - the minor versions that check it so: FROM, or FROM-TO;
//   - what the program takes: LEAST..MOST, or WORD|WORD, or words and then a range. A word that is a key of forms stands
//     for many values;
//   - the feature gate that the setting needs, if there is one;
//   - with:FLAG or with:FLAG=WORD|WORD, if the program checks the setting only when another flag is set, or has one of
//     these words.
//
// In documents zero means the default. Source: the Validate functions of each release, and what the programs of
// Kubernetes 1.17, 1.35 and 1.37 answer.
//
//go:embed limits.txt
var limitsText string

// Limit is what a program takes for a setting.
type Limit struct {
	// Key is KIND.KEY, with [] behind a list whose items are meant.
	Key string
	minorRange
	// Least and Most bound a number or a duration; Most may be empty.
	Least, Most string
	Words       []string
	// Gate is the feature gate that the setting needs.
	Gate string
	// with are conditions for other flags.
	with    settingConditions
	version Version
}

// minorRange are the minor versions for which a line of a table holds.
type minorRange struct{ from, to int }

// parseMinorRange reads FROM or FROM-TO.
func parseMinorRange(text string) (m minorRange) {
	from, to, ranged := strings.Cut(text, "-")
	m.from, _ = strconv.Atoi(from)
	m.to = NewestMinor
	if ranged {
		m.to, _ = strconv.Atoi(to)
	}
	return m
}

// settingConditions are settings that have to be written, as SETTING or as SETTING=WORD|WORD.
type settingConditions []string

// areMet gets a function that returns the value of a setting, or "".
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
			l.Least = least
			l.Most = most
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

// Limits are those of the version for a document's keys.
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

// IsEnforced reports whether a program checks the setting, by its other settings; an empty one is not set.
func (l Limit) IsEnforced(value func(setting string) string) bool { return l.with.areMet(value) }

// Choices are the values to choose from; none where there are too many to name.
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

// ParseNumberOrDuration reads a number or a duration.
func ParseNumberOrDuration(text string) (amount float64, ok bool) {
	if length, err := time.ParseDuration(text); err == nil {
		return float64(length), true
	}
	amount, err := strconv.ParseFloat(text, 64)
	return amount, err == nil
}

// Accepts reports whether a program starts with a value, which a flag may have set. Nothing stands for the default, as does zero in a
// document. What cannot be read is another rule's.
func (l Limit) Accepts(value string, flag bool) bool {
	if value == "" || slices.Contains(l.Words, value) {
		return true
	}
	if _, err := strconv.ParseBool(value); err == nil && slices.Contains(l.Words, "true") && slices.Contains(l.Words, "false") {
		return true // Kubernetes reads True and 1 as well
	}
	if l.Least == "" {
		return slices.ContainsFunc(l.Words, func(word string) bool { return valueFormats[word].accepts(l.version, value) })
	}
	amount, ok := ParseNumberOrDuration(value)
	least, _ := ParseNumberOrDuration(l.Least)
	most, limited := ParseNumberOrDuration(l.Most)
	isDefault := amount == 0 && !flag
	return !ok || isDefault || (amount >= least && (!limited || amount <= most))
}

// Advice is what to write in the place of a value that is not taken.
func (l Limit) Advice() string {
	names := l.Choices()
	switch {
	case l.Least != "" && l.Most == "":
		return "use " + l.Least + " or more"
	case l.Least != "":
		return "use " + l.Least + " to " + l.Most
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
