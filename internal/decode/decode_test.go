package decode_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// file is a type with every kind of value that a spec or a profile has.
type file struct {
	decode.At
	Common `yaml:",inline"`
	Name   decode.Value[string]              `yaml:"name" required:"true" example:"k8s"`
	Mode   decode.Value[string]              `yaml:"mode" enum:"ipvs,iptables,nftables" example:"ipvs"`
	Hash   decode.Value[decode.Secret]       `yaml:"hash" example:"$6$x"`
	Port   decode.Value[int]                 `yaml:"port" example:"6443"`
	Check  decode.Value[bool]                `yaml:"check" example:"true"`
	Words  decode.List[decode.Value[string]] `yaml:"words" example:"[a]"`
	Items  decode.List[item]                 `yaml:"items" example:"[{path: /a}]"`
	Rest   decode.List[decode.Value[string]] `yaml:"rest" example:"[b]" empty:"true"`
	Labels decode.Map[decode.Value[string]]  `yaml:"labels" example:"{a: b}"`
	Links  decode.Map[item]                  `yaml:"links" example:"{a: {path: /a}}"`
	Loads  decode.Map[load]                  `yaml:"loads" example:"{a: {sum: \"00\"}}"`
	Bonds  decode.Map[bond]                  `yaml:"bonds" example:"{a: {mode: slow}}"`
	Patch  decode.Free                       `yaml:"patch" example:"{a: 1}"`
	Inner  inner                             `yaml:"inner" example:"{size: 1}"`
	None   struct{ decode.At }               `yaml:"none" example:"{}"`
	Engine engine                            `yaml:"engine" example:"fast"`
}

// engine may be written as only its kind.
type engine struct {
	decode.At
	Kind decode.Value[string] `yaml:"kind" required:"true" alone:"true" enum:"slow,fast" example:"fast"`
	Size decode.Value[int]    `yaml:"size" example:"1"`
}

type Common struct {
	Title decode.Value[string] `yaml:"title" example:"t"`
}

type item struct {
	decode.At
	Path decode.Value[string] `yaml:"path" required:"true" example:"/etc/motd"`
	Text decode.Value[string] `yaml:"text" example:"x"`
}

type load struct {
	decode.At
	Sum decode.Value[string] `yaml:"sum" required:"true" missing:"add the sum" example:"\"00\""`
}

type bond struct {
	decode.At
	Mode decode.Value[string] `yaml:"mode" required:"true" enum:"slow,fast" example:"slow"`
}

func (i item) MergeKey() string { return i.Path.V }

type inner struct {
	decode.At
	Size decode.Value[int] `yaml:"size" example:"1"`
}

func (file) OtherWords() decode.Words {
	return decode.Words{In: map[reflect.Type]decode.Hints{
		reflect.TypeFor[inner](): {Refused: map[string]string{"token": "tokens never stand in a file"}},
	}}
}

// read decodes text and returns the problems as "line:column path: message; instead".
func read(text string) (file, []string) {
	var f file
	var problems problem.List
	decode.Into(&f, []byte(text), &problems)
	var got []string
	for _, p := range problems.Sorted() {
		line := fmt.Sprintf("%d:%d %s: %s", p.Line, p.Column, p.Path, p.Message)
		if p.Instead != "" {
			line += "; " + p.Instead
		}
		got = append(got, line)
	}
	return f, got
}

const (
	emptyFile = "1:1 : the file is empty; use a mapping of keys and values"
	notYAML   = "; look at this line and the one before it: indentation, a missing colon, an unclosed quote"
	openQuote = "a quote opens in this line and is not closed in it; close it in this line"
	ownColon  = "; quote the value that contains a colon"
	quotes    = "; put quotes around the text that starts with "
	fence     = "three backquotes belong to the page that the text was copied from; remove this line, and the other one like it"
	split     = "a string is expected here, but YAML parses a value with a colon and a space as a mapping; "
	noTab     = "; indent with spaces: a tab is not indentation in YAML"
	noAlias   = "; repeat the value instead"
	saveAsUTF = "; save the file as UTF-8 text; put a binary value in a separate file"
	lineFeed  = "; end each line with a line feed (LF)"
	noString  = "; put it in quotes"
	digits    = "; use decimal digits, without quotes"
	mapping   = "; use a mapping of keys and values"
	orLeave   = ", or remove the key"
	size      = "; use, for example, inner: {size: 1}; the keys here are size"
	noNull    = "there is no value here (null); set a value, or remove the key"
	nothing   = "there is no value here (null); use, for example, "
)

