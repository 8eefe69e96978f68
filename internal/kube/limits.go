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
	minors
	// Least and Most bound a number or a duration; Most may be empty.
	Least, Most string
	Words       []string
	// Gate is the feature gate that the setting needs.
	Gate string
	// with are conditions for other flags.
	with    conditions
	version Version
}

// minors are the minor versions for which a line of a table holds.
type minors struct{ from, to int }

// parseMinors reads FROM or FROM-TO.
func parseMinors(text string) (m minors) {
	from, to, ranged := strings.Cut(text, "-")
	m.from, _ = strconv.Atoi(from)
	m.to = NewestMinor
	if ranged {
		m.to, _ = strconv.Atoi(to)
	}
	return m
}

// conditions are settings that have to be written, as SETTING or as SETTING=WORD|WORD.
type conditions []string

// hold gets a function that returns the value of a setting, or "".
func (c conditions) hold(value func(setting string) string) bool {
	return !slices.ContainsFunc(c, func(condition string) bool {
		name, words, one := strings.Cut(condition, "=")
		return (value(name) == "" && !one) || (one && !slices.Contains(strings.Split(words, "|"), value(name)))
	})
}

var limits = sync.OnceValue(func() (all []Limit) {
	for line := range strings.Lines(limitsText) {
		words := strings.Fields(line)
		l := Limit{Key: words[0], minors: parseMinors(words[1])}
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
func (v Version) Limits(document string) (all []Limit) {
	prefix := document + "."
	for _, l := range limits() {
		if strings.HasPrefix(l.Key, prefix) && v.Between(l.from, l.to) {
			l.version = v
			all = append(all, l)
		}
	}
	return all
}

// Checked reports whether a program checks the setting, by its other settings; an empty one is not set.
func (l Limit) Checked(value func(setting string) string) bool { return l.with.hold(value) }

// Names are the values to choose from; none where there are too many to name.
func (l Limit) Names() (names []string) {
	for _, word := range l.Words {
		if f, known := forms[word]; !known {
			names = append(names, word)
		} else if f.names != nil {
			names = append(names, f.names(l.version)...)
		}
	}
	return names
}

// Amount reads a number or a duration.
func Amount(text string) (amount float64, ok bool) {
	if length, err := time.ParseDuration(text); err == nil {
		return float64(length), true
	}
	amount, err := strconv.ParseFloat(text, 64)
	return amount, err == nil
}

// Takes reports whether a program starts with a value, which a flag may have set. Nothing stands for the default, as does zero in a
// document. What cannot be read is another rule's.
func (l Limit) Takes(value string, flag bool) bool {
	if value == "" || slices.Contains(l.Words, value) {
		return true
	}
	if _, err := strconv.ParseBool(value); err == nil && slices.Contains(l.Words, "true") && slices.Contains(l.Words, "false") {
		return true // Kubernetes reads True and 1 as well
	}
	if l.Least == "" {
		return slices.ContainsFunc(l.Words, func(word string) bool { return forms[word].takes(l.version, value) })
	}
	amount, ok := Amount(value)
	least, _ := Amount(l.Least)
	most, limited := Amount(l.Most)
	isDefault := amount == 0 && !flag
	return !ok || isDefault || (amount >= least && (!limited || amount <= most))
}

// Instead is what to write in the place of a value that is not taken.
func (l Limit) Instead() string {
	names := l.Names()
	switch {
	case l.Least != "" && l.Most == "":
		return "use " + l.Least + " or more"
	case l.Least != "":
		return "use " + l.Least + " to " + l.Most
	case forms[l.Words[0]].instead != "":
		return "use " + forms[l.Words[0]].instead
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
