package decode

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// booleanWords are plain words that YAML 1.1 readers (and people) take for booleans. If text is meant, the file has
// to quote them.
var booleanWords = map[string]bool{"y": true, "yes": true, "on": true, "true": true, "n": false, "no": false, "off": false, "false": false}

// booleanWord returns the boolean that a plain word stands for.
func booleanWord(n *yaml.Node) (meant, is bool) {
	if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return false, false
	}
	meant, is = booleanWords[strings.ToLower(n.Value)]
	return meant, is
}

const takenForBoolean = "a word that YAML parsers treat as a boolean"

// scalar reads a Value.
func (d *decoder) scalar(v valueView, n *yaml.Node, path string) {
	instead, wanted := d.instead, wanted(v.contents)
	if _, hidden := v.contents.(*Secret); hidden { // people would copy an example, and its secret is public
		instead = func(_ *yaml.Node, _, otherwise string) string { return otherwise }
	}
	if text, split := splitText(n); split && wanted == aString {
		d.problems.Errorf(*v.at, quotesFor(text), "%s is expected here, but YAML parses a value with a colon and a space as a mapping",
			aString)
		return
	}
	if n.Kind != yaml.ScalarNode {
		d.problems.Errorf(*v.at, instead(n, path, "use a single value"), "%s is expected here, not %s", wanted, describe(n))
		return
	}
	if n.Tag == "!!null" {
		d.problems.Errorf(*v.at, instead(n, path, "set a value, or remove the key"), "there is no value here (null)")
		return
	}
	switch target := v.contents.(type) {
	case *string:
		*target, *v.set = d.text(n, *v.at, true)
		*v.indent = d.blockIndent(n)
	case *Secret:
		var text string
		text, *v.set = d.text(n, *v.at, false)
		*target = NewSecret(text)
		*v.indent = d.blockIndent(n)
	case *int:
		*target, *v.set = d.integer(n, *v.at)
	case *bool:
		*target, *v.set = d.boolean(n, *v.at)
	case textParser:
		var text string
		text, *v.set = d.text(n, *v.at, true)
		target.parse(text)
	default:
		panic(fmt.Sprintf("no value of a file is a %T", v.contents))
	}
}

// blockIndent returns the column where the lines of a text after | begin, or 0 for any other scalar.
func (d *decoder) blockIndent(n *yaml.Node) int {
	if n.Style&yaml.LiteralStyle == 0 {
		return 0
	}
	if d.lines == nil {
		d.lines = bytes.Split(d.data, []byte("\n"))
	}
	for _, line := range d.lines[min(n.Line, len(d.lines)):] {
		if text := bytes.TrimLeft(line, " "); len(bytes.TrimSpace(text)) > 0 {
			return 1 + len(line) - len(text)
		}
	}
	return 0
}

// splitText returns a text that was written without quotes and became a mapping with one key. Real keys are words
// without spaces.
func splitText(n *yaml.Node) (string, bool) {
	if n.Kind != yaml.MappingNode || n.Style&yaml.FlowStyle != 0 || len(n.Content) != 2 {
		return "", false
	}
	key, value := n.Content[0], n.Content[1]
	if key.Style != 0 || !strings.Contains(key.Value, " ") || value.Kind != yaml.ScalarNode || value.Line != key.Line {
		return "", false
	}
	quote := ""
	switch value.Style {
	case yaml.SingleQuotedStyle:
		quote = "'"
	case yaml.DoubleQuotedStyle:
		quote = `"`
	}
	return key.Value + ": " + quote + value.Value, true
}

// quotesFor says how to write a text as one value. It does not repeat the text, because a command may have a
// password.
func quotesFor(text string) string {
	switch {
	case !strings.Contains(text, "'"):
		return "put the whole value in single quotes"
	case !strings.ContainsAny(text, `"\\`):
		return "put double quotes around all of it"
	default:
		return "put |- here, and indent the text on the next line"
	}
}

const aString = "a string"