// wrong are files with mistakes, and everything that has to be reported about each.
var wrong = []struct {
	name, text string
	want       []string
}{
	{"empty", "", []string{emptyFile}},
	{"comment only", "# nothing\n", []string{emptyFile}},
	{"document start only", "---\n", []string{emptyFile}},
	{"null document", "~\n", []string{emptyFile}},
	{"list document", "- a\n", []string{"1:1 : a mapping is expected here, not a list" + mapping}},
	{"scalar document", "hello\n", []string{"1:1 : a mapping is expected here, not a string" + mapping}},
	{"second document", "name: a\n---\nname: b\n", []string{"2:1 : a second document starts here; use one YAML document per file"}},
	{"second empty document", "name: a\n---\n", []string{"2:1 : a second document starts here; use one YAML document per file"}},
	{"error in a second document", "name: a\n---\n'\n", []string{"3:1 : this is not YAML: " + openQuote}},

	{"NUL", "name: a\nport: \x00\n", []string{"2:7 : the text contains the control character U+0000" + saveAsUTF}},
	{"escape character", "name: \x1b[0m\n", []string{"1:7 : the text contains the control character U+001B" + saveAsUTF}},
	{"C1 control", "name: 主\u0090\n", []string{"1:8 : the text contains the control character U+0090" + saveAsUTF}},
	{"invalid UTF-8", "name: 主\xff\n", []string{"1:8 : the byte 0xff is not UTF-8" + saveAsUTF}},
	{"no text", "\xffname", []string{"1:1 : the byte 0xff is not UTF-8" + saveAsUTF}},
	{"UTF-16", "\xff\xfen\x00a\x00m\x00e\x00:\x00 \x00\x34\xd8\x1e\xdd", nil},
	{"UTF-16, the other way round", "\xfe\xff\x00n\x00a\x00m\x00e\x00:\x00 \x00a", nil},
	{"next line", "name: a\u0085port: 1\n", []string{"1:8 : the text contains the line break U+0085" + lineFeed}},
	{"line separator", "name: a\u2028\n", []string{"1:8 : the text contains the line break U+2028" + lineFeed}},
	{"lone carriage return", "name: a\rport: 1\n", []string{"1:8 : the text contains the line break U+000D" + lineFeed}},
	{"line break behind a byte order mark", "\ufeffname: a\rport: 1\r",
		[]string{"1:8 : the text contains the line break U+000D" + lineFeed}},
	{"control character behind a byte order mark", "\ufeffname: \x00\n",
		[]string{"1:7 : the text contains the control character U+0000" + saveAsUTF}},
	{"no YAML behind a byte order mark", "\ufeffname: a: b\n",
		[]string{"1:1 : this is not YAML: a colon turns the text before it into a key, and a key is not allowed here" + ownColon}},
	{"no character", "name: \ufffe\n", []string{"1:7 : the text contains U+FFFE, which is not a character" + saveAsUTF}},

	{"unclosed bracket", "name: a\nwords: [a,\n", []string{"2:1 : this is not YAML: a value was expected here" + notYAML}},
	{"unclosed quote", "name: a\ntitle: 'x\nport: 1\n", []string{"2:1 : this is not YAML: " + openQuote}},
	{"unclosed quote that a later one closes", "name: it's\ntitle: \"x\nmode: ipvs\nport: 'a'\nwords: [\"b\"]\n",
		[]string{"2:1 : this is not YAML: " + openQuote}},
	{"unclosed quote in braces", "name: a\ninner: {a: 'x, b: c}\nwords: ['b']\n", []string{"2:1 : this is not YAML: " + openQuote}},
	{"two colons", "name: a: b\n",
		[]string{"1:1 : this is not YAML: a colon turns the text before it into a key, and a key is not allowed here" + ownColon}},
	{"two colons behind a text of several lines", "title: \"x\n  y\"\nname: a: b\n",
		[]string{"3:1 : this is not YAML: a colon turns the text before it into a key, and a key is not allowed here" + ownColon}},
	{"two colons in an item", "words:\n  - a b: c: d\n",
		[]string{"2:3 : this is not YAML: a colon turns the text before it into a key, and a key is not allowed here" + ownColon}},
	{"two colons in braces", "name: a\ninner: {a: b c: d}\n", []string{
		"2:1 : this is not YAML: a comma or a closing } is missing; add a comma between the keys, or quote the " +
			"value that contains a colon",
	}},
	{"key below a value", "name: a\n  title: b\n",
		[]string{"2:3 : this is not YAML: a colon turns the text before it into a key, and a key is not allowed here" + notYAML}},
	{"tab as indentation", "name: a\ninner:\n\tsize: 1\n",
		[]string{"3:2 : this is not YAML: no value can start with this character" + noTab}},
	{"tab behind a dash", "name: a\nwords:\n  -\t\tb: c\n",
		[]string{"3:3 : this is not YAML: no value can start with this character" + noTab}},
	{"wrong indentation", "name: a\ninner:\n    size: 1\n  port: 1\n",
		[]string{"4:3 : this line starts with 2 spaces, which fits none of the lines around it; use no space or 4 spaces " +
			"in front of it"}},
	{"wrong indentation far down", "name: a\nlabels:\n    a: b\n    c: d\n    e: f\n   g: h\nport: 1\n",
		[]string{"6:4 : this line starts with 3 spaces, which fits none of the lines around it; use 4 spaces in front of it"}},
	{"wrong indentation before a comment", "name: a\nlabels:\n   a: b\n    # c\n    c: d\n    e: f\nport: 1\n",
		[]string{"3:4 : this line starts with 3 spaces, which fits none of the lines around it; use 4 spaces in front of it"}},
	{"keys below the dash of their item", "name: a\nlinks:\n  - path: /a\n  text: b\n  port: 1\n", []string{"4:3 : this line starts " +
		"below the dash of an item, and not below its first key; use 4 spaces in front of it"}},
	{"last key below the dash of its item", "name: a\nlinks:\n  - path: /a\n    text: b\n  port: 1\n  - path: /b\n", []string{"5:3 : " +
		"this line starts below the dash of an item, and not below its first key; use 4 spaces in front of it"}},
	{"item in the line of its key", "name: a\nwords: - a\ntitle: b\n", []string{"2:1 : this is not YAML: no item of a list can be here; " +
		"start each item on its own line with a dash, or put all items in brackets: [a, b]"}},
	{"no-break space before a comment", "name: a\nlabels:\n   \u00a0a: b\n    # c\n    c: d\n",
		[]string{"3:4 : this is a no-break space (U+00A0), which YAML does not treat as white space; replace each one with a plain space"}},
	{"no space after a colon", "name:a\nport: 1\n", []string{"1:1 : a space is missing after the colon; use name: with a space " +
		"before the value"}},
	{"no space after a colon between braces", "name: a\ninner: {size:1}\n", []string{`2:9 inner["size:1"]: a space is missing after the ` +
		"colon; use size: with a space before the value"}},
	{"missing colon", "name: a\nport 6443\nmode: ipvs\n", []string{"2:1 : this is not YAML: a key has no colon after it" + notYAML}},
	{"reserved character", "name: @x\n", []string{"1:1 : this is not YAML: no value can start with this character" + quotes + "@"}},
	{"reserved character in an item", "words:\n  - %x\n",
		[]string{"2:3 : this is not YAML: no value can start with this character" + quotes + "%"}},
	{"wildcard", "words: [*.a, *.b]\n", []string{"1:1 : this is not YAML: a name was expected after * or &" + quotes + "*"}},
	{"unknown anchor", "name: *x\n", []string{
		"1:1 : this is not YAML: a star begins an alias here, and the file has no such value" + quotes + "*"}},
	{"text of a page", "```yaml\nname: a\n```\n", []string{"1:1 : this is not YAML: " + fence}},
	{"end of the text of a page", "name: a\n```\n", []string{"2:1 : this is not YAML: " + fence}},
	{"directive of another YAML", "%YAML 1.2\n---\nname: a\n", []string{"1:1 : this is not YAML: found incompatible " +
		"YAML document" + notYAML}},

	{"anchor", "name: &n a\n", []string{"1:7 name: anchors (&n) are not supported; remove &n"}},
	{"anchor on a mapping", "name: a\ninner: &i\n  size: 1\n", []string{"2:8 inner: anchors (&i) are not supported; remove &i"}},
	{"anchor on a key", "&n name: a\n", []string{"1:1 name: anchors (&n) are not supported; remove &n"}},
	{"alias", "name: &n a\ntitle: *n\n", []string{
		"1:7 name: anchors (&n) are not supported; remove &n",
		"2:8 title: aliases (*n) are not supported" + noAlias,
	}},
	{"alias of a required value", "title: &n a\nname: *n\n", []string{
		"1:8 title: anchors (&n) are not supported; remove &n",
		"2:7 name: aliases (*n) are not supported" + noAlias,
	}},
	{"alias in a list", "name: a\nwords: [&w a, *w]\n", []string{
		"2:9 words[0]: anchors (&w) are not supported; remove &w",
		"2:15 words[1]: aliases (*w) are not supported" + noAlias,
	}},
	{"alias in a free part", "name: &n a\npatch: {a: [*n]}\n", []string{
		"1:7 name: anchors (&n) are not supported; remove &n",
		"2:13 patch.a[0]: aliases (*n) are not supported" + noAlias,
	}},
	{"alias as key", "name: &n a\nlabels: {*n : b}\n", []string{
		"1:7 name: anchors (&n) are not supported; remove &n",
		"2:10 labels: aliases (*n) are not supported" + noAlias,
	}},
	{"merge key", "name: a\ninner: {<<: {size: 1}}\n", []string{"2:9 inner: merge keys (<<) are not supported; repeat the keys instead"}},
	{"merge key of an alias", "name: a\nlinks: {a: &a {path: /a}, b: {<<: *a, text: b}}\n", []string{
		"2:12 links.a: anchors (&a) are not supported; remove &a",
		"2:31 links.b: merge keys (<<) are not supported; repeat the keys instead",
	}},
	{"merge key in a free part", "name: a\npatch: {a: {<<: {b: 1}}}\n",
		[]string{"2:13 patch.a: merge keys (<<) are not supported; repeat the keys instead"}},
	{"tag", "name: !!str a\n", []string{"1:7 name: the tag !!str is not supported; remove the tag"}},
	{"tag of one's own", "name: a\nport: !port 80\n", []string{"2:7 port: the tag !port is not supported; remove the tag"}},
	{"tag on a mapping", "name: a\ninner: !x {size: 1}\n", []string{"2:8 inner: the tag !x is not supported; remove the tag"}},
	{"tag on a key", "!!str name: a\n", []string{"1:1 name: the tag !!str is not supported; remove the tag"}},
	{"tag in a free part", "name: a\npatch: {a: !!binary aGk=}\n",
		[]string{"2:12 patch.a: the tag !!binary is not supported; remove the tag"}},

	{"repeated key", "name: a\nport: 1\nname: b\n", []string{"3:1 name: line 1 has this key already; keep one of the two"}},
	{"repeated key of a map", "name: a\nlabels:\n  x/y: a\n  x/y: b\n",
		[]string{`4:3 labels["x/y"]: line 3 has this key already; keep one of the two`}},
	{"repeated key of a free part", "name: a\npatch: {a: 1, a: 2}\n",
		[]string{"2:15 patch.a: line 2 has this key already; keep one of the two"}},
	{"number as key", "name: a\nlabels: {1: a}\n", []string{"2:10 labels: a key has to be a string, not a number; put the " +
		"key in quotes"}},
	{"null as key", "name: a\nlabels: {~: a}\n", []string{"2:10 labels: a key has to be a string, not nothing (null); put the " +
		"key in quotes"}},
	{"list as key", "name: a\nlabels: {[x]: a}\n", []string{"2:10 labels: a key has to be a string, not a list; put the key in quotes"}},

	{"missing key", "title: a\n", []string{"1:1 name: is missing; use, for example, name: k8s"}},
	{"missing key of an item", "name: a\nitems:\n  - text: x\n",
		[]string{"3:5 items[0].path: is missing; use, for example, path: /etc/motd"}},
	{"missing key with a choice", "name: a\nbonds: {b: {}}\n", []string{"2:12 bonds.b.mode: is missing; use, for example, mode: " +
		"slow; it may be slow, fast"}},
	{"missing key without an example", "name: a\nloads: {l: {}}\n", []string{"2:12 loads.l.sum: is missing; add the sum"}},
	{"missing key of a map's value", "name: a\nlinks: {l: {}}\n",
		[]string{"2:12 links.l.path: is missing; use, for example, path: /etc/motd"}},
	{"unknown key with a near one", "name: a\nprot: 1\n", []string{"2:1 prot: unknown key; did you mean port?"}},
	{"misspelt required key", "nam: a\n", []string{"1:1 nam: unknown key; did you mean name?"}},
	{"misspelt required key of an item", "name: a\nitems: [{pth: /a}]\n", []string{"2:10 items[0].pth: unknown key; did you mean path?"}},
	{"required key and a misspelt one", "nam: b\nname: 1\n", []string{
		"1:1 nam: unknown key; did you mean name?",
		`2:7 name: a string is expected here, not a number; use "1", in quotes`,
	}},
	{"unknown key in another case", "name: a\nLabels: {}\n", []string{"2:1 Labels: unknown key; did you mean labels?"}},
	{"unknown key with none near", "name: a\ninner: {quite-different: 1}\n",
		[]string{"2:9 inner.quite-different: unknown key; the keys here are size"}},
	{"unknown key of inline", "name: a\ntitel: b\n", []string{"2:1 titel: unknown key; did you mean title?"}},
	{"unknown key that is no word", "name: a\n\"a b\\n\": 1\n",
		[]string{`2:1 ["a b\n"]: unknown key; the keys here are bonds, check, engine, hash, inner, items, labels, links, loads, mode,` +
			` name, none, patch, port, rest, title, words`}},
	{"key of a block without keys", "name: a\nnone: {a: b}\n", []string{"2:8 none.a: unknown key; remove it, and set none: {}"}},
	{"refused key", "name: a\ninner: {token: abcdef.0123456789abcdef}\n",
		[]string{"2:9 inner.token: there is no token here; tokens never stand in a file"}},
	{"value outside an enumeration, near", "name: a\nmode: ipsv\n",
		[]string{`2:7 mode: "ipsv" is not known here; did you mean ipvs? It may be ipvs, iptables, nftables`}},
	{"value outside an enumeration", "name: a\nmode: userspace\n",
		[]string{`2:7 mode: "userspace" is not known here; use one of ipvs, iptables, nftables`}},
	{"enumeration in another case", "name: a\nmode: IPVS\n", []string{`2:7 mode: "IPVS" is not known here; did you mean ipvs? ` +
		`It may be ipvs, iptables, nftables`}},

	{"boolean word for an enumeration", "name: a\nmode: on\n", []string{`2:7 mode: "on" is not known here; use one of ipvs, ` +
		`iptables, nftables`}},
	{"number for an enumeration", "name: a\nmode: 1\n",
		[]string{`2:7 mode: "1" is not known here; use one of ipvs, iptables, nftables`}},
	{"null for an enumeration", "name: a\nmode:\n", []string{"2:6 mode: " + nothing + "mode: ipvs" + orLeave}},
	{"list for an enumeration", "name: a\nmode: [ipvs]\n", []string{"2:7 mode: a string is expected here, not a list; use, for " +
		"example, mode: ipvs"}},
	{"tag for an enumeration", "name: a\nmode: !x ipvs\n", []string{"2:7 mode: the tag !x is not supported; remove the tag"}},

	{"null string", "name:\n", []string{"1:6 name: " + nothing + "name: k8s"}},
	{"tilde string", "name: ~\n", []string{"1:7 name: " + nothing + "name: k8s"}},
	{"null number", "name: a\nport: null\n", []string{"2:7 port: " + nothing + "port: 6443" + orLeave}},
	{"null list", "name: a\nwords:\nport: 1\n", []string{"2:7 words: a list is expected here, not nothing (null); use, for " +
		"example, words: [a]" + orLeave}},
	{"null item", "name: a\nwords:\n  -\n  - b\n", []string{"3:4 words[0]: " + noNull}},
	{"null mapping", "name: a\ninner:\n", []string{"2:7 inner: a mapping is expected here, not nothing (null); use, for example, " +
		"inner: {size: 1}" + orLeave}},
	{"null map", "name: a\nlabels: ~\n", []string{"2:9 labels: a mapping is expected here, not nothing (null); use, for example, " +
		"labels: {a: b}" + orLeave}},

	{"number for a string", "name: 1\n", []string{`1:7 name: a string is expected here, not a number; use "1", in quotes`}},
	{"version for a string", "name: 1.10\n", []string{`1:7 name: a string is expected here, not a number; use "1.10", in quotes`}},
	{"octal for a string", "name: 0644\n", []string{`1:7 name: a string is expected here, not a number; use "0644", in quotes`}},
	{"no octal for a string", "name: 0888\n", []string{`1:7 name: a string is expected here, not a number; use "0888", in quotes`}},
	{"hexadecimal for a string", "name: 0x1f\n", []string{`1:7 name: a string is expected here, not a number; use "0x1f", in quotes`}},
	{"underscores for a string", "name: 1_000\n", []string{`1:7 name: a string is expected here, not a number; use "1_000", in quotes`}},
	{"exponent for a string", "name: 1e3\n", []string{`1:7 name: a string is expected here, not a number; use "1e3", in quotes`}},
	{"infinity for a string", "name: .inf\n", []string{`1:7 name: a string is expected here, not a number; use ".inf", in quotes`}},
	{"boolean for a string", "name: true\n", []string{`1:7 name: a string is expected here, not a boolean; use "true", in quotes`}},
	{"date for a string", "name: 2027-12-31\n", []string{`1:7 name: a string is expected here, not a date; use "2027-12-31", in quotes`}},
	{"on for a string", "name: on\n", []string{`1:7 name: a string is expected here, not a word that YAML parsers treat as a ` +
		`boolean; use "on", in quotes`}},
	{"No for a string", "name: No\n", []string{`1:7 name: a string is expected here, not a word that YAML parsers treat as a ` +
		`boolean; use "No", in quotes`}},
	{"y for a string", "name: a\nlabels: {a: y}\n", []string{`2:13 labels.a: a string is expected here, not a word that YAML ` +
		`parsers treat as a boolean; use "y", in quotes`}},
	{"list for a string", "name: [a]\n", []string{"1:7 name: a string is expected here, not a list; use, for example, name: k8s"}},
	{"mapping for a string", "name: {a: b}\n", []string{"1:7 name: a string is expected here, not a mapping; use, for example, name: k8s"}},
	{"colon in a text", "name: a\nwords:\n  - a \"b: c\"\n  - a 'b: c'\n  - it's \"b: c\"\n  - a b:\n  - a: b\n", []string{
		"3:5 words[0]: " + split + "put the whole value in single quotes",
		"4:5 words[1]: " + split + "put double quotes around all of it",
		"5:5 words[2]: " + split + "put |- here, and indent the text on the next line",
		"6:5 words[3]: " + split + "put the whole value in single quotes",
		"7:5 words[4]: a string is expected here, not a mapping; use a single value",
	}},
	{"number for a secret", "name: a\nhash: 123456\n", []string{"2:7 hash: a string is expected here, not a number" + noString}},

	{"string for a number", "name: a\nport: \"80\"\n", []string{`2:7 port: a whole number is expected here, not "80"` + digits}},
	{"word for a number", "name: a\nport: http\n", []string{`2:7 port: a whole number is expected here, not "http"` + digits}},
	{"octal for a number", "name: a\nport: 0644\n", []string{`2:7 port: a whole number is expected here, not "0644"` + digits}},
	{"hexadecimal for a number", "name: a\nport: 0x50\n", []string{`2:7 port: a whole number is expected here, not "0x50"` + digits}},
	{"underscore in a number", "name: a\nport: 6_443\n", []string{`2:7 port: a whole number is expected here, not "6_443"` + digits}},
	{"plus before a number", "name: a\nport: +80\n", []string{`2:7 port: a whole number is expected here, not "+80"` + digits}},
	{"fraction for a number", "name: a\nport: 80.0\n", []string{`2:7 port: a whole number is expected here, not "80.0"` + digits}},
	{"huge number", "name: a\nport: 99999999999999999999\n", []string{"2:7 port: 99999999999999999999 is too large; use a " +
		"number of at most 18 digits"}},
	{"list for a number", "name: a\nport: [80]\n",
		[]string{"2:7 port: a number is expected here, not a list; use, for example, port: 6443"}},

	{"yes for a boolean", "name: a\ncheck: yes\n", nil},
	{"True for a boolean", "name: a\ncheck: True\n", nil},
	{"string for a boolean", "name: a\ncheck: \"true\"\n",
		[]string{`2:8 check: a boolean is expected here, not "true"; use true or false`}},
	{"number for a boolean", "name: a\ncheck: 1\n", []string{`2:8 check: a boolean is expected here, not "1"; use true or false`}},
	{"mapping for a boolean", "name: a\ncheck: {}\n", []string{"2:8 check: true or false is expected here, not a mapping; use, " +
		"for example, check: true"}},

	{"string for a list", "name: a\nwords: b\n",
		[]string{"2:8 words: a list is expected here, not a string; use, for example, words: [a]"}},
	{"mapping for a list", "name: a\nitems: {path: /a}\n", []string{"2:8 items: a list is expected here, not a mapping; use, for " +
		"example, items: [{path: /a}]"}},
	{"number in a list", "name: a\nwords: [b, 1]\n",
		[]string{`2:12 words[1]: a string is expected here, not a number; use "1", in quotes`}},
	{"string for an item", "name: a\nitems: [x]\n", []string{"2:9 items[0]: a mapping is expected here, not a string; use, for " +
		"example, items: [{path: /a}]; the keys here are path, text"}},
	{"name of a key for a structure", "name: a\ninner: size\n",
		[]string{"2:8 inner: a mapping is expected here, not a string; use inner: {size: 1}"}},
	{"name of a key for an item", "name: a\nitems: [path]\n", []string{"2:9 items[0]: a mapping is expected here, not a string; " +
		"use, for example, items: [{path: /a}]; " +
		"the keys here are path, text"}},
	{"example of a field around an item", "name: a\nitems: [{path: /a}, x]\n",
		[]string{"2:21 items[1]: a mapping is expected here, not a string; use, for example, items: [{path: /a}]; " +
			"the keys here are path, text"}},
	{"boolean for a block without keys", "name: a\nnone: true\n",
		[]string{"2:7 none: a mapping is expected here, not a boolean; use none: {}"}},
	{"false for a block without keys", "name: a\nnone: false\n",
		[]string{"2:7 none: a mapping is expected here, not a boolean; remove the key"}},
	{"null for a block without keys", "name: a\nnone:\n", []string{"2:6 none: a mapping is expected here, not nothing (null); " +
		"use none: {}"}},
	{"null for a list that may be empty", "name: a\nrest: ~\n",
		[]string{"2:7 rest: a list is expected here, not nothing (null); use, for example, rest: [b], or rest: [] for none"}},
	{"null for a secret", "name: a\nhash: ~\n", []string{"2:7 hash: " + noNull}},
	{"list for a map", "name: a\nlabels: [a]\n", []string{"2:9 labels: a mapping is expected here, not a list; use, for example, " +
		"labels: {a: b}"}},
	{"list for a structure", "name: a\ninner: [1]\n", []string{"2:8 inner: a mapping is expected here, not a list" + size}},
	{"unknown word for a structure that may be one", "name: a\nengine: fats\n",
		[]string{`2:9 engine: "fats" is not known here; did you mean fast? It may be slow, fast`}},
	{"unknown word in a structure that may be one", "name: a\nengine: {kind: x}\n",
		[]string{`2:16 engine.kind: "x" is not known here; use one of slow, fast`}},
	{"null for a structure that may be a word", "name: a\nengine:\n",
		[]string{"2:8 engine: a mapping is expected here, not nothing (null); use, for example, engine: fast, or remove the key"}},
	{"structure that may be a word, without it", "name: a\nengine: {size: 1}\n",
		[]string{"2:9 engine.kind: is missing; use, for example, kind: fast; it may be slow, fast"}},
	{"string for a structure", "name: a\ninner: 主机\n", []string{"2:8 inner: a mapping is expected here, not a string" + size}},

	{"no octal in a free part", "name: a\npatch: {m: 0888}\n", []string{`2:12 patch.m: 0888 would not come out as it is written ` +
		`here; use "0888" in quotes for a string, or a plain decimal number`}},
	{"octal in a free part", "name: a\npatch: {m: 0644}\n", []string{`2:12 patch.m: 0644 would not come out as it is written here; ` +
		`use "0644" in quotes for a string, or a plain decimal number`}},
	{"version in a free part", "name: a\npatch: {m: [1.10]}\n",
		[]string{`2:13 patch.m[0]: 1.10 would not come out as it is written here; use "1.10" in quotes for a string, or a plain ` +
			`decimal number`}},
	{"infinity in a free part", "name: a\npatch: {m: .inf}\n", []string{`2:12 patch.m: .inf would not come out as it is written ` +
		`here; use ".inf" in quotes for a string, or a plain decimal number`}},
	{"huge number in a free part", "name: a\npatch: {m: 18446744073709551615}\n",
		[]string{`2:12 patch.m: 18446744073709551615 would not come out as it is written here; use "18446744073709551615" in ` +
			`quotes for a string, or a number of at most 18 digits`}},
	{"off in a free part", "name: a\npatch: {m: off}\n", []string{`2:12 patch.m: off is a word that YAML parsers treat as a ` +
		`boolean; use false, or "off" in quotes for a string`}},
	{"yes in a free part", "name: a\npatch: {m: yes}\n", []string{`2:12 patch.m: yes is a word that YAML parsers treat as a ` +
		`boolean; use true, or "yes" in quotes for a string`}},
	{"TRUE in a free part", "name: a\npatch: {m: TRUE}\n", nil},
	{"ON in a free part", "name: a\npatch: {m: ON}\n", []string{`2:12 patch.m: ON is a word that YAML parsers treat as a ` +
		`boolean; use true, or "ON" in quotes for a string`}},
	{"date in a free part", "name: a\npatch: {m: 2027-12-31}\n",
		[]string{`2:12 patch.m: a string is expected here, not a date; use "2027-12-31", in quotes`}},
	{"number as key of a free part", "name: a\npatch: {1: 2}\n",
		[]string{"2:9 patch: a key has to be a string, not a number; put the key in quotes"}},

	{"several at once", "prot: 1\nmode: ipsv\nitems: [{}, {path: 5, x: 1}]\n", []string{
		"1:1 name: is missing; use, for example, name: k8s",
		"1:1 prot: unknown key; did you mean port?",
		`2:7 mode: "ipsv" is not known here; did you mean ipvs? It may be ipvs, iptables, nftables`,
		"3:9 items[0].path: is missing; use, for example, path: /etc/motd",
		`3:20 items[1].path: a string is expected here, not a number; use "5", in quotes`,
		"3:23 items[1].x: unknown key; the keys here are path, text",
	}},
}

