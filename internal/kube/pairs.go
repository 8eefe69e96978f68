package kube

import (
	"cmp"
	_ "embed" // of pairs.txt
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// pairsText lists the settings that require or exclude each other. The file's header explains its format.
//
//go:embed pairs.txt
var pairsText string

// PairConstraint is a constraint between two settings that a Kubernetes component checks at startup.
type PairConstraint struct {
	minorRange
	setting pairOperand
	// relation is the operator from pairs.txt, such as "needs". other lists the settings that are required, excluded
	// or compared.
	relation string
	other    []pairOperand
	with     settingConditions
	advice   string
}

// pairOperand is one setting in a PairConstraint. Its full syntax is MULTIPLIER*KEY(DEFAULT)=WORD|WORD.
type pairOperand struct {
	multiplier        float64
	key, defaultValue string
	words             []string
}

func parsePairOperand(text string) pairOperand {
	times, key, several := strings.Cut(text, "*")
	if !several {
		times, key = "1", text
	}
	s := pairOperand{}
	s.multiplier, _ = strconv.ParseFloat(times, 64)
	key, words, one := strings.Cut(key, "=")
	if one {
		s.words = strings.Split(words, "|")
	}
	s.key, s.defaultValue, _ = strings.Cut(strings.TrimSuffix(key, ")"), "(")
	return s
}

// pairConstraintsTable returns the constraints in pairs.txt, by component name or config kind.
var pairConstraintsTable = sync.OnceValue(func() map[string][]PairConstraint {
	all := map[string][]PairConstraint{}
	for line := range strings.Lines(pairsText) {
		line, advice, _ := strings.Cut(strings.TrimSpace(line), " -- ")
		columns := strings.Fields(line)
		if len(columns) == 0 || columns[0] == "#" {
			continue
		}
		p := PairConstraint{minorRange: parseMinorRange(columns[2]), relation: columns[3], advice: advice}
		for _, column := range columns[4:] {
			if condition, is := strings.CutPrefix(column, "with:"); is {
				p.with = append(p.with, condition)
			} else if column != "or" {
				p.other = append(p.other, parsePairOperand(column))
			}
		}
		for component := range strings.SplitSeq(columns[0], ",") {
			for setting := range strings.SplitSeq(columns[1], ",") {
				p.setting = parsePairOperand(setting)
				all[component] = append(all[component], p)
			}
		}
	}
	return all
})

// PairConstraints returns this version's constraints on the flags of a component, or on the keys of a config kind.
func (v Version) PairConstraints(component string) []PairConstraint {
	return slices.DeleteFunc(slices.Clone(pairConstraintsTable()[component]),
		func(p PairConstraint) bool { return !v.Between(p.from, p.to) })
}

// SettingLookupFunc returns the values of a setting, and reports whether the setting is set.
type SettingLookupFunc func(key string) (words []string, written bool)

// PairViolation describes a violated PairConstraint. The field What completes the sentence "the kubelet does not start
// ...".
type PairViolation struct {
	// Key is the setting at which the violation is reported.
	Key, What, Instead string
}

// Check returns the violation of the constraint, or nil if the settings satisfy it.
func (p PairConstraint) Check(words SettingLookupFunc) *PairViolation {
	if !p.with.areMet(func(key string) string { list, _ := words(key); return strings.Join(list, ",") }) {
		return nil
	}
	if p.relation == "<" || p.relation == "<=" {
		return p.checkComparison(words)
	}
	list, written := words(p.setting.key)
	setting, is := p.setting.findMatch(words)
	if !written || !is {
		return nil
	}
	other, found := "", false
	for i := 0; i < len(p.other) && !found; i++ {
		other, found = p.other[i].findMatch(words)
	}
	wrong := func(what, instead string) *PairViolation {
		return &PairViolation{p.setting.key, what, cmp.Or(p.advice, instead)}
	}
	switch {
	case p.relation == "needs" && !found && p.other[0].key == p.setting.key:
		return wrong("with these words in "+p.setting.key, "")
	case p.relation == "needs" && !found:
		return wrong("with "+setting+" alone", "set "+p.other[0].formatSetting(0)+" as well")
	case p.relation == "excludes" && found:
		return wrong("with both "+setting+" and "+other, "keep one of the two")
	}
	for i, word := range list {
		if p.relation == "once" && slices.Contains(list[:i], word) {
			return wrong(fmt.Sprintf("with %.40q twice in %s", word, setting), "list it only once")
		}
		if p.relation != "apart" {
			continue
		}
		if others, _ := words(p.other[0].key); slices.Contains(others, word) {
			return wrong(fmt.Sprintf("with %.40q in both %s and %s", word, setting, p.other[0].key), "keep one of the two")
		}
	}
	return nil
}

// checkComparison checks a < or <= constraint between two numbers or durations.
func (p PairConstraint) checkComparison(words SettingLookupFunc) *PairViolation {
	less, lessWritten := p.setting.valueOrDefault(words)
	more, moreWritten := p.other[0].valueOrDefault(words)
	least, read := ParseNumberOrDuration(less)
	most, readable := ParseNumberOrDuration(more)
	least *= p.setting.multiplier
	if (!lessWritten && !moreWritten) || !read || !readable || least < most || (least == most && p.relation == "<=") {
		return nil
	}
	m := &PairViolation{Key: p.setting.key, Instead: "use a smaller value, or a larger " + p.other[0].key}
	if !lessWritten {
		m.Key, m.Instead = p.other[0].key, "use a larger value, or a smaller "+p.setting.key
	}
	bound := p.other[0].key
	if moreWritten || p.other[0].defaultValue != "" {
		bound += ", which is " + more
	}
	subject := "it"
	if p.setting.multiplier != 1 {
		subject = fmt.Sprintf("%v times as much", p.setting.multiplier)
	}
	relation := "less than"
	if p.relation == "<=" {
		relation = "at most"
	}
	m.What = fmt.Sprintf("while %s is %s: %s has to be %s %s", p.setting.key, less, subject, relation, bound)
	m.Instead = cmp.Or(p.advice, m.Instead)
	return m
}

// valueOrDefault returns the value of the operand's setting, or its default. If the operand is a constant, it returns
// the constant.
func (s pairOperand) valueOrDefault(words SettingLookupFunc) (text string, written bool) {
	if _, number := ParseNumberOrDuration(s.key); number {
		return s.key, false
	}
	if list, written := words(s.key); written && len(list) > 0 {
		return list[0], true
	}
	return s.defaultValue, false
}

// findMatch reports whether the setting has one of the operand's values. An operand without values matches any value
// other than "", false and 0s. findMatch also returns the setting, formatted for a message.
func (s pairOperand) findMatch(words SettingLookupFunc) (setting string, found bool) {
	list, written := words(s.key)
	if !written {
		list = strings.Split(s.defaultValue, ",")
	}
	for i, word := range s.words {
		if slices.Contains(list, word) {
			return s.formatSetting(i), true
		}
	}
	isOn := func(word string) bool { return !slices.Contains([]string{"", "false", "0s"}, word) }
	return s.key, len(s.words) == 0 && slices.ContainsFunc(list, isOn)
}

// formatSetting formats the setting with the operand's value at index word, as "key: value".
func (s pairOperand) formatSetting(word int) string {
	if len(s.words) == 0 {
		return s.key
	}
	return s.key + ": " + s.words[word]
}