// wanted names the type of what target points to, in a user's words.
func wanted(target any) string {
	switch target.(type) {
	case *int:
		return "a number"
	case *bool:
		return "true or false"
	default:
		return aString
	}
}

// decimal matches the integers that every YAML parser reads in the same way.
var decimal = regexp.MustCompile(`^(0|-?[1-9][0-9]*)$`)

// text reads a string. YAML would change a plain scalar that looks like another type, so such a string needs quotes.
// text reads it anyway, so that a rule can report at once what would still be wrong with it in quotes. show is false
// if the value must not be repeated.
func (d *decoder) text(n *yaml.Node, at At, show bool) (string, bool) {
	if _, boolean := booleanWord(n); n.Tag == "!!str" && !boolean {
		return n.Value, true
	}
	if d.field.Tag.Get("integers") == "true" && decimal.MatchString(n.Value) {
		return n.Value, true
	}
	instead, what := "put it in quotes", describe(n)
	if show {
		instead = "use " + strconv.Quote(n.Value) + ", in quotes"
	}
	if n.Tag == "!!str" {
		what = takenForBoolean
	}
	d.problems.Add(problem.Problem{At: at, Message: "a string is expected here, not " + what, Instead: instead, Weak: true})
	return n.Value, true
}

func (d *decoder) integer(n *yaml.Node, at At) (int, bool) {
	i, err := strconv.Atoi(n.Value)
	if errors.Is(err, strconv.ErrRange) {
		d.problems.Errorf(at, "use a number of at most 18 digits", "%s is too large", n.Value)
		return 0, false
	}
	if n.Tag != "!!int" || err != nil || strconv.Itoa(i) != n.Value {
		d.problems.Errorf(at, "use decimal digits, without quotes", "a whole number is expected here, not %q", n.Value)
		return 0, false
	}
	return i, true
}

// boolean reads true and false, and the other words that YAML 1.1 has for them: nothing else can be meant here.
func (d *decoder) boolean(n *yaml.Node, at At) (bool, bool) {
	meant, is := booleanWord(n)
	if !is {
		d.problems.Errorf(at, "use true or false", "a boolean is expected here, not %s", strconv.Quote(n.Value))
	}
	return meant, is
}

func (d *decoder) list(l valueView, n *yaml.Node, path string) {
	if n.Kind != yaml.SequenceNode {
		instead := d.instead(n, path, "use [..., ...], or start each item on its own line with a dash")
		if n.Tag == "!!null" && d.field.Tag.Get("empty") != "" {
			instead = d.field.example() + ", or " + d.field.key + ": [] for none"
		}
		d.problems.Errorf(*l.at, instead, "a list is expected here, not %s", describe(n))
		return
	}
	*l.set = true
	items := l.elements()
	if len(n.Content) > 0 {
		items.Set(reflect.MakeSlice(items.Type(), len(n.Content), len(n.Content)))
	}
	part := d.part
	defer func() { d.part = part }()
	for i, item := range n.Content {
		d.part = part && ((l.isKeyedList() && isItemRemoval(item)) || (l.isNamedList() && hasOnlyName(item))) // no other item is merged
		d.value(items.Index(i), item, fmt.Sprintf("%s[%d]", path, i))
	}
}

func (d *decoder) table(m valueView, n *yaml.Node, path string) {
	if n.Kind != yaml.MappingNode {
		d.problems.Errorf(*m.at, d.instead(n, path, "use a mapping of keys and values"), noMapping, describe(n))
		return
	}
	*m.set = true
	entries := m.elements()
	d.pairs(n, path, func(key, value *yaml.Node) {
		if d.part && isExplicitNull(value) {
			return
		}
		e, at := reflect.New(entries.Type().Elem()).Elem(), place(key, JoinPath(path, key.Value))
		e.Field(entryAtField).Set(reflect.ValueOf(at))
		e.Field(entryKeyField).SetString(key.Value)
		d.value(e.Field(entryValueField), value, at.Path)
		entries.Set(reflect.Append(entries, e))
	})
}