func TestWrongFiles(t *testing.T) {
	for _, c := range wrong {
		t.Run(c.name, func(t *testing.T) {
			if _, got := read(c.text); !reflect.DeepEqual(got, c.want) {
				t.Errorf("%q\n%s", c.text, cmp.Diff(c.want, got))
			}
		})
	}
}

// advised is a file whose type advises on its own.
type advised struct{ file }

func (advised) Advice() decode.Advice { return decode.Advice{Empty: "begin", Second: "split"} }

// TestAdvice: the advice of a type replaces the general texts, and nothing else.
func TestAdvice(t *testing.T) {
	for text, want := range map[string]string{
		"":                        "begin",
		"name: a\n---\nname: b\n": "split",
		"name: &a b\ntitle: *a\n": "repeat the value instead",
	} {
		var problems problem.List
		decode.Into(&advised{}, []byte(text), &problems)
		found := problems.Sorted()
		if len(found) == 0 || found[len(found)-1].Instead != want {
			t.Errorf("%q: problems are %v, want the advice %q", text, found, want)
		}
	}
}

func TestTooLargeFile(t *testing.T) {
	_, got := read("name: " + strings.Repeat("a", decode.MaxSize))
	want := []string{fmt.Sprintf("1:1 : the file has %d bytes, and the limit is 16 MiB; split it into several files", decode.MaxSize+6)}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestSyntaxErrorOfALargeFile limits the time to find the line of a syntax error.
func TestSyntaxErrorOfALargeFile(t *testing.T) {
	text := "name: a\nlabels:\n" + strings.Repeat("  a: b\n", 1<<15) + " c: d\n"
	if _, got := read(text); len(got) != 1 || !strings.HasPrefix(got[0], "32771:2 : this line starts with 1 space") {
		t.Errorf("got %q", got)
	}
}

const whole = `# a comment
title: "0888"
name: 主机
mode: nftables
hash: $6$salt$hash
port: -1
check: false
words: [a, "on", '1.10', ""]
items:
  - path: /a
    text: |
      two
      lines
  - {path: /b}
labels: {a/b: c, y: "y"}
links:
  l1: {path: /l}
patch: {s: text, i: 1, f: 1.5, b: true, n: null, l: [1, {k: v}], e: {}, q: "no"}
inner:
  size: 3
`

// TestRightFile reads every kind of value and its place, with and without a byte order mark, and with both kinds of
// line ends.
func TestRightFile(t *testing.T) {
	for name, text := range map[string]string{"plain": whole, "byte order mark": "\ufeff" + whole,
		"CRLF": strings.ReplaceAll(whole, "\n", "\r\n")} {
		t.Run(name, func(t *testing.T) {
			f, problems := read(text)
			if len(problems) > 0 {
				t.Fatalf("problems: %q", problems)
			}
			checkValues(t, f)
			checkPlaces(t, f)
		})
	}
}

func checkValues(t *testing.T, f file) {
	t.Helper()
	free := map[string]any{"s": "text", "i": int64(1), "f": 1.5, "b": true, "n": nil,
		"l": []any{int64(1), map[string]any{"k": "v"}}, "e": map[string]any{}, "q": "no"}
	label, _ := f.Labels.Get("a/b")
	link, _ := f.Links.Get("l1")
	got := []any{f.Title.V, f.Name.V, f.Mode.V, f.Hash.V.Reveal(), f.Port.V, f.Check.V, f.Check.Set, len(f.Words.Items),
		f.Words.Items[1].V, f.Words.Items[2].V,
		f.Items.Items[0].Text.V, f.Items.Items[1].Path.V, f.Items.Items[1].Text.Set, label.V, link.Path.V, f.Patch.V, f.Inner.Size.V}
	want := []any{"0888", "主机", "nftables", "$6$salt$hash", -1, false, true, 4, "on", "1.10", "two\nlines\n", "/b", false, "c",
		"/l", free, 3}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("values (-want +got):\n%s", diff)
	}
	if _, ok := f.Labels.Get("no"); ok {
		t.Error("a map has a key that nobody wrote")
	}
}

