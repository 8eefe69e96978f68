package drift

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// isEqualAtField reports whether two objects have the same value at a field path, such as
// .spec.containers[name="web"].image. It returns false if the field is not found.
func isEqualAtField(a, b any, field string) bool {
	if field == "" {
		return reflect.DeepEqual(a, b)
	}
	if selector, isItem := strings.CutPrefix(field, "["); isItem {
		keys, rest, _ := strings.Cut(selector, "]")
		return findListItem(a, keys) != nil && isEqualAtField(findListItem(a, keys), findListItem(b, keys), rest)
	}
	block, _ := a.(kubeapi.Object)
	for key, inner := range block { // a key may contain dots
		if rest, matches := strings.CutPrefix(field, "."+key); matches && isEqualAtField(inner, decode.Inside(b, key), rest) {
			return true
		}
	}
	return false
}

// findListItem returns the list item that matches keys such as port=80,protocol="TCP", or nil.
func findListItem(list any, keys string) any {
	items, _ := list.([]any)
	for _, item := range items {
		differs := func(pair string) bool {
			key, value, _ := strings.Cut(pair, "=")
			return fmt.Sprint(decode.Inside(item, key)) != strings.Trim(value, `"`)
		}
		if !slices.ContainsFunc(strings.Split(keys, ","), differs) {
			return item
		}
	}
	return nil
}
