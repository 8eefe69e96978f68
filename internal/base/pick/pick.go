// Package pick chooses items of a list, and leaves the list as it is.
package pick

import "slices"

// Where returns the items for which a function is true.
func Where[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !is(item) })
}

// Without returns the items of a list that another one lacks.
func Without[T comparable](list, other []T) []T {
	return Where(list, func(item T) bool { return !slices.Contains(other, item) })
}