func checkPlaces(t *testing.T, f file) {
	t.Helper()
	got := []decode.At{f.At, f.Name.At, f.Words.At, f.Words.Items[3].At, f.Items.Items[0].At, f.Items.Items[0].Text.At,
		f.Items.Items[1].Path.At,
		f.Labels.Entries[0].At, f.Labels.Entries[0].Value.At, f.Links.Entries[0].Value.Path.At, f.Patch.At, f.Inner.At}
	want := []decode.At{{Path: "", Line: 2, Column: 1}, {Path: "name", Line: 3, Column: 7}, {Path: "words", Line: 8, Column: 8},
		{Path: "words[3]", Line: 8, Column: 26},
		{Path: "items[0]", Line: 10, Column: 5}, {Path: "items[0].text", Line: 11, Column: 11},
		{Path: "items[1].path", Line: 14, Column: 12},
		{Path: `labels["a/b"]`, Line: 15, Column: 10}, {Path: `labels["a/b"]`, Line: 15, Column: 15},
		{Path: "links.l1.path", Line: 17, Column: 14},
		{Path: "patch", Line: 18, Column: 8}, {Path: "inner", Line: 20, Column: 3}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("places (-want +got):\n%s", diff)
	}
}

// TestMisspeltKeyIsRead: a misspelt key is read as the one that it probably means, so that no rule reports that as
// missing. A key that is also there keeps its own value. A value that does not fit is not read.
func TestMisspeltKeyIsRead(t *testing.T) {
	f, problems := read("nam: a\nword: [b]\nhsh: [c]\nlabel: {a: b}\npach: {}\niner: {size: 1}\nport: 1\nprot:" +
		" 2\nbond: {b: {mod: slow}}\n")
	if len(problems) != 9 {
		t.Errorf("problems: %q", problems)
	}
	got := []decode.At{f.Name.At, f.Words.At, f.Hash.At, f.Labels.At, f.Patch.At, f.Inner.At, f.Port.At}
	want := []decode.At{{Path: "nam", Line: 1, Column: 6}, {Path: "word", Line: 2, Column: 7}, {Path: "hsh", Line: 3, Column: 1},
		{Path: "label", Line: 4, Column: 8},
		{Path: "pach", Line: 5, Column: 7}, {Path: "iner", Line: 6, Column: 7}, {Path: "port", Line: 7, Column: 7}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("places (-want +got):\n%s", diff)
	}
	bond, _ := f.Bonds.Get("b")
	if f.Name.V != "a" || len(f.Words.Items) != 1 || f.Hash.Set || f.Inner.Size.V != 1 || f.Port.V != 1 || bond.Mode.V != "slow" {
		t.Errorf("values: %+v", f)
	}
}

