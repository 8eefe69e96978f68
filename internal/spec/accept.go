package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// programErrorf reports an error that is based on how another program behaves, unless the position already has an
// error. Users may know that program better than Muster does, so check.accept can suppress the error.
func (v *validator) programErrorf(at At, instead, format string, args ...any) {
	if v.answered(at) {
		return
	}
	place := v.locate(at)
	if v.problems.ProgramErrorf(place, instead, format, args...) {
		v.failed[at.Path] = true
	}
}

// tableErrorf reports a value that the tables in package kube reject. It reports only a warning if the Kubernetes
// version is newer than the tables.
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

// AcceptList holds the entries of check.accept, which lists the spec paths whose problems the user wants to suppress.
type AcceptList struct {
	// BreakingChanges are the entries that each accept one breaking change. Only a comparison with an earlier state can
	// use them, so ReportUnused ignores them.
	BreakingChanges []Value[string]
	// TrackedFiles are the entries that each let git track one file with credentials. ReportUnused ignores them too.
	TrackedFiles []Value[string]

	entries []*acceptEntry
	// labels returns the label of every list item in the spec, by path.
	labels func() map[string]listItemLabel
}

// BreakingEntryPrefix begins an entry of check.accept that accepts one breaking change. Eight hex digits follow it.
const BreakingEntryPrefix = "breaking/"

// TrackedEntryPrefix begins an entry of check.accept that lets git track a secrets file, or the output directory of a
// manifest. The file's path in the repository follows it.
const TrackedEntryPrefix = "tracked/"

var breakingEntryPattern = regexp.MustCompile(`^` + BreakingEntryPrefix + `[0-9a-f]{8}$`)

// listItemLabel holds the names by which check.accept can refer to a list item. Unlike an index, they stay valid when
// the item moves.
type listItemLabel struct {
	// name comes from the item's name or path field, if it has one.
	name string
	// firstWord is the item's first word, such as the binary of a command. It also matches an item that has a name,
	// because earlier releases suggested that form.
	firstWord string
}

func (l listItemLabel) displayName() string { return cmp.Or(l.name, l.firstWord) }

// matches reports whether a key from check.accept refers to the item. An empty key matches any labelled item.
func (l listItemLabel) matches(key string) bool {
	return l.displayName() != "" && (key == "" || key == l.name || key == l.firstWord)
}

// acceptEntry is one entry of check.accept.
type acceptEntry struct {
	Value[string]
	keys []string
	used bool
}

// ApplyAcceptList configures problems to drop the problems that check.accept suppresses. The caller must call
// ReportUnused after the last check.
func (c *Cluster) ApplyAcceptList(problems *problem.List) *AcceptList {
	a := &AcceptList{labels: sync.OnceValue(func() map[string]listItemLabel { return collectListItemLabels(c) })}
	for _, entry := range c.Spec.Check.Accept.Items {
		if breakingEntryPattern.MatchString(entry.V) {
			a.BreakingChanges = append(a.BreakingChanges, entry)
		} else if strings.HasPrefix(entry.V, TrackedEntryPrefix) {
			a.TrackedFiles = append(a.TrackedFiles, entry)
		} else if entry.Set {
			a.entries = append(a.entries, &acceptEntry{Value: entry, keys: splitPath(entry.V)})
		}
	}
	problems.Accepted, problems.Accepting = a.matchPath, c.Spec.Check.Accept.Known()
	return a
}

// matchPath reports whether check.accept suppresses problems at a path, and marks the matching entries as used. name
// is the path as the user would write it in check.accept.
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
			if isIndex { // a list item without a label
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

// coversPath reports whether the entry matches the given path or one of its parents.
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

// ReportUnused adds a notice for each entry of check.accept that suppressed nothing. complete is false if an error
// ended the run early, in which case an entry may belong to a stage that did not run.
func (a *AcceptList) ReportUnused(problems *problem.List, complete bool) {
	found := problems.Sorted()
	problems.Accepted = nil // the notices below cannot be suppressed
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

// unquotedLabelChars are the characters that a label may contain without being quoted.
const unquotedLabelChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-./:"

// collectListItemLabels returns the label of every list item in the spec, by path.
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
		if isName && len(words) > 0 && !strings.Contains(text, "://") { // A URL in the wrong field may contain a password.
			entry := strings.TrimSuffix(p.At.Path, "."+p.Keys[n-1])
			labels[entry] = listItemLabel{name: words[0], firstWord: labels[entry].firstWord}
		}
		return true
	})
	return labels
}

// collectFirstWords returns the first word of every list item, by path. It skips words that may contain a password. An
// item without a label can only be referred to by its index.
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
			// The path of an item in shorthand form ends with its index. The enclosing list gets the label too,
			// because earlier releases suggested entries of the form spec[FILE][0].
			if strings.HasSuffix(entry, "]") {
				labels[entry] = words[0]
			}
			entry = decode.ParentPath(entry)
		default:
			return true
		}
		if labels[entry] == "" { // only the item's first field provides the label
			labels[entry] = words[0]
		}
		return true
	})
	return labels
}

// labelsAlongPath returns one label per segment of a path. The label is empty for segments that are not list items.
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

// splitPath splits a spec path into segments. An index or label in brackets, quoted or not, is a separate segment.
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
