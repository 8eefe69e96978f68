package spec

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// programErrorf reports an error that rests on another program, unless the place already has one. People may know better
// about such a program, so check.accept silences it.
func (v *validator) programErrorf(at At, instead, format string, args ...any) {
	if v.answered(at) {
		return
	}
	place := v.locate(at)
	if v.problems.ProgramErrorf(place, instead, format, args...) {
		v.failed[at.Path] = true
	}
}

// tableErrorf reports what a table of package kube refuses. For a version that is newer than the tables that is only likely.
func (v *validator) tableErrorf(at At, instead, format string, args ...any) {
	if v.tableSeverity() == problem.Error {
		v.programErrorf(at, instead, format, args...)
	} else {
		v.warnf(at, instead, format, args...)
	}
}

func (v *validator) tableSeverity() problem.Severity {
	if v.version.Known() {
		return problem.Error
	}
	return problem.Warning
}

// AcceptList are the places where people know better than gen: the entries of check.accept.
type AcceptList struct {
	entries []*acceptEntry
	// labels returns the label of each entry of a list, by its path.
	labels func() map[string]listItemLabel
}

// listItemLabel has the words by which check.accept finds an entry of a list, which may move in it.
type listItemLabel struct {
	// name is from the entry's name or path, if it has one.
	name string
	// firstWord is the entry's first word, such as the program of a command. It also finds an entry with a name, because
	// earlier releases suggested it.
	firstWord string
}

func (l listItemLabel) displayName() string { return cmp.Or(l.name, l.firstWord) }

// matches reports whether a key finds the entry. An empty key is any entry of a list.
func (l listItemLabel) matches(key string) bool {
	return l.displayName() != "" && (key == "" || key == l.name || key == l.firstWord)
}

// acceptEntry is one entry of check.accept.
type acceptEntry struct {
	Value[string]
	keys []string
	used bool
}

// ApplyAcceptList makes a list of problems leave out those that check.accept silences. Report has to be called at the end.
func (c *Cluster) ApplyAcceptList(problems *problem.List) *AcceptList {
	a := &AcceptList{labels: sync.OnceValue(func() map[string]listItemLabel { return collectListItemLabels(c) })}
	for _, entry := range c.Spec.Check.Accept.Items {
		if entry.Set {
			a.entries = append(a.entries, &acceptEntry{Value: entry, keys: splitPath(entry.V)})
		}
	}
	problems.Accepted, problems.Accepting = a.matchPath, c.Spec.Check.Accept.Known()
	return a
}

// matchPath returns how check.accept names a path, and reports whether an entry silences what is said there.
func (a *AcceptList) matchPath(path string) (name string, silenced bool) {
	keys, labels := splitPath(path), a.labelsAlongPath(path)
	for _, entry := range a.entries {
		if entry.coversPath(keys, labels) {
			entry.used, silenced = true, true
		}
	}
	for i, key := range keys {
		_, err := strconv.Atoi(key)
		isIndex := err == nil
		switch label := labels[i].displayName(); {
		case label == "" || !isIndex:
			name = decode.JoinPath(name, key)
			if isIndex { // an entry without a name of its own
				name = name[:strings.LastIndexAny(name, ".[")] + "[" + key + "]"
			}
		case strings.Trim(label, unquotedLabelChars) == "":
			name += "[" + label + "]"
		default:
			name += "[" + strconv.Quote(label) + "]"
		}
	}
	return name, silenced
}

// coversPath reports whether an entry names the place, or a block that has it.
func (p *acceptEntry) coversPath(keys []string, labels []listItemLabel) bool {
	if len(p.keys) == 0 || len(p.keys) > len(keys) {
		return false
	}
	for i, key := range p.keys {
		if key != keys[i] && !labels[i].matches(key) {
			return false
		}
	}
	return true
}

