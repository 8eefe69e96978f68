package redact

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// LogFilter removes secrets from journals and events, which have no redacted render. It searches them for known values,
// and for text that has the form of a secret. Its methods may be called concurrently.
type LogFilter struct{ known *strings.Replacer }

// minSecretLength is the length below which a value is too likely to be a part of other text.
const minSecretLength = 4

// NewLogFilter returns a filter that also removes the given values: each of their lines, and their base64 encoding.
func NewLogFilter(values []string) *LogFilter {
	unique := map[string]bool{}
	for _, value := range values {
		unique[base64.RawStdEncoding.EncodeToString([]byte(value))] = true
		for line := range strings.Lines(value) {
			unique[strings.TrimSpace(line)] = true
		}
	}
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	for _, value := range slices.SortedFunc(maps.Keys(unique), longestFirst) {
		if len(value) >= minSecretLength && !strings.HasPrefix(value, "-----") { // Hide needs the markers of PEM blocks
			pairs = append(pairs, value, Mark)
		}
	}
	return &LogFilter{strings.NewReplacer(pairs...)}
}

// LikelySecrets returns the lines of a named value that must be treated as secret. An ordinary word, such as a user
// name, counts only if the name says that it is secret.
func LikelySecrets(name, value string) []string {
	if isSecretName(name) && !isNonSecretValue(value) {
		return []string{value}
	}
	return slices.DeleteFunc(append(strings.Split(value, "\n"), value), func(line string) bool {
		return commonWordPattern.MatchString(strings.TrimSpace(line))
	})
}

// SpecSecrets returns the values that ReplaceSecretValues and ReplacePrivateFileContents hide. It does not modify c.
// readFile reads a local file that the spec refers to.
func SpecSecrets(c *spec.Cluster, readFile func(name string) ([]byte, error)) (values []string, err error) {
	addHiddenWords := func(text, redacted string) {
		kept := wordPattern.FindAllString(redacted, -1)
		for _, word := range wordPattern.FindAllString(text, -1) {
			if !slices.Contains(kept, word) {
				values = append(values, word)
			}
		}
	}
	decode.Walk(c, func(p decode.Part) bool {
		switch v := p.Value.(type) {
		case *spec.File:
			if isPrivateSpecFile(*v) {
				values = append(values, LikelySecrets("", v.Contents.V)...)
			}
		case *spec.Value[decode.Secret]:
			values = append(values, v.V.Reveal())
		case *spec.Value[string]:
			if isSecretFlag(p.Keys) && !isNonSecretValue(v.V) {
				values = append(values, v.V)
			} else if redacted := redactFieldValue(v.V); redacted != v.V {
				addHiddenWords(v.V, redacted)
			}
		case *spec.Free:
			addHiddenWords(fmt.Sprint(v.V), fmt.Sprint(redactDecodedValue(v.V, false)))
		}
		return true
	})
	for name := range SecretFileNames(c) {
		contents, err := readFile(name)
		if err != nil {
			return nil, err
		}
		text := strings.TrimSpace(string(contents))
		if strings.Contains(text, "\n") {
			values = append(values, LikelySecrets("", text)...)
		} else {
			values = append(values, text)
		}
	}
	return values, nil
}

// logSecretPatterns match secrets that Text does not know. Group 1 stays. A pattern is tried only on a line that has
// its keyword, in lower case, because regular expressions would take minutes for the journals of a large cluster.
var logSecretPatterns = []struct {
	keyword string
	pattern *regexp.Regexp
}{
	{"eyj", regexp.MustCompile(`()eyJ[\w-]{8,}(?:\.[\w-]*)+`)}, // JWTs, and Muster's grants
	{"bearer ", regexp.MustCompile(`(?i)(\bbearer )[\w.~+/=-]{16,}`)},
	{"certificate", regexp.MustCompile(`(?i)(certificate[ -]?key\W+)[0-9a-f]{64}`)},
	{"://", regexp.MustCompile(`(https?://[^/\s]+/)[0-9a-f]{32}\b`)},                         // the tokens of gen serve
	{"envvar{", regexp.MustCompile(`(EnvVar\{Name:[^,]*,Value:).*?(?P<rest>,ValueFrom:|$)`)}, // the kubelet logs a failed container
}

var (
	// logPrefixPattern matches journalctl's time, host and program, or the indentation of a message's further lines.
	logPrefixPattern      = regexp.MustCompile(`^(?:\S+ +\d\d [\d:.]+ \S+ \S+: | +)`)
	bootstrapTokenPattern = regexp.MustCompile(`\b[a-z0-9]{6}\.[a-z0-9]{16}\b`)
)

// Hide returns the text of a log without secrets. The text must have no control characters except tabs and newlines.
func (f *LogFilter) Hide(text string) string {
	var out strings.Builder
	previous := ""
	for line := range strings.Lines(f.known.Replace(text)) {
		prefix := logPrefixPattern.FindString(line)
		message := strings.TrimSuffix(line[len(prefix):], "\n")
		hidden := hideInLogMessage(message)
		// The last line of a key is short, and kubeadm prints its certificate key on a line of its own.
		followsKey := strings.HasSuffix(strings.TrimRight(previous, "="), Mark) || strings.HasSuffix(previous, "certificate key:")
		if followsKey && isEncodedData(message) {
			hidden = Mark
		}
		out.WriteString(prefix + hidden + line[len(prefix)+len(message):])
		previous = hidden
	}
	return out.String()
}

func hideInLogMessage(message string) string {
	message = hideKeysAndTokens(message)
	lower := strings.ToLower(message)
	for _, secret := range logSecretPatterns {
		if strings.Contains(lower, secret.keyword) {
			message = secret.pattern.ReplaceAllString(message, "${1}"+Mark+"${rest}")
		}
	}
	unescaped := strings.ReplaceAll(message, `\"`, `"`) // structured loggers escape the quotes of a value
	if hidden := Text(unescaped); hidden != unescaped {
		return strings.ReplaceAll(strings.TrimSuffix(hidden, "\n"), "\n", " ")
	}
	return message
}

// minKeyLength is a little less than the length of 32 bytes in base64.
const minKeyLength = 40

// hideKeysAndTokens hides kubeadm's bootstrap tokens, and long runs of base64. Digests and IDs are in lower case, and
// stay.
func hideKeysAndTokens(message string) string {
	hidden := message
	for word := range strings.FieldsFuncSeq(message, func(r rune) bool { return !isBase64Character(r) }) {
		if len(word) >= minKeyLength && hasMixedCharacters(word) {
			hidden = strings.ReplaceAll(hidden, word, Mark)
		}
		if len(word) >= 16 && strings.Contains(hidden, "."+word[:16]) {
			hidden = bootstrapTokenPattern.ReplaceAllString(hidden, Mark)
		}
	}
	return hidden
}

func isBase64Character(r rune) bool {
	return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || r == '+' || r == '/'
}

// hasMixedCharacters tells random data from paths, which rarely have several capitals and a digit.
func hasMixedCharacters(word string) bool {
	capitals := 0
	for _, r := range word {
		if r >= 'A' && r <= 'Z' {
			capitals++
		}
	}
	return capitals >= len(word)/4 || (capitals >= 4 && strings.ContainsAny(word, "0123456789+"))
}

func isEncodedData(message string) bool {
	return message != "" && !strings.ContainsFunc(strings.TrimRight(message, "="), func(r rune) bool { return !isBase64Character(r) })
}
