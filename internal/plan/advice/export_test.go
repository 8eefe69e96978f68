package advice

import (
	"flag"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"muster/internal/plan"
)

// Update is the flag of all tests of this package.
var Update = flag.Bool("update", false, "rewrite the files that tests compare with")

func nameOf(rule func(*checker, plan.Machine)) string {
	name := runtime.FuncForPC(reflect.ValueOf(rule).Pointer()).Name()
	return name[strings.LastIndex(name, ".")+1:]
}

// RuleNames returns the names of all rules.
func RuleNames() (names []string) {
	for _, rule := range rules {
		names = append(names, nameOf(rule))
	}
	return names
}

// Without removes a rule, and returns the function that puts it back.
func Without(name string) func() {
	all := rules
	rules = slices.DeleteFunc(slices.Clone(all), func(rule func(*checker, plan.Machine)) bool { return nameOf(rule) == name })
	return func() { rules = all }
}
