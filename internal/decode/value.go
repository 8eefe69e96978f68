package decode

import (
	"fmt"
	"io"

	"muster/internal/base/problem"
)

// At is a place in a file. Every value keeps its own through merging and defaults.
type At = problem.At

// Value is one scalar of a file: a string, an int, a bool, a Secret or a Text. The zero value is unset. A string has
// to be a string in YAML: a number or a boolean in its place is a problem, because YAML would have changed it (0888,
// 1.10, on).
type Value[T any] struct {
	At
	V   T
	Set bool
	// Indent is the column where the lines of a text after | begin. It is 0 for any other value.
	Indent int
}

// LineAt returns the place of a line of a text, counted from 0. Only a text after | has its lines in lines of the file.
// For any other text it returns the place of the whole text.
func (v Value[T]) LineAt(line int) At {
	if v.Indent == 0 {
		return v.At
	}
	return At{Path: v.Path, Line: v.Line + 1 + line, Column: v.Indent}
}

// Default sets a value that no line of a file sets.
func (v *Value[T]) Default(value T) {
	if !v.Set {
		v.V, v.Set = value, true
	}
}

// List is a sequence of a file. Set tells an empty list from a missing one: an empty list replaces a wider one,
// unless its items are Keyed.
type List[T any] struct {
	At
	Items []T
	Set   bool
}

// Strings returns the strings of a list.
func Strings(l List[Value[string]]) []string {
	out := make([]string, len(l.Items))
	for i, v := range l.Items {
		out[i] = v.V
	}
	return out
}

// Parsed returns what the texts of a list stand for.
func Parsed[T any](l List[Value[Text[T]]]) []T {
	var out []T
	for _, v := range l.Items {
		out = append(out, v.V.Parsed)
	}
	return out
}

// Entry is one key of a map of a file, with the place of the key.
type Entry[T any] struct {
	At
	Key   string
	Value T
}

// Map is a mapping of a file whose keys the user chooses, in the order of the file.
type Map[T any] struct {
	At
	Entries []Entry[T]
	Set     bool
}

// Get returns the value of a key.
func (m Map[T]) Get(key string) (T, bool) {
	for _, e := range m.Entries {
		if e.Key == key {
			return e.Value, true
		}
	}
	var none T
	return none, false
}

// Place is the place of a key. It is unknown if the map does not have the key.
func (m Map[T]) Place(key string) At {
	for _, e := range m.Entries {
		if e.Key == key {
			return e.At
		}
	}
	return At{}
}

// Free is a part of a file with somebody else's format (a kubeadm patch, Docker's daemon.json): maps with string
// keys, slices, strings, booleans, int64, float64 and nil, as a JSON decoder would return them.
type Free struct {
	At
	V   any
	Set bool
	// Keys are the places of its keys, by path.
	Keys map[string]At
}

// Place is the place of a key below the part, or the nearest known one.
func (f Free) Place(keys ...string) At {
	at := f.At
	for _, key := range keys {
		at.Path = JoinPath(at.Path, key)
		if found, known := f.Keys[at.Path]; known {
			at = found
		}
	}
	return at
}

// Secret is a string that never prints and is never encoded by accident. Only Reveal returns it. It is a pointer
// because fmt ignores Format if a verb does not fit the value around a Secret.
type Secret struct{ text *string }

// NewSecret hides a string.
func NewSecret(text string) Secret { return Secret{&text} }

// Reveal returns the string; "" for the zero value.
func (s Secret) Reveal() string {
	if s.text == nil {
		return ""
	}
	return *s.text
}

const redacted = "(redacted)"

// Format hides the secret from fmt.
func (Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, redacted) }

// String hides the secret from code that asks for a string.
func (Secret) String() string { return redacted }

// MarshalText hides the secret from encoders of JSON and YAML.
func (Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// Below returns the part below some keys, with its place. V is nil if there is none.
func (f Free) Below(keys ...string) Free {
	return Free{At: f.Place(keys...), V: Inside(f.V, keys...), Keys: f.Keys}
}

// Text returns the string below some keys, or "" if anything else is there.
func (f Free) Text(keys ...string) string {
	text, _ := Inside(f.V, keys...).(string)
	return text
}

// Items returns the items of a list, each with its own path and the line of the list. Anything else has none.
func (f Free) Items() (items []Free) {
	list, _ := f.V.([]any)
	for i, item := range list {
		items = append(items, Free{At: At{Path: fmt.Sprintf("%s[%d]", f.Path, i), Line: f.Line, Column: f.Column}, V: item, Keys: f.Keys})
	}
	return items
}
