package generate

import (
	"errors"
	"fmt"
	"os"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// FromFile is From for the spec at path, or on standard input for "-". For standard input, files that the spec names
// are in the current folder.
func FromFile(path string, options Options, problems *problem.List) (*Result, error) {
	return withSpecFile(path, problems, func(source Source) (*Result, error) { return From(source, options, problems) })
}

// ReadSpec is the first half of FromFile: it returns the validated spec with its defaults. It does not look at the files
// next to the spec, which may be elsewhere by now. Result has no machines and no tree.
func ReadSpec(path string, problems *problem.List) (*Result, error) {
	return withSpecFile(path, problems, func(source Source) (*Result, error) {
		return &read(source, Options{}, false, problems).Result,
			nil
	})
}

// withSpecFile calls run with the spec at path, unless that cannot be read.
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

// readFileOrStdin reads a spec or a profile from a file, or from standard input for "-".
func readFileOrStdin(path string, stdin *os.File) ([]byte, error) {
	if path == "-" {
		return decode.ReadOpenFile(stdin, decode.MaxSize)
	}
	return decode.ReadFile(path, decode.MaxSize)
}

// reportIfTooLarge reports whether err says that a file is too large. That is a problem of the file, at its beginning.
func reportIfTooLarge(path string, err error, instead string, problems *problem.List) bool {
	if !errors.As(err, new(decode.TooLargeError)) {
		return false
	}
	problems.Add(problem.Problem{File: path, At: problem.At{Line: 1, Column: 1}, Message: err.Error(), Instead: instead})
	return true
}
