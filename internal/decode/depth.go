package decode

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// MaxDepth is how many lists and mappings may be inside each other. Each level indents all that is below it, so a few
// kilobytes of brackets would become gigabytes in a boot config.
const MaxDepth = 100

func tooDeepProblem(at At) problem.Problem {
	return problem.Problem{At: at, Message: fmt.Sprintf("lists and mappings are nested more than %d levels deep here", MaxDepth),
		Instead: "check for unclosed brackets, or reduce the nesting"}
}

// findTooDeepNode returns the place of the first list or mapping that is beyond the limit. n is inside of depth others.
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

// parseMaxDepthError returns the place at which yaml.v3 has given up, if that was for its own limit of 10,000 levels.
func parseMaxDepthError(err error) (At, bool) {
	text, line := splitYAMLError(err)
	return At{Line: line, Column: 1}, strings.HasPrefix(text, "exceeded max depth")
}

// prescanNestingDepth finds nesting beyond the limit before the whole text is parsed, which takes 200 bytes of memory for each
// bracket. It counts brackets, dashes and indentation as if there were neither strings nor comments. Where that count
// passes the limit, yaml.v3 reads the text up to there, and decides. What prescanNestingDepth misses, findTooDeepNode finds afterwards.
func prescanNestingDepth(data []byte) (At, bool) {
	var closing []byte // of the open brackets
	var indents []int  // of the open blocks
	offset := 0
	for line := range bytes.Lines(data) {
		inFront := len(closing) == 0 // of the line's first value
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
			if len(closing)+len(indents) > 2*MaxDepth { // twice, because a wrong count is mostly too high
				slices.Reverse(closing)
				end := offset + column + 1
				if len(closing) == 0 {
					end-- // the block's first key is not complete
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