// ReportUnused tells of entries that silence nothing. complete is false if an error ended the run, because later stages had
// nothing to say then.
func (a *AcceptList) ReportUnused(problems *problem.List, complete bool) {
	found := problems.Sorted()
	problems.Accepted = nil // nothing silences what is said here
	for _, entry := range a.entries {
		firm := func(p problem.Problem) bool {
			return p.Severity == problem.Error && p.File == problems.File && p.Accept == "" &&
				entry.coversPath(splitPath(p.Path), a.labelsAlongPath(p.Path))
		}
		switch {
		case slices.ContainsFunc(found, firm):
			problems.Noticef(entry.At, "gen cannot continue with the error at %s, so it cannot be accepted", entry.V)
		case complete && !entry.used:
			problems.Noticef(entry.At, "no message is about %s; copy the entry from the message, or remove it if the message is gone",
				entry.V)
		}
	}
}

// unquotedLabelChars are the characters of a label that needs no quotes.
const unquotedLabelChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-./:"

// collectListItemLabels labels the entries of all lists, by their paths.
func collectListItemLabels(c *Cluster) map[string]listItemLabel {
	labels := map[string]listItemLabel{}
	for entry, word := range collectFirstWords(c) {
		labels[entry] = listItemLabel{firstWord: word}
	}
	decode.Walk(c, func(p decode.Part) bool {
		value, _ := p.Scalar()
		text, _ := value.(string)
		words, n := strings.Fields(text), len(p.Keys)
		isName := n > 1 && p.Keys[n-2] == "[]" && (p.Keys[n-1] == "name" || p.Keys[n-1] == "path")
		if isName && len(words) > 0 && !strings.Contains(text, "://") { // a URL in the wrong field may have a password
			entry := strings.TrimSuffix(p.At.Path, "."+p.Keys[n-1])
			labels[entry] = listItemLabel{name: words[0], firstWord: labels[entry].firstWord}
		}
		return true
	})
	return labels
}

// collectFirstWords returns the first word of each entry of a list, by its path. It skips words that may hold a password. An
// entry without a label is found by its position.
func collectFirstWords(c *Cluster) map[string]string {
	labels := map[string]string{}
	decode.Walk(c, func(p decode.Part) bool {
		value, _ := p.Scalar()
		text, _ := value.(string)
		words, entry := strings.Fields(text), p.At.Path
		switch n := len(p.Keys); {
		case len(words) == 0 || strings.ContainsAny(words[0], "=@"):
			return true
		case n > 0 && p.Keys[n-1] == "[]":
		case n > 1 && p.Keys[n-2] == "[]":
			// An entry in its short form has no key in its path. Its list gets the label too, because specs may have
			// spec[FILE][0], which earlier releases suggested.
			if strings.HasSuffix(entry, "]") {
				labels[entry] = words[0]
			}
			entry = decode.ParentPath(entry)
		default:
			return true
		}
		if labels[entry] == "" { // later keys of a block are no names
			labels[entry] = words[0]
		}
		return true
	})
	return labels
}

// labelsAlongPath returns the label of each entry of a list on a path, and an empty one for the other keys of the path.
func (a *AcceptList) labelsAlongPath(path string) []listItemLabel {
	all := a.labels()
	var labels []listItemLabel
	for path != "" {
		labels = append(labels, all[path])
		path = decode.ParentPath(path)
	}
	slices.Reverse(labels)
	return labels
}

// splitPath splits a path into its keys. The index or name of a list's entry is a key as well, with or without quotes.
func splitPath(path string) (keys []string) {
	for path != "" {
		path = strings.TrimPrefix(path, ".")
		if rest, bracket := strings.CutPrefix(path, "["); bracket {
			if quoted, err := strconv.QuotedPrefix(rest); err == nil {
				key, _ := strconv.Unquote(quoted)
				keys, path = append(keys, key), strings.TrimPrefix(rest[len(quoted):], "]")
				continue
			}
			key, rest, _ := strings.Cut(rest, "]")
			keys, path = append(keys, key), rest
			continue
		}
		end := cmp.Or(strings.IndexAny(path, ".[")+1, len(path)+1) - 1
		keys, path = append(keys, path[:end]), path[end:]
	}
	return keys
}
