// Package casedigest computes a digest of the code of an end-to-end test, so the table of results can mark tests that
// have changed since their last run. Start reading at FromSource.
package casedigest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"strings"
)

// FromSource returns a digest of the function Test<name> and the helpers in its file. It ignores comments, white
// space, imports and other tests.
func FromSource(source []byte, name string) (string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	var code bytes.Buffer
	for _, declaration := range file.Decls {
		if !isPartOfCase(declaration, name) {
			continue
		}
		if err := printer.Fprint(&code, positions, declaration); err != nil {
			return "", err
		}
	}
	sum := sha256.Sum256(bytes.Join(bytes.Fields(code.Bytes()), nil))
	return fmt.Sprintf("%x", sum[:6]), nil
}

func isPartOfCase(declaration ast.Decl, name string) bool {
	switch d := declaration.(type) {
	case *ast.GenDecl:
		return d.Tok != token.IMPORT
	case *ast.FuncDecl:
		return d.Name.Name == "Test"+name || !strings.HasPrefix(d.Name.Name, "Test")
	}
	return false
}

// Find searches the test files of a directory for the function Test<name>, and returns its digest.
func Find(directory fs.FS, name string) (string, error) {
	files, err := fs.Glob(directory, "*_test.go")
	if err != nil {
		return "", err
	}
	for _, file := range files {
		source, err := fs.ReadFile(directory, file)
		if err != nil {
			return "", err
		}
		if bytes.Contains(source, []byte("\nfunc Test"+name+"(")) {
			return FromSource(source, name)
		}
	}
	return "", fmt.Errorf("no file has the test of the case %s", name)
}
