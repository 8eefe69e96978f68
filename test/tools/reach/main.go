// Reach prints the code of a Go package that one test can reach, as the name and the digest of each declaration.
// It also prints the Markdown files that this code names. mk/stale-cases.sh compares that between two commits.
//
//	reach test/e2e TestDebian12_Tutorial
//
// It follows names without their types, so it may print more than the test uses.
package main

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: reach FOLDER TEST")
	}
	declared, err := readPackage(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	names := []string{os.Args[2], "TestMain", "init", "_"}
	var lines []string
	for len(names) > 0 {
		name := names[0]
		names = names[1:]
		for _, d := range declared[name] {
			lines = append(lines, fmt.Sprintf("%s %x", name, d.digest))
			lines = append(lines, d.pages...)
			names = append(names, d.uses...)
		}
		delete(declared, name)
	}
	slices.Sort(lines)
	fmt.Println(strings.Join(lines, "\n"))
}

type declaration struct {
	digest []byte
	uses   []string
	pages  []string
}

// readPackage returns the declarations in a folder, by the names through which they are reached.
func readPackage(folder string) (map[string][]declaration, error) {
	paths, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		return nil, err
	}
	declared := map[string][]declaration{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, node := range file.Decls {
			d, err := describe(node, file.Imports)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			for _, name := range namesOf(node) {
				declared[name] = append(declared[name], d)
			}
		}
	}
	return declared, nil
}

// describe makes the digest of the code without comments and layout, and of the imports that it may use.
func describe(node ast.Decl, imports []*ast.ImportSpec) (declaration, error) {
	uses := identifiers(node)
	used := func(name string) bool { return slices.Contains(uses, name) }
	hash := sha256.New()
	for _, i := range imports {
		words := strings.FieldsFunc(i.Path.Value, func(r rune) bool { return strings.ContainsRune(`"/.-`, r) })
		if i.Name != nil || slices.ContainsFunc(words, used) {
			fmt.Fprintln(hash, i.Name, i.Path.Value)
		}
	}
	err := printer.Fprint(hash, token.NewFileSet(), node)
	return declaration{hash.Sum(nil), uses, pages(node)}, err
}

// namesOf returns the names that are declared. An exported method also counts for its type, because other packages call it
// through interfaces.
func namesOf(node ast.Decl) []string {
	var names []string
	switch node := node.(type) {
	case *ast.FuncDecl:
		names = append(names, node.Name.Name)
		if node.Recv != nil && node.Name.IsExported() {
			names = append(names, identifiers(node.Recv.List[0].Type)...)
		}
	case *ast.GenDecl:
		for _, spec := range node.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

func identifiers(root ast.Node) []string {
	var names []string
	for node := range ast.Preorder(root) {
		if identifier, ok := node.(*ast.Ident); ok {
			names = append(names, identifier.Name)
		}
	}
	return names
}

// pages returns the names of the Markdown files in strings, without their folders.
func pages(root ast.Node) []string {
	var names []string
	for node := range ast.Preorder(root) {
		if literal, ok := node.(*ast.BasicLit); ok && strings.HasSuffix(literal.Value, `.md"`) {
			names = append(names, filepath.Base(strings.Trim(literal.Value, `"`)))
		}
	}
	return names
}
