package main

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"muster/internal/spec"
	"muster/profiles"
)

// constraint is what a field's value has to be beyond its type, as far as a JSON Schema can express it: what an editor may complain
// about while a spec is being written. It is read from the field's tags; package spec tells what they mean.
type constraint struct {
	// pattern is a regular expression; for a list and a map it holds for each item and value.
	pattern string
	// keys is the same for the keys of a map, and words are all keys that it may have.
	keys  string
	words []string
	// nonEmpty is true for a list that has items.
	nonEmpty bool
	// min and max bound a number, both included.
	min, max int
}

// constraintOf reads the tags of a field.
func constraintOf(tag reflect.StructTag) (c constraint, err error) {
	if c.pattern, err = expression(tag.Get("pattern")); err != nil {
		return c, err
	}
	if c.keys, err = expression(tag.Get("keys")); err != nil {
		return c, err
	}
	if name := tag.Get("words"); name != "" {
		if c.words = spec.AllowedMapKeys[name]; len(c.words) == 0 {
			return c, fmt.Errorf("its tag names the list %s, which package spec does not have", name)
		}
	}
	c.nonEmpty = tag.Get("nonEmpty") != ""
	for name, bound := range map[string]*int{"min": &c.min, "max": &c.max} {
		if text := tag.Get(name); text != "" {
			if *bound, err = strconv.Atoi(text); err != nil {
				return c, fmt.Errorf("its tag %s is not a number: %w", name, err)
			}
		}
	}
	return c, nil
}

// expression is the regular expression of a form of the spec or of profiles; there is none for no name.
func expression(name string) (string, error) {
	form, known := spec.Patterns[name]
	if !known && profiles.SchemaPatterns[name] == "" && name != "" {
		return "", fmt.Errorf("its tag names the form %s, which there is not", name)
	}
	return cmp.Or(form.Expression, profiles.SchemaPatterns[name]), nil
}

// choice is what a block's keys have to be together.
type choice struct {
	// oneOf are keys of which exactly one is there; atMostOne, of which no two are.
	oneOf, atMostOne []string
}

// choiceOf reads the tags of a block's At.
func (b *block) choiceOf() (c choice, err error) {
	at, _ := b.structure.FieldByName("At")
	if at.Type != reflect.TypeFor[spec.At]() || len(at.Index) > 1 { // none, or that of an inlined block
		return c, nil
	}
	for name, keys := range map[string]*[]string{"oneOf": &c.oneOf, "atMostOne": &c.atMostOne} {
		for _, key := range strings.FieldsFunc(at.Tag.Get(name), func(r rune) bool { return r == ',' }) {
			if !b.has(key) {
				return c, fmt.Errorf("a tag of %s names the key %s, which it does not have", b.structure.Name(), key)
			}
			*keys = append(*keys, key)
		}
	}
	return c, nil
}

func (b *block) has(key string) bool {
	for _, f := range b.fields {
		if f.key == key {
			return true
		}
	}
	return false
}