// TestPlacesInAFreePart: a key has its own place. A key that is not there has the place of the nearest key around it.
func TestPlacesInAFreePart(t *testing.T) {
	f, _ := read("name: a\npatch:\n  x.y: {a: 1}\n  l: [{b: 2}]\n")
	for _, c := range []struct {
		keys []string
		want decode.At
	}{
		{nil, decode.At{Path: "patch", Line: 3, Column: 3}},
		{[]string{"x.y"}, decode.At{Path: `patch["x.y"]`, Line: 3, Column: 3}},
		{[]string{"x.y", "a"}, decode.At{Path: `patch["x.y"].a`, Line: 3, Column: 9}},
		{[]string{"x.y", "b"}, decode.At{Path: `patch["x.y"].b`, Line: 3, Column: 3}},
		{[]string{"l"}, decode.At{Path: "patch.l", Line: 4, Column: 3}},
	} {
		if got := f.Patch.Place(c.keys...); got != c.want {
			t.Errorf("%q is at %v, want %v", c.keys, got, c.want)
		}
	}
	if got := (decode.Free{}).Place("a"); got != (decode.At{Path: "a"}) {
		t.Errorf("a key of a part that no file holds is at %v", got)
	}
}

// TestRightValuesBesideWrongOnes: what could be read is kept, so that rules of meaning can run in the same run. A number in
// place of a string is kept as its text.
func TestRightValuesBesideWrongOnes(t *testing.T) {
	f, problems := read("name: a\nport: x\nwords: [b, 1, c]\nlabels: {x: 1, y/z: d}\n")
	if len(problems) != 3 {
		t.Fatalf("problems: %q", problems)
	}
	if f.Name.V != "a" || f.Port.Set || !f.Port.Known() || len(f.Words.Items) != 3 || f.Words.Items[1].V != "1" ||
		f.Words.Items[2].V != "c" || len(f.Labels.Entries) != 2 {
		t.Errorf("what was right is lost: %+v", f)
	}
}

