package generate

import (
	"errors"
	"fmt"
	"os"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// FromFile runs all stages on the spec at path, as From does. The path "-" means standard input; relative paths in the
// spec then start from the current directory.
func FromFile(path string, options Options, problems *problem.List) (*Result, error) {
	return withSpecFile(path, problems, func(source Source) (*Result, error) { return From(source, options, problems) })
}

// ReadSpec decodes and validates the spec at path, and applies its defaults. It does not require the files that the
// spec references, because they may have been moved. The Result has no Machines and no Tree.
func ReadSpec(path string, problems *problem.List) (*Result, error) {
	return withSpecFile(path, problems, func(source Source) (*Result, error) {
		return &read(source, Options{}, false, problems).Result,
			nil
	})
}

// withSpecFile reads the spec at path and passes it to run. It does not call run if the spec cannot be read.
func withSpecFile(path string, problems *problem.List, run func(Source) (*Result, error)) (*Result, error) {
	return withSpecSource(path, func(path string) ([]byte, error) { return readFileOrStdin(path, os.Stdin) }, problems, run)
}

func withSpecSource(path string, input func(string) ([]byte, error), problems *problem.List,
	run func(Source) (*Result, error)) (*Result, error) {
	problems.File = path
	text, err := input(path)
	if reportIfTooLarge(path, err, spec.Cluster{}.Advice().TooLarge, problems) {
		return &Result{Cluster: &spec.Cluster{}}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("the spec cannot be read: %w", err)
	}
	return run(Source{Name: path, Text: text, ReadFile: decode.ReadFile})
}

// readFileOrStdin reads a spec or a profile from a file, or from standard input if path is "-".
func readFileOrStdin(path string, stdin *os.File) ([]byte, error) {
	if path == "-" {
		return decode.ReadOpenFile(stdin, decode.MaxSize)
	}
	return decode.ReadFile(path, decode.MaxSize)
}

// reportIfTooLarge adds a problem at line 1 of the file and returns true if err is a decode.TooLargeError.
func reportIfTooLarge(path string, err error, instead string, problems *problem.List) bool {
	if !errors.As(err, new(decode.TooLargeError)) {
		return false
	}
	problems.Add(problem.Problem{File: path, At: problem.At{Line: 1, Column: 1}, Message: err.Error(), Instead: instead})
	return true
}
