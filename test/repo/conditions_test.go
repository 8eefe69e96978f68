package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// Readers should not have to know that && binds more tightly than ||.
func TestMixedConditionsHaveParentheses(t *testing.T) {
	t.Parallel()
	files := token.NewFileSet()
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		parsed, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(parsed) {
			if or, is := n.(*ast.BinaryExpr); is && or.Op == token.LOR && (isAnd(or.X) || isAnd(or.Y)) {
				t.Errorf("%s: put the && into parentheses", files.Position(or.OpPos))
			}
		}
		return nil
	}
	for _, folder := range []string{"cmd", "internal", "profiles", "templates", "test"} {
		if err := filepath.WalkDir(filepath.Join("../..", folder), check); err != nil {
			t.Fatal(err)
		}
	}
}

func isAnd(e ast.Expr) bool {
	and, is := e.(*ast.BinaryExpr)
	return is && and.Op == token.LAND
}