func TestDefault(t *testing.T) {
	f, _ := read("name: a\n")
	f.Name.Default("b")
	f.Port.Default(80)
	if f.Name.V != "a" || f.Port.V != 80 || !f.Port.Set || f.Port.Known() {
		t.Errorf("defaults: name %q, port %+v", f.Name.V, f.Port)
	}
}

// TestSecretNeverPrints tries every way in which a hash could get into a log.
func TestSecretNeverPrints(t *testing.T) {
	f, _ := read("name: a\nhash: $6$verysecret$x\n")
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%X", "%d", "%T %[1]v", "%t"} {
		for _, what := range []any{f, f.Hash, f.Hash.V, &f, []any{f.Hash.V}} {
			if text := fmt.Sprintf(verb, what); strings.Contains(text, "verysecret") || strings.Contains(text, "7665727973656372") {
				t.Errorf("%s of %T prints the secret", verb, what)
			}
		}
	}
	asJSON, err := json.Marshal(f.Hash)
	if err != nil || strings.Contains(string(asJSON), "verysecret") {
		t.Errorf("json: %s, %v", asJSON, err)
	}
	asYAML, err := yaml.Marshal(map[string]any{"hash": f.Hash.V})
	if err != nil || strings.Contains(string(asYAML), "verysecret") {
		t.Errorf("yaml: %s, %v", asYAML, err)
	}
	if f.Hash.V.Reveal() != "$6$verysecret$x" {
		t.Error("the secret itself is lost")
	}
}

