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

// secretNameSuffixes are the endings of names whose values are secret. The last ones are in presigned URLs.
const secretNameSuffixes = `(?i:password|passwd|passphrase|(?:\b|_)pass|secret|token|credential|authorization|key-data|\bauth|` +
	`(?:api|app|application|access|secret|private|account|encryption|license|auth|client|preshared|activation|setup|routing|` +
	`integration|master|signing)[_-]?key|(?:\b|_)pwd|\btls\.key|\bpsk|signature|\bsig)`

var (
	secretNamePattern = regexp.MustCompile(secretNameSuffixes + `$`)
	// nonSecretNamePattern matches the names that end like secret ones, and are followed by the name of a Secret, by sudo's
	// commands, or by the sources of nsswitch.conf.
	nonSecretNamePattern = regexp.MustCompile(`(?i:existing\w*secret|pullsecret)\W*$|^(?i:(?:no)?passwd):`)

	// nonSecretValuePattern matches what is no secret under any name: nothing, a switch, or the use of a shell's variable or command.
	nonSecretValuePattern = regexp.MustCompile(`^["']?(?:(?i:true|false|yes|no|null)?|\$\{?[A-Z_][A-Z0-9_]*\}?)["']?$|^"?\$\(`)

	// In each of settings the first group is a name with what follows it, and the second one is the value.
	secretSettingPatterns = []*regexp.Regexp{
		// NAME = VALUE and NAME: VALUE on a line of their own. Without quotes the value may have blanks.
		regexp.MustCompile(`(?m)^[ \t#-]*(["']?[\w.-]*` + secretNameSuffixes + `["']?(?:[ \t]+=[ \t]*|:[ \t]+))(` +
			quotedValueExpr + `|[^\s{\[|>][^\r\n]*)`),
		regexp.MustCompile(`([\w.-]*` + secretNameSuffixes + `(?:["']?[ \t]*=[ \t]*|["']:[ \t]*|:[ \t]+)` +
			`(?:(?:Bearer|Basic|token) )?)(` + valueExpr + `)`),
		regexp.MustCompile(`(?:^|\s)(--[\w-]*` + secretNameSuffixes + `[ \t]+)(` + quotedValueExpr + `|[^\s"'|&;<>-][^\s"']*)`),
		regexp.MustCompile(`\bcurl\b.*\s((?:-u|--user)[ =]?)(` + valueExpr + `)`),
		regexp.MustCompile(`\b(?:docker|podman|nerdctl|buildah|skopeo|crane|oras|registry|az) login\b[^|;&\n]*?\s(-p[ =]?)(` + valueExpr +
			`)`),
		regexp.MustCompile(`\b(sshpass[ \t]+-p[ \t]*)(` + valueExpr + `)`),
		regexp.MustCompile(`\b((?:pro|ua)[ \t]+attach(?:[ \t]+--[\w-]+)*[ \t]+)(` + quotedValueExpr + `|\w+)`),
		// What is piped or fed into a program that reads a password.
		regexp.MustCompile(`\b((?:echo|printf)(?:[ \t]+(?:-[ne]+|["']?%s(?:\\n)?["']?))*[ \t]+)(` + valueExpr + `)[ \t]*\|[^|;&\n]*` +
			passwordStdinCommandExpr),
		regexp.MustCompile(passwordStdinCommandExpr + `[^|;&\n]*(<<<[ \t]*)(` + valueExpr + `)`),
		// The login of apt's auth.conf and of .netrc, a key of Ceph or Azure, and a community of SNMP.
		regexp.MustCompile(`(?m)(?:^[ \t]*|\b(?:machine|login)[ \t]+\S+[ \t]+)(password[ \t]+)([^\s=:]\S*)(?:[ \t]*\r?$|[ \t]+login\b)`),
		regexp.MustCompile(`(?m)^[ \t]*(key[ \t]*=[ \t]*)([A-Za-z0-9+/]{30,}=*)[ \t]*\r?$`),
		regexp.MustCompile(`(?m)^[ \t]*(r[ow]community6?[ \t]+)(\S+)`),
		// Webhooks and package repositories whose path is the secret.
		regexp.MustCompile(`(hooks\.slack\.com/\w+/|discord(?:app)?\.com/api/webhooks/|\.webhook\.office\.com/)([\w/@-]+)`),
		regexp.MustCompile(`(dl\.cloudsmith\.io/)(\w{12,})/`),
		regexp.MustCompile(`(://)([^/\s"]+)@`),
		regexp.MustCompile(`(--from-literal[= ]["']?[\w.-]+=)(` + valueExpr + `)`),
		regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(.*?)(?:-----END |$)`),
		regexp.MustCompile(`()(\$(?:1|2[abxy]|5|6|7|g?y|apr1)\$[\w./$=]{20,}|AGE-SECRET-KEY-1\w+)`),
	}
	// secretBlockScalarPattern matches the start of a secret in several lines of YAML.
	secretBlockScalarPattern = regexp.MustCompile(`^(([ \t-]*)["']?[\w.-]*` + secretNameSuffixes + `["']?:)[ \t]+[|>]`)
	// secretKindPattern and secretDataPattern find a Secret in a text that is no manifest, such as a command's here-document.
	secretKindPattern = regexp.MustCompile(`\bkind: ["']?Secret\b`)
	secretDataPattern = regexp.MustCompile(`^(([ \t]*)(?:stringData|data):)`)
)

const (
	quotedValueExpr = `"(?:\\.|[^"\\\n])*"|'(?:''|[^'\n])*'`
	valueExpr       = quotedValueExpr + `|[^\s"'{\[|>&][^\s"'&]*`
	// passwordStdinCommandExpr matches the commands that take a password on their standard input.
	passwordStdinCommandExpr = `(?:--password-stdin|\bchpasswd|\bpasswd[ \t]+--stdin)\b`
)

func isNonSecretValue(value string) bool {
	return nonSecretValuePattern.MatchString(strings.TrimSpace(value))
}

// Text returns a command, a URL or the contents of a file without what looks like a secret: the data of Kubernetes'
// Secrets, values with a name such as password or token, logins in URLs, private keys, and password hashes. What is not
// text stays as it is.
func Text(text string) string {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return text
	}
	if objects := parseManifestObjects(text); objects != nil {
		text = redactManifest(text, objects)
	} else if secretKindPattern.MatchString(text) {
		text = redactYAMLBlocks(text, secretDataPattern)
	}
	text = redactYAMLBlocks(text, secretBlockScalarPattern)
	for _, setting := range secretSettingPatterns {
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

// redactYAMLBlocks replaces each value of YAML whose first line matches. The groups of first are the line up to the value, and its
// indentation.
func redactYAMLBlocks(text string, first *regexp.Regexp) string {
	var out strings.Builder
	depth := -1 // of the name, while its lines are left out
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

// parseManifestObjects returns the objects of a text that is a manifest from its first line to its last, or nil.
func parseManifestObjects(text string) (objects []map[string]any) {
	if !strings.Contains(text, "apiVersion") {
		return nil
	}
	if _, mistake, _ := decode.ManifestMistake([]byte(text)); mistake != "" {
		return nil
	}
	next := yaml.NewDecoder(strings.NewReader(text)).Decode
	if strings.HasPrefix(strings.TrimLeft(text, "{ \t\r\n"), `"`) && !strings.Contains(text, "\n---") { // objects may follow each other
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

// redactManifest encodes Kubernetes objects anew if they have secrets. Otherwise it changes only their line ends, which mean
// nothing in YAML, and which git chooses by the operating system.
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

// redactDecodedValue returns a copy of decoded YAML without secrets. With secret, value has a secret name.
func redactDecodedValue(value any, secret bool) any {
	switch v := value.(type) {
	case map[string]any:
		return redactDecodedMap(v)
	case map[any]any: // some key is a number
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
	name, _ := m["name"].(string) // of a container's variable
	for key, inner := range m {
		if m["kind"] == "Secret" && (key == "data" || key == "stringData") {
			out[key] = redactAllValues(inner)
		} else if values, isMapping := inner.(map[string]any); isMapping && key == "secret" && values["extra"] != nil {
			values = redactDecodedMap(values) // as in the values of Argo CD's chart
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

// isFlagBeforeSecret reports whether the next item of a container's arguments is secret.
func isFlagBeforeSecret(item any) bool {
	flag, _ := item.(string)
	return strings.HasPrefix(flag, "-") && !strings.Contains(flag, "=") && isSecretName(flag)
}
