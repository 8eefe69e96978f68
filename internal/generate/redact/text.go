package redact

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
)

// secretNameSuffixes is a regular expression for the endings of names that have secret values. "signature" and "sig"
// occur in presigned URLs.
const secretNameSuffixes = `(?i:password|passwd|passphrase|(?:\b|_)pass|secret|token|credential|authorization|key-data|\bauth|` +
	`(?:api|app|application|access|secret|private|account|encryption|license|auth|client|preshared|activation|setup|routing|` +
	`integration|master|signing)[_-]?key|(?:\b|_)pwd|\btls\.key|\bpsk|signature|\bsig)`

var (
	secretNamePattern = regexp.MustCompile(secretNameSuffixes + `$`)
	// nonSecretNamePattern matches names that look secret but are not. Their value is the name of a Kubernetes Secret,
	// a list of sudo commands, or a list of nsswitch.conf sources.
	nonSecretNamePattern = regexp.MustCompile(`(?i:existing\w*secret|pullsecret)\W*$|^(?i:(?:no)?passwd):`)

	// nonSecretValuePattern matches values that are never secret: empty values, booleans, shell variables and command
	// substitutions.
	nonSecretValuePattern = regexp.MustCompile(`^["']?(?:(?i:true|false|yes|no|null)?|\$\{?[A-Z_][A-Z0-9_]*\}?)["']?$|^"?\$\(`)

	// secretNameEndings has the end of each alternative of secretNameSuffixes.
	secretNameEndings = []string{"password", "passwd", "passphrase", "pass", "secret", "token", "credential", "authorization",
		"key-data", "auth", "key", "pwd", "psk", "signature", "sig"}

	// namedSecretPatterns match a value with a secret name within one line. In each pattern, group 1 is the name and
	// its separator, and group 2 is the secret value.
	namedSecretPatterns = []*regexp.Regexp{
		// NAME = VALUE or NAME: VALUE on a separate line. An unquoted value may contain spaces.
		regexp.MustCompile(`(?m)^[ \t#-]*(["']?[\w.-]*` + secretNameSuffixes + `["']?(?:[ \t]+=[ \t]*|:[ \t]+))(` +
			quotedValueExpr + `|[^\s{\[|>][^\r\n]*)`),
		regexp.MustCompile(`([\w.-]*` + secretNameSuffixes + `(?:["']?[ \t]*=[ \t]*|["']:[ \t]*|:[ \t]+)` +
			`(?:(?:Bearer|Basic|token) )?)(` + valueExpr + `)`),
		regexp.MustCompile(`(?:^|\s)(--[\w-]*` + secretNameSuffixes + `[ \t]+)(` + quotedValueExpr + `|[^\s"'|&;<>-][^\s"']*)`),
	}
	// otherSecretPatterns have the same groups, and match the secrets of known commands and formats. Each match contains
	// the keyword, which is much faster to search for.
	otherSecretPatterns = []struct {
		keyword string
		pattern *regexp.Regexp
	}{
		{"curl", regexp.MustCompile(`\bcurl\b.*\s((?:-u|--user)[ =]?)(` + valueExpr + `)`)},
		{" login", regexp.MustCompile(`\b(?:docker|podman|nerdctl|buildah|skopeo|crane|oras|registry|az) login\b[^|;&\n]*?\s(-p[ =]?)(` +
			valueExpr + `)`)},
		{"sshpass", regexp.MustCompile(`\b(sshpass[ \t]+-p[ \t]*)(` + valueExpr + `)`)},
		{"attach", regexp.MustCompile(`\b((?:pro|ua)[ \t]+attach(?:[ \t]+--[\w-]+)*[ \t]+)(` + quotedValueExpr + `|\w+)`)},
		// Input that is piped or redirected into a command that reads a password.
		{"passw", regexp.MustCompile(`\b((?:echo|printf)(?:[ \t]+(?:-[ne]+|["']?%s(?:\\n)?["']?))*[ \t]+)(` + valueExpr +
			`)[ \t]*\|[^|;&\n]*` + passwordStdinCommandExpr)},
		{"<<<", regexp.MustCompile(passwordStdinCommandExpr + `[^|;&\n]*(<<<[ \t]*)(` + valueExpr + `)`)},
		// Passwords in apt's auth.conf and in .netrc, Ceph and Azure keys, and SNMP community strings.
		{"password", regexp.MustCompile(`(?m)(?:^[ \t]*|\b(?:machine|login)[ \t]+\S+[ \t]+)(password[ \t]+)([^\s=:]\S*)` +
			`(?:[ \t]*\r?$|[ \t]+login\b)`)},
		{"key", regexp.MustCompile(`(?m)^[ \t]*(key[ \t]*=[ \t]*)([A-Za-z0-9+/]{30,}=*)[ \t]*\r?$`)},
		{"community", regexp.MustCompile(`(?m)^[ \t]*(r[ow]community6?[ \t]+)(\S+)`)},
		// URLs of webhooks and package repositories that have the secret in their path.
		{"hook", regexp.MustCompile(`(hooks\.slack\.com/\w+/|discord(?:app)?\.com/api/webhooks/|\.webhook\.office\.com/)([\w/@-]+)`)},
		{"cloudsmith", regexp.MustCompile(`(dl\.cloudsmith\.io/)(\w{12,})/`)},
		{"@", regexp.MustCompile(`(://)([^/\s"]+)@`)},
		{"--from-literal", regexp.MustCompile(`(--from-literal[= ]["']?[\w.-]+=)(` + valueExpr + `)`)},
		{"PRIVATE KEY", regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(.*?)(?:-----END |$)`)},
		{"$", regexp.MustCompile(`()(\$(?:1|2[abxy]|5|6|7|g?y|apr1)\$[\w./$=]{20,})`)},
		{"AGE-SECRET", regexp.MustCompile(`()(AGE-SECRET-KEY-1\w+)`)},
	}
	// secretBlockScalarPattern matches the first line of a multi-line YAML value that has a secret name.
	secretBlockScalarPattern = regexp.MustCompile(`^(([ \t-]*)["']?[\w.-]*` + secretNameSuffixes + `["']?:)[ \t]+[|>]`)
	// secretKindPattern and secretDataPattern find a Kubernetes Secret inside other text, such as a shell
	// here-document.
	secretKindPattern = regexp.MustCompile(`\bkind: ["']?Secret\b`)
	secretDataPattern = regexp.MustCompile(`^(([ \t]*)(?:stringData|data):)`)
)

const (
	quotedValueExpr = `"(?:\\.|[^"\\\n])*"|'(?:''|[^'\n])*'`
	valueExpr       = quotedValueExpr + `|[^\s"'{\[|>&][^\s"'&]*`
	// passwordStdinCommandExpr matches the commands that read a password from standard input.
	passwordStdinCommandExpr = `(?:--password-stdin|\bchpasswd|\bpasswd[ \t]+--stdin)\b`
)

func isNonSecretValue(value string) bool {
	return nonSecretValuePattern.MatchString(strings.TrimSpace(value))
}

// Text redacts likely secrets in a command, a URL or the contents of a file. It replaces the data of Kubernetes
// Secrets, values with a name such as password or token, credentials in URLs, private keys, and password hashes.
// Binary data is returned unchanged.
func Text(text string) string {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return text
	}
	if objects := parseManifestObjects(text); objects != nil {
		text = redactManifest(text, objects)
	} else if strings.Contains(text, "Secret") && secretKindPattern.MatchString(text) {
		text = redactYAMLBlocks(text, secretDataPattern)
	}
	if mayHaveSecretName(text) {
		text = redactNamedSecrets(redactYAMLBlocks(text, secretBlockScalarPattern))
	}
	for _, other := range otherSecretPatterns {
		if strings.Contains(text, other.keyword) {
			text = redactMatches(text, other.pattern)
		}
	}
	return text
}

// redactNamedSecrets applies namedSecretPatterns only to lines that can match, because these patterns are slow.
func redactNamedSecrets(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if mayHaveSecretName(line) {
			line = redactMatches(line, namedSecretPatterns...)
		}
		out.WriteString(line)
	}
	return out.String()
}

// mayHaveSecretName reports whether a secret name precedes one of the separators that the patterns know.
func mayHaveSecretName(text string) bool {
	separators := []string{"=", ": ", ":\t", `":`, "':"}
	if strings.Contains(text, "--") { // a flag
		separators = append(separators, " ", "\t")
	}
	lower := strings.ToLower(text)
	for _, separator := range separators {
		for before := range strings.SplitSeq(lower, separator) {
			name := strings.TrimRight(before, "\"' \t")
			if slices.ContainsFunc(secretNameEndings, func(ending string) bool { return strings.HasSuffix(name, ending) }) {
				return true
			}
		}
	}
	return false
}

// redactMatches replaces group 2 of each match, unless the name or the value shows that it is no secret.
func redactMatches(text string, patterns ...*regexp.Regexp) string {
	for _, setting := range patterns {
		var out strings.Builder
		done := 0
		for _, at := range setting.FindAllStringSubmatchIndex(text, -1) {
			name, value := text[at[2]:at[3]], text[at[4]:at[5]]
			if !nonSecretNamePattern.MatchString(name) && !isNonSecretValue(value) && strings.Trim(value, `"',}]`) != Mark {
				out.WriteString(text[done:at[4]] + Mark)
				done = at[5]
			}
		}
		text = out.String() + text[done:]
	}
	return text
}

// redactYAMLBlocks redacts multi-line YAML values. The given pattern matches the first line of such a value: group 1
// is the line up to the value, and group 2 is the indentation.
func redactYAMLBlocks(text string, first *regexp.Regexp) string {
	var out strings.Builder
	depth := -1 // indentation of the key whose value is being skipped, or -1
	for line := range strings.Lines(text) {
		if rest := strings.TrimLeft(line, " \t\r\n"); depth >= 0 && (rest == "" || len(line)-len(rest) > depth) {
			continue
		}
		depth = -1
		if start := first.FindStringSubmatch(line); start != nil {
			depth, line = len(start[2]), start[1]+" "+Mark+"\n"
		}
		out.WriteString(line)
	}
	return out.String()
}

// parseManifestObjects returns the Kubernetes objects in a text, or nil unless the entire text is a manifest.
func parseManifestObjects(text string) (objects []map[string]any) {
	if !strings.Contains(text, "apiVersion") {
		return nil
	}
	if _, mistake, _ := decode.ManifestMistake([]byte(text)); mistake != "" {
		return nil
	}
	next := yaml.NewDecoder(strings.NewReader(text)).Decode
	// Use the JSON decoder for concatenated JSON objects, which are not valid YAML.
	if strings.HasPrefix(strings.TrimLeft(text, "{ \t\r\n"), `"`) && !strings.Contains(text, "\n---") {
		next = json.NewDecoder(strings.NewReader(text)).Decode
	}
	for {
		var object map[string]any
		switch err := next(&object); {
		case errors.Is(err, io.EOF):
			return objects
		case err != nil:
			return nil
		case object != nil:
			objects = append(objects, object)
		}
	}
}

// redactManifest re-encodes a manifest's objects with their secrets redacted. If there are no secrets, it only
// normalizes the line endings, which do not matter in YAML and which git changes depending on the OS.
func redactManifest(text string, objects []map[string]any) string {
	var was, is []any
	for _, o := range objects {
		was, is = append(was, o), append(is, redactDecodedValue(o, false))
	}
	if reflect.DeepEqual(was, is) {
		return strings.ReplaceAll(text, "\r\n", "\n")
	}
	encoded, err := yamltext.MarshalQuoted(is...)
	if err != nil {
		return Mark + "\n"
	}
	return string(encoded)
}

// redactDecodedValue returns a copy of a decoded YAML value with its secrets redacted. secret is true if the value's
// key has a secret name.
func redactDecodedValue(value any, secret bool) any {
	switch v := value.(type) {
	case map[string]any:
		return redactDecodedMap(v)
	case map[any]any: // a mapping with a numeric key
		out := maps.Clone(v)
		for key, inner := range v {
			name, _ := key.(string)
			out[key] = redactDecodedValue(inner, isSecretName(name))
		}
		return out
	case []any:
		out := slices.Clone(v)
		for i, item := range v {
			out[i] = redactDecodedValue(item, secret)
			if i > 0 && isFlagBeforeSecret(v[i-1]) {
				out[i] = redactDecodedValue(item, true)
			}
		}
		return out
	case string:
		if !secret || v == "" {
			return Text(v)
		}
	case bool, nil:
		return v
	}
	if secret {
		return Mark
	}
	return value
}

func redactDecodedMap(m map[string]any) map[string]any {
	out := maps.Clone(m)
	name, _ := m["name"].(string) // the name of a container's environment variable
	for key, inner := range m {
		if m["kind"] == "Secret" && (key == "data" || key == "stringData") {
			out[key] = redactAllValues(inner)
		} else if values, isMapping := inner.(map[string]any); isMapping && key == "secret" && values["extra"] != nil {
			values = redactDecodedMap(values) // secret.extra, as in the values of Argo CD's Helm chart
			values["extra"] = redactAllValues(values["extra"])
			out[key] = values
		} else {
			out[key] = redactDecodedValue(inner, isSecretName(key) || (key == "value" && isSecretName(name)))
		}
	}
	return out
}

func redactAllValues(data any) any {
	m, isMapping := data.(map[string]any)
	if !isMapping {
		return Mark
	}
	out := map[string]any{}
	for key := range m {
		out[key] = Mark
	}
	return out
}

func isSecretName(name string) bool {
	return secretNamePattern.MatchString(name) && !nonSecretNamePattern.MatchString(name)
}

// isFlagBeforeSecret reports whether a container argument is a flag such as --password, which makes the next argument
// secret.
func isFlagBeforeSecret(item any) bool {
	flag, _ := item.(string)
	return strings.HasPrefix(flag, "-") && !strings.Contains(flag, "=") && isSecretName(flag)
}
