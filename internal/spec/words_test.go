package spec

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// TestWords writes each word of words.txt into a spec, at the first block of its type. It gets the answer that is there, and gen takes what
// the answer says to write. The pages that an answer names have the heading.
func TestWords(t *testing.T) {
	base := readBase(t)
	tried := map[string]bool{}
	blocks := pathsOfBlocks()
	pages, answer := 0, ""
	for i, line := range strings.Split(wordsFile, "\n") {
		words, indented := strings.CutPrefix(line, "\t")
		if !indented {
			answer = line
			for _, page := range namedPage.FindAllStringSubmatch(answer, -1) {
				pages++
				text, err := os.ReadFile("../../docs/" + page[1])
				if err != nil || !strings.Contains(string(text), "\n## "+page[2]+"\n") {
					t.Errorf("words.txt:%d: docs/%s has no heading %q (%v)", i+1, page[1], page[2], err)
				}
			}
			continue
		}
		name, list, _ := strings.Cut(words, ": ")
		block, known := blocks[strings.TrimSuffix(name, "!")]
		if !known {
			t.Errorf("words.txt:%d: the spec has no block %s", i+1, name)
			continue
		}
		wanted := answer
		if setting, same := strings.CutPrefix(answer, "as "); same {
			wanted = reserved()[setting]
		}
		if path, meant := strings.CutPrefix(answer, "= "); meant {
			wanted = path[strings.LastIndex(path, ".")+1:]
		}
		if answer == "never propose" || strings.HasPrefix(answer, "has keys of ") {
			continue // pasted.txt has these
		}
		for word := range strings.SplitSeq(list, ", ") {
			text, in := word, block
			if key, value, valued := strings.Cut(word, ": "); !valued {
				text = strings.Replace(word, "*", "something", 1) + ": a"
			} else if strings.HasSuffix(block, "."+key) {
				in = block[:strings.LastIndex(block, ".")]
			} else if strings.HasSuffix(block, "."+key+"[]") {
				in, text = block[:strings.LastIndex(block, ".")], key+": ["+value+"]"
			}
			found := false
			for _, p := range check(writeInto(t, base, in, text)) {
				found = found || strings.Contains(p.Instead, wanted)
				takesAdvice(t, tried, base, p)
			}
			if !found {
				t.Errorf("words.txt:%d: %s in %s has the answers %v", i+1, text, in, check(writeInto(t, base, in, text)))
			}
		}
	}
	if pages < 10 || len(tried) < 30 {
		t.Errorf("only %d answers name a page, and %d were tried", pages, len(tried))
	}
}

// namedPage finds a page and its heading in an answer.
var namedPage = regexp.MustCompile(`docs/([\w/-]+\.md), "([^"]+)"`)

// pathsOfBlocks returns the path of the first block of each type. An inlined type has that of a block around it.
func pathsOfBlocks() map[string]string {
	paths, around := map[string]string{"anywhere": "spec"}, map[string]string{}
	decode.WalkType[Spec](func(p decode.Part) bool {
		if !p.IsBlock() {
			return true
		}
		path := strings.ReplaceAll(strings.Join(append([]string{"spec"}, p.Keys...), "."), ".[]", "[]")
		block := reflect.TypeOf(p.Value).Elem()
		if _, met := paths[block.Name()]; !met {
			paths[block.Name()] = path
		}
		for _, f := range reflect.VisibleFields(block) {
			if _, met := around[f.Type.Name()]; f.Anonymous && !met {
				around[f.Type.Name()] = path
			}
		}
		return true
	})
	maps.Copy(around, paths)
	return around
}

