package explain

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// leaf is one value of a spec or profile that can be changed by itself.
type leaf struct {
	at decode.At
	// value is the value as text; empty for a list or mapping as such.
	value string
	// changes put another value in its place, in the struct that the leaf was found in. Several are tried, because one
	// (another patch release, say) may leave the plan as it was.
	changes []change
	// whole is true for a list, a mapping or a block, which are left out instead of changed.
	whole bool
	// choice is true for one of few values that decide what a plan does, as a rule: a bool, or a word out of a list.
	choice bool
}

// change changes a value and returns what takes that back. Changes are taken back in the opposite order.
type change func() (undo func())

// put changes what is at a place.
func put[T any](place *T, other T) change {
	return func() func() {
		old := *place
		*place = other
		return func() { *place = old }
	}
}

// leavesOf lists the values of a struct that is made of decode's values, in its order: equal structs give equal lists.
// source is the file that it was read from.
func leavesOf(target any, source []byte) []leaf {
	w := &walker{source: string(source), lines: strings.Split(string(source), "\n"), taken: map[string]bool{}}
	decode.Walk(target, w.visit)
	return w.leaves
}

type walker struct {
	source string
	lines  []string
	// taken are the values that others were changed to.
	taken  map[string]bool
	leaves []leaf
}

func (w *walker) add(at decode.At, value string, changes ...change) {
	w.leaves = append(w.leaves, leaf{at: at, value: value, changes: changes})
}

func (w *walker) addChoice(at decode.At, value string, changes ...change) {
	w.leaves = append(w.leaves, leaf{at: at, value: value, changes: changes, choice: true})
}

// addWhole adds a list, a mapping or a block that can be left out.
func (w *walker) addWhole(at decode.At, leaveOut change) {
	w.leaves = append(w.leaves, leaf{at: at, changes: []change{leaveOut}, whole: true})
}

// zero leaves out a part.
func zero(v reflect.Value) change {
	return func() func() {
		old := reflect.New(v.Type()).Elem()
		old.Set(v)
		v.SetZero()
		return func() { v.Set(old) }
	}
}

// visit makes leaves of a part. A list or mapping is a leaf too, since it can be left out as a whole.
func (w *walker) visit(p decode.Part) bool {
	switch x := p.Value.(type) {
	case *string: // the key of a mapping; its path says what it is
		other := w.unused(func(i int) string { return *x + "x" + strconv.Itoa(i) })
		w.add(p.At, "", put(x, other))
	case *decode.Value[string]:
		w.text(x, p.Tag)
	case *decode.Value[spec.Address]:
		parsed(w, x)
	case *decode.Value[spec.Prefix]:
		parsed(w, x)
	case *decode.Value[spec.Duration]:
		parsed(w, x)
	case *decode.Value[spec.Moment]:
		parsed(w, x)
	case *decode.Value[decode.Secret]:
		if x.Set {
			w.add(x.At, x.V.String(), put(&x.V, decode.NewSecret(x.V.Reveal()+"x")))
		}
	case *decode.Value[int]:
		if x.Set {
			other, _ := strconv.Atoi(w.unused(func(i int) string { return strconv.Itoa(x.V + i) })) // digits
			w.add(x.At, strconv.Itoa(x.V), put(&x.V, other))
		}
	case *decode.Value[bool]:
		if x.Set {
			w.addChoice(x.At, strconv.FormatBool(x.V), put(&x.V, !x.V))
		}
	case *decode.Free:
		w.free(x)
	default:
		// Of the blocks only those without keys, which have nothing but a place, are leaves: their presence says it all.
		if v := reflect.ValueOf(p.Value).Elem(); !p.IsBlock() || v.NumField() == 1 {
			w.addWhole(p.At, zero(v))
		}
	}
	return true
}

// text makes leaves of a string: one for each line of several.
func (w *walker) text(v *decode.Value[string], tag reflect.StructTag) {
	switch enum := tag.Get("enum"); {
	case !v.Set || tag.Get("yaml") == "profile":
		// A profile's own values are changed instead of its name.
	case enum != "":
		var changes []change
		for other := range strings.SplitSeq(enum, ",") {
			if other != v.V {
				changes = append(changes, put(&v.V, other))
			}
		}
		w.addChoice(v.At, v.V, changes...)
	case strings.Contains(strings.TrimSuffix(v.V, "\n"), "\n"):
		w.textLines(v)
	default:
		var changes []change
		for _, other := range w.others(v.V) {
			changes = append(changes, put(&v.V, other))
		}
		w.add(v.At, strings.TrimSuffix(v.V, "\n"), changes...)
	}
}

// parsed makes a leaf of a text that stands for something else. A pair stays one, with other values in both parts.
func parsed[T any](w *walker, v *decode.Value[decode.Text[T]]) {
	if !v.Set {
		return
	}
	var others []string
	for _, part := range v.V.Parts() {
		others = append(others, w.others(part)[0])
	}
	w.add(v.At, v.V.CommaSeparated(), put(&v.V, decode.Parse[T](strings.Join(others, ","))))
}

// textLines makes a leaf of each line. Its place is its own line where the file writes the text as a block.
func (w *walker) textLines(v *decode.Value[string]) {
	lines := strings.SplitAfter(v.V, "\n")
	for i, line := range lines {
		text := strings.TrimSuffix(line, "\n")
		if line == "" {
			continue // behind the last line
		}
		at := v.At
		if n := at.Line + i; at.Known() && n < len(w.lines) && strings.TrimSpace(w.lines[n]) == strings.TrimSpace(text) {
			at.Line, at.Column = n+1, 1+strings.Index(w.lines[n], strings.TrimSpace(text))
		}
		w.add(at, text, func() func() {
			changed := strings.SplitAfter(v.V, "\n") // other lines may have been changed by now
			changed[i] = strings.TrimSuffix(changed[i], "\n") + "x" + strings.Repeat("\n", strings.Count(changed[i], "\n"))
			return put(&v.V, strings.Join(changed, ""))()
		})
	}
}

// free makes leaves of the scalars in a part whose shape belongs to somebody else. Their place is where the part begins.
func (w *walker) free(f *decode.Free) {
	if !f.Set {
		return
	}
	w.addWhole(f.At, put(&f.V, any(map[string]any{}))) // as a merge patch it changes nothing, while none at all is a null
	w.freeValue(f.At, f.V, func(other any) { f.V = other })
}

// freeValue adds every leaf of a value whose keys are not the spec's. set puts another value in its place.
func (w *walker) freeValue(at decode.At, value any, set func(any)) {
	become := func(other any) change {
		return func() func() {
			set(other)
			return func() { set(value) }
		}
	}
	below := func(path string) decode.At { return decode.At{Path: path, Line: at.Line, Column: at.Column} }
	switch x := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(x)) {
			w.freeValue(below(decode.JoinPath(at.Path, key)), x[key], func(other any) { x[key] = other })
		}
	case []any:
		for i := range x {
			w.freeValue(below(fmt.Sprintf("%s[%d]", at.Path, i)), x[i], func(other any) { x[i] = other })
		}
	case string:
		other := w.others(x)[0]
		w.add(at, x, become(other))
	case bool:
		w.add(at, strconv.FormatBool(x), become(!x))
	case int64:
		w.add(at, strconv.FormatInt(x, 10), become(x+1))
	case float64:
		w.add(at, strconv.FormatFloat(x, 'g', -1, 64), become(x+1))
	case nil:
		w.add(at, "null", become("x"))
	}
}
