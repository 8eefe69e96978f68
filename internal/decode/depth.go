package decode

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// MaxDepth limits how deeply lists and mappings may be nested. Each level adds indentation to the output, so a few
// kilobytes of brackets could otherwise grow to gigabytes in a boot config.
const MaxDepth = 100

func tooDeepProblem(at At) problem.Problem {
	return problem.Problem{At: at, Message: fmt.Sprintf("lists and mappings are nested more than %d levels deep here", MaxDepth),
		Instead: "check for unclosed brackets, or reduce the nesting"}
}

// findTooDeepNode returns the position of the first list or mapping that exceeds MaxDepth. depth is the nesting depth
// of n.
func findTooDeepNode(n *yaml.Node, depth int) (At, bool) {
	if n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode {
		depth++
		if depth > MaxDepth {
			return place(n, ""), true
		}
	}
	for _, child := range n.Content {
		if at, found := findTooDeepNode(child, depth); found {
			return at, true
		}
	}
	return At{}, false
}

// parseMaxDepthError returns the position in a yaml.v3 error, and reports whether the error is about yaml.v3's nesting
// limit of 10,000 levels.
func parseMaxDepthError(err error) (At, bool) {
	text, line := splitYAMLError(err)
	return At{Line: line, Column: 1}, strings.HasPrefix(text, "exceeded max depth")
}

// prescanNestingDepth detects nesting beyond MaxDepth without parsing the whole file, because parsing takes 200 bytes
// of memory per bracket. It estimates the depth from brackets, dashes and indentation, and does not recognize strings
// or comments. If the estimate is too high, yaml.v3 parses the file up to that point to confirm it. findTooDeepNode
// later catches any nesting that this scan misses.
func prescanNestingDepth(data []byte) (At, bool) {
	var closing []byte // the closing character for each open bracket
	var indents []int  // the indentation of each open block
	offset := 0
	for line := range bytes.Lines(data) {
		inFront := len(closing) == 0 // true until the line's first value
		for column, c := range line {
			if inFront && c != ' ' && c != '\r' && c != '\n' {
				open, _ := slices.BinarySearch(indents, column)
				indents = append(indents[:open], column)
				inFront = (c == '-' || c == '?') && bytes.HasPrefix(line[column+1:], []byte(" "))
			}
			switch c {
			case '[':
				closing = append(closing, ']')
			case '{':
				closing = append(closing, '}')
			case ']', '}':
				closing = closing[:max(len(closing)-1, 0)]
			}
			if len(closing)+len(indents) > 2*MaxDepth { // The limit is doubled because the estimate tends to be too high.
				slices.Reverse(closing)
				end := offset + column + 1
				if len(closing) == 0 {
					end-- // drop the block's incomplete first key
				}
				var beginning yaml.Node
				if yaml.Unmarshal(slices.Concat(data[:end], closing), &beginning) != nil {
					return At{}, false
				}
				return findTooDeepNode(&beginning, 0)
			}
		}
		offset += len(line)
	}
	return At{}, false
}