// TestPastedKeys writes keys of other tools with their values into a spec, as testdata/pasted.txt has them: those that have another
// place or spelling in the spec, and whole blocks. Each gets the advice that is there, and gen takes what the advice says to write.
func TestPastedKeys(t *testing.T) {
	data, err := os.ReadFile("testdata/pasted.txt")
	if err != nil {
		t.Fatal(err)
	}
	base, tried := readBase(t), map[string]bool{}
	lines := strings.Split(string(data), "\n")
	for i, line := range lines {
		columns := strings.Split(line, " | ")
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		var got []string
		for _, p := range check(writeInto(t, base, columns[0], columns[1])) {
			got = append(got, p.Instead)
			takesAdvice(t, tried, base, p)
		}
		if *update {
			lines[i] = strings.Join(append(columns[:2], got...), " | ")
		} else if !slices.Equal(got, columns[2:]) {
			t.Errorf("pasted.txt:%d: %s: got %s", i+1, line, strings.Join(got, " | "))
		}
	}
	if *update {
		if err := os.WriteFile("testdata/pasted.txt", []byte(strings.Join(lines, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// takesAdvice writes into the base what a problem's advice says to write. Advices in tried are known already.
func takesAdvice(t *testing.T, tried map[string]bool, base string, p problem.Problem) {
	t.Helper()
	block, text := advised(p.Path, p.Instead)
	if text == "" || tried[block+text] {
		return
	}
	tried[block+text] = true
	if strings.HasPrefix(text, "docker: ") {
		base = strings.Replace(base, "debian12-containerd", "./cri-dockerd.yaml", 1)
	}
	if problems := check(writeInto(t, base, block, text)); len(problems) > 0 {
		t.Errorf("%s: the advice to write %s in %s is refused: %v", p.Path, text, block, problems)
	}
}

// writeInto writes keys into a block of the base: into one that is there, or into a new one below it. For a block with a colon behind its
// name they replace all that it has.
func writeInto(t *testing.T, base, block, keys string) string {
	t.Helper()
	for whole, text := range map[string]string{"spec.kubernetes:": "{version: v1.34.4}",
		"spec.network:": "{interface: ens33, netmask: 255.255.255.0, gateway: 192.168.31.2}"} {
		if block == whole {
			return strings.Replace(base, text, keys, 1)
		}
	}
	for _, there := range []struct{ block, text string }{{"spec.kubernetes", "version: v1.34.4"}, {"spec.network", "interface: ens33"},
		{"spec.nodes[]", "name: k8s-node1"}, {"spec", "# more"}} {
		below, inside := strings.CutPrefix(block, there.block)
		if !inside {
			continue
		}
		for _, key := range slices.Backward(strings.Split(below, ".")[1:]) {
			if list, ofList := strings.CutSuffix(key, "[]"); ofList {
				keys = list + ": [{" + keys + "}]"
			} else {
				keys = key + ": {" + keys + "}"
			}
		}
		if there.block != "spec" {
			keys = there.text + ", " + keys
		}
		return strings.Replace(base, there.text, keys, 1)
	}
	t.Fatalf("there is no block %s", block)
	return ""
}

var (
	startsWithKey = regexp.MustCompile(`^[a-zA-Z]+: `)
	otherBlock    = regexp.MustCompile(`^ under (spec[.a-zA-Z]*)`)
	blockFirst    = regexp.MustCompile(`^under (spec[.a-zA-Z]*) (set|use|add) `)
	adviceVerb    = regexp.MustCompile(`^(set|use|add) `)
	foreignBlock  = regexp.MustCompile(`\.(storage|machine|cluster|\w+ConfigSpec|resolv_conf|local|\w+(Registration|Configuration))\b`)
	placeholder   = regexp.MustCompile(`\.\.\.|\b[A-Z]{4,}\b`)
)

// advised returns the keys that an advice says to write, and the block that they belong into: that of the problem's key, unless the advice
// names another. They are "" if the advice has no such text, or one with a placeholder.
func advised(path, advice string) (block, keys string) {
	first := blockFirst.FindStringSubmatch(advice)
	if first != nil {
		advice = strings.TrimPrefix(advice, first[0])
	}
	text := adviceVerb.ReplaceAllString(advice, "")
	depth := 0
	end := 1 + strings.IndexFunc(text, func(r rune) bool {
		depth += strings.Count("{[", string(r)) - strings.Count("}]", string(r))
		return depth == 0 && strings.ContainsRune("}]", r)
	})
	if !startsWithKey.MatchString(text[:end]) || placeholder.MatchString(text[:end]) {
		return "", ""
	}
	block = strings.Replace(path[:strings.LastIndex(path, ".")], "nodes[1]", "nodes[]", 1)
	if first != nil {
		block = first[1]
	}
	if other := otherBlock.FindStringSubmatch(text[end:]); other != nil {
		block = other[1]
	}
	if strings.Contains(block, "[0]") || foreignBlock.MatchString(block) { // the base does not have it
		return "", ""
	}
	return block, text[:end]
}