// free reads any YAML as a JSON decoder would return it, and notes the places of its keys.
func (d *decoder) free(n *yaml.Node, path string, keys map[string]At) any {
	switch n.Kind {
	case yaml.MappingNode:
		out := map[string]any{}
		d.pairs(n, path, func(key, value *yaml.Node) {
			at := place(key, JoinPath(path, key.Value))
			keys[at.Path] = at
			out[key.Value] = d.free(value, at.Path, keys)
		})
		return out
	case yaml.SequenceNode:
		out := make([]any, len(n.Content))
		for i, item := range n.Content {
			out[i] = d.free(item, fmt.Sprintf("%s[%d]", path, i), keys)
		}
		return out
	case yaml.ScalarNode:
		return d.freeScalar(n, path)
	default:
		return nil // an alias, reported by checkTree
	}
}

func (d *decoder) freeScalar(n *yaml.Node, path string) any {
	at := place(n, path)
	if tagged(n) {
		return nil // reported by checkTree
	}
	if meant, is := booleanWord(n); is {
		if n.Tag != "!!bool" { // YAML 1.2 has True and TRUE too, and takes yes and on for text
			d.problems.Errorf(at, fmt.Sprintf("use %t, or %q in quotes for a string", meant, n.Value), "%s is %s", n.Value,
				takenForBoolean)
		}
		return meant
	}
	switch n.Tag {
	case "!!null":
		return nil
	case "!!int", "!!float":
		return d.freeNumber(n, at)
	default:
		text, _ := d.text(n, at, true)
		return text
	}
}

// freeNumber reads a number that may be meant as a string: 0644, 0888, 1.10 and .5 would become 420, 888, 1.1 and
// 0.5.
func (d *decoder) freeNumber(n *yaml.Node, at At) any {
	i, err := strconv.ParseInt(n.Value, 10, 64)
	if err == nil && strconv.FormatInt(i, 10) == n.Value {
		return i
	}
	number := "a plain decimal number"
	if errors.Is(err, strconv.ErrRange) {
		number = "a number of at most 18 digits"
	} else if f, err := strconv.ParseFloat(n.Value, 64); err == nil && strconv.FormatFloat(f, 'f', -1, 64) == n.Value {
		return f
	}
	d.problems.Errorf(at, fmt.Sprintf("use %q in quotes for a string, or %s", n.Value, number),
		"%s would not come out as it is written here", n.Value)
	return nil
}

// oneOf reads a string that has to be one of a list. The value stays unset for any other.
func (d *decoder) oneOf(v *Value[string], values []string, n *yaml.Node, path string) {
	v.At = place(n, path)
	if slices.Contains(values, n.Value) {
		v.V, v.Set = d.text(n, v.At, true)
		return
	}
	instead := "use one of " + strings.Join(values, ", ")
	around := d.around[len(d.around)-1].structure
	switch advice, near := d.words.of(around).Instead[PlainSpelling(d.field.key+": "+n.Value)], problem.Nearest(n.Value, values); {
	case advice != "":
		instead = advice
	case len(values) == 1 && isLater(n.Value, values[0]):
		instead = "update gen, or use " + values[0]
	case len(values) == 1:
		instead = "use " + values[0]
	case near != "":
		instead = fmt.Sprintf("did you mean %s? It may be %s", near, strings.Join(values, ", "))
	}
	d.problems.Errorf(v.At, instead, "%s is not known here", strconv.Quote(n.Value))
}

// numbered matches the version of a format, such as muster/v1.
var numbered = regexp.MustCompile(`^(.+/v)([0-9]{1,9})$`)

// isLater reports whether a format's version is later than the known one.
func isLater(version, known string) bool {
	is, was := numbered.FindStringSubmatch(version), numbered.FindStringSubmatch(known)
	if is == nil || was == nil || is[1] != was[1] {
		return false
	}
	a, _ := strconv.Atoi(is[2]) // nine digits at most
	b, _ := strconv.Atoi(was[2])
	return a > b
}
