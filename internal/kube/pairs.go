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

// pairsFile has settings that go together, or do not. Its first lines say how to read it.
//
//go:embed pairs.txt
var pairsFile string

// Pair is what a program wants of two settings.
type Pair struct {
	minors
	setting side
	// relation is the word of pairsFile, and other has the settings that are needed, excluded or compared.
	relation string
	other    []side
	with     conditions
	advice   string
}

// side is one of the settings: 5*KEY(USUAL)=WORD|WORD.
type side struct {
	times      float64
	key, usual string
	words      []string
}

func parseSide(text string) side {
	times, key, several := strings.Cut(text, "*")
	if !several {
		times, key = "1", text
	}
	s := side{}
	s.times, _ = strconv.ParseFloat(times, 64)
	key, words, one := strings.Cut(key, "=")
	if one {
		s.words = strings.Split(words, "|")
	}
	s.key, s.usual, _ = strings.Cut(strings.TrimSuffix(key, ")"), "(")
	return s
}

// pairs are those of each program or document.
var pairs = sync.OnceValue(func() map[string][]Pair {
	all := map[string][]Pair{}
	for line := range strings.Lines(pairsFile) {
		line, advice, _ := strings.Cut(strings.TrimSpace(line), " -- ")
		columns := strings.Fields(line)
		if len(columns) == 0 || columns[0] == "#" {
			continue
		}
		p := Pair{minors: parseMinors(columns[2]), relation: columns[3], advice: advice}
		for _, column := range columns[4:] {
			if condition, is := strings.CutPrefix(column, "with:"); is {
				p.with = append(p.with, condition)
			} else if column != "or" {
				p.other = append(p.other, parseSide(column))
			}
		}
		for program := range strings.SplitSeq(columns[0], ",") {
			for setting := range strings.SplitSeq(columns[1], ",") {
				p.setting = parseSide(setting)
				all[program] = append(all[program], p)
			}
		}
	}
	return all
})

// Pairs are those that the version checks of a program's flags, or of the keys of a kind of document.
func (v Version) Pairs(program string) []Pair {
	return slices.DeleteFunc(slices.Clone(pairs()[program]), func(p Pair) bool { return !v.Between(p.from, p.to) })
}

// Words returns the words that a setting has, and whether it is written.
type Words func(key string) (words []string, written bool)

// Mistake is why a program does not start with a pair: "the kubelet does not start" and What.
type Mistake struct {
	// Key is the setting to blame.
	Key, What, Instead string
}

// Mistake checks a pair. It returns nil if the program starts.
func (p Pair) Mistake(words Words) *Mistake {
	if !p.with.hold(func(key string) string { list, _ := words(key); return strings.Join(list, ",") }) {
		return nil
	}
	if p.relation == "<" || p.relation == "<=" {
		return p.compare(words)
	}
	list, written := words(p.setting.key)
	setting, is := p.setting.find(words)
	if !written || !is {
		return nil
	}
	other, found := "", false
	for i := 0; i < len(p.other) && !found; i++ {
		other, found = p.other[i].find(words)
	}
	wrong := func(what, instead string) *Mistake { return &Mistake{p.setting.key, what, cmp.Or(p.advice, instead)} }
	switch {
	case p.relation == "needs" && !found && p.other[0].key == p.setting.key:
		return wrong("with these words in "+p.setting.key, "")
	case p.relation == "needs" && !found:
		return wrong("with "+setting+" alone", "set "+p.other[0].name(0)+" as well")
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

// compare is Mistake for two numbers or durations.
func (p Pair) compare(words Words) *Mistake {
	less, lessWritten := p.setting.value(words)
	more, moreWritten := p.other[0].value(words)
	least, read := Amount(less)
	most, readable := Amount(more)
	least *= p.setting.times
	if (!lessWritten && !moreWritten) || !read || !readable || least < most || (least == most && p.relation == "<=") {
		return nil
	}
	m := &Mistake{Key: p.setting.key, Instead: "use a smaller value, or a larger " + p.other[0].key}
	if !lessWritten {
		m.Key, m.Instead = p.other[0].key, "use a larger value, or a smaller "+p.setting.key
	}
	bound := p.other[0].key
	if moreWritten || p.other[0].usual != "" {
		bound += ", which is " + more
	}
	subject := "it"
	if p.setting.times != 1 {
		subject = fmt.Sprintf("%v times as much", p.setting.times)
	}
	relation := "less than"
	if p.relation == "<=" {
		relation = "at most"
	}
	m.What = fmt.Sprintf("while %s is %s: %s has to be %s %s", p.setting.key, less, subject, relation, bound)
	m.Instead = cmp.Or(p.advice, m.Instead)
	return m
}

// value returns the value of a setting, or its default. A side that is a number is its own value.
func (s side) value(words Words) (text string, written bool) {
	if _, number := Amount(s.key); number {
		return s.key, false
	}
	if list, written := words(s.key); written && len(list) > 0 {
		return list[0], true
	}
	return s.usual, false
}

// find reports whether a setting has one of the words of a side, or any value if the side names none. It returns the setting with the word.
func (s side) find(words Words) (setting string, found bool) {
	list, written := words(s.key)
	if !written {
		list = strings.Split(s.usual, ",")
	}
	for i, word := range s.words {
		if slices.Contains(list, word) {
			return s.name(i), true
		}
	}
	isOn := func(word string) bool { return !slices.Contains([]string{"", "false", "0s"}, word) }
	return s.key, len(s.words) == 0 && slices.ContainsFunc(list, isOn)
}

// name is the setting with one of its words, as a spec has it.
func (s side) name(word int) string {
	if len(s.words) == 0 {
		return s.key
	}
	return s.key + ": " + s.words[word]
}
