package clusters_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// byHand are the keys below which people write in the language of another program: scripts, files, units and patches.
var byHand = map[string]bool{"commands": true, "files": true, "units": true, "patches": true, "daemon": true,
	"containerd.config": true, "crio.config": true}

// TestByHand counts the lines of each cluster that are written by hand, and compares them with by-hand.txt. Comments and empty lines do
// not count. The figure shows which words the spec still lacks.
func TestByHand(t *testing.T) {
	specs, err := filepath.Glob("*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var counted strings.Builder
	var hand, all int
	for _, name := range specs {
		text, err := os.ReadFile(name)
		var root yaml.Node
		if err != nil || yaml.Unmarshal(text, &root) != nil {
			t.Fatalf("%s cannot be read: %v", name, err)
		}
		marked := map[int]bool{}
		mark(&root, "", false, marked)
		lines := 0
		for line := range bytes.Lines(text) {
			if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
				lines++
			}
		}
		fmt.Fprintf(&counted, "%s: %d of %d\n", name, len(marked), lines)
		hand, all = hand+len(marked), all+lines
	}
	fmt.Fprintf(&counted, "all: %d of %d, %.1f %%\n", hand, all, 100*float64(hand)/float64(all))
	compare(t, "by-hand.txt", counted.String())
}

// mark notes the lines of a node that are by hand. key is the key whose value the node is.
func mark(n *yaml.Node, key string, hand bool, lines map[int]bool) {
	if hand {
		lines[n.Line] = true
		for i := range strings.Count(n.Value, "\n") {
			if n.Style == yaml.LiteralStyle {
				lines[n.Line+1+i] = true
			}
		}
	}
	for i, inner := range n.Content {
		name, own := key, hand
		if n.Kind == yaml.MappingNode {
			name = n.Content[i-i%2].Value
			own = hand || byHand[name] || byHand[key+"."+name]
		}
		mark(inner, name, own, lines)
	}
}