// FuzzInto looks for a panic, for a problem without a place, and for a value that counts as read but is not in the
// text.
func FuzzInto(f *testing.F) {
	for _, c := range wrong {
		f.Add([]byte(c.text))
	}
	f.Add([]byte(whole))
	f.Add([]byte("name: a\n? title")) // has nothing behind the key, and no further line
	f.Fuzz(func(t *testing.T, data []byte) {
		var target file
		var problems problem.List
		decode.Into(&target, data, &problems)
		lines := strings.Split(string(data), "\n")
		for _, p := range problems.Sorted() {
			if p.Line < 1 || p.Line > len(lines) || p.Column < 1 || p.Message == "" {
				t.Errorf("a problem without a place: %+v", p)
			}
		}
		if !problems.Failed() && (!target.Name.Set || !target.Known()) {
			t.Errorf("no problems, and the required name is not set")
		}
	})
}

// TestSome: other keys and mistakes in them do not matter.
func TestSome(t *testing.T) {
	var head struct {
		decode.At
		Name decode.Value[string] `yaml:"name" required:"true"`
		Size decode.Value[int]    `yaml:"size" required:"true"`
	}
	decode.Some(&head, []byte("other: {a: &b 1}\nname: x\nname: y\n"))
	if head.Name.V != "x" || head.Size.Set {
		t.Errorf("got %+v", head)
	}
	decode.Some(&head, []byte("name: ["))
}
