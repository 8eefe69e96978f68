// Package pick filters slices without modifying them. It has two functions, Where and Without.
package pick

import "slices"

// Where returns the items that satisfy the predicate.
func Where[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !is(item) })
}

// Without returns the items of list that are not in other.
func Without[T comparable](list, other []T) []T {
	return Where(list, func(item T) bool { return !slices.Contains(other, item) })
}
