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

// secretWords are the endings of names whose values are secret. The last ones are in presigned URLs.
const secretWords = `(?i:password|passwd|passphrase|(?:\b|_)pass|secret|token|credential|authorization|key-data|\bauth|` +
	`(?:api|app|application|access|secret|private|account|encryption|license|auth|client|preshared|activation|setup|routing|` +
	`integration|master|signing)[_-]?key|(?:\b|_)pwd|\btls\.key|\bpsk|signature|\bsig)`

var (
	secretName = regexp.MustCompile(secretWords + `$`)
	// publicName matches the names that end like secret ones, and are followed by the name of a Secret, by sudo's
	// commands, or by the sources of nsswitch.conf.
	publicName = regexp.MustCompile(`(?i:existing\w*secret|pullsecret)\W*$|^(?i:(?:no)?passwd):`)

	// harmless matches what is no secret under any name: nothing, a switch, or the use of a shell's variable or command.
	harmless = regexp.MustCompile(`^["']?(?:(?i:true|false|yes|no|null)?|\$\{?[A-Z_][A-Z0-9_]*\}?)["']?$|^"?\$\(`)

	// In each of settings the first group is a name with what follows it, and the second one is the value.
	settings = []*regexp.Regexp{
		// NAME = VALUE and NAME: VALUE on a line of their own. Without quotes the value may have blanks.
		regexp.MustCompile(`(?m)^[ \t#-]*(["']?[\w.-]*` + secretWords + `["']?(?:[ \t]+=[ \t]*|:[ \t]+))(` +
			quoted + `|[^\s{\[|>][^\r\n]*)`),
		regexp.MustCompile(`([\w.-]*` + secretWords + `(?:["']?[ \t]*=[ \t]*|["']:[ \t]*|:[ \t]+)` +
			`(?:(?:Bearer|Basic|token) )?)(` + word + `)`),
		regexp.MustCompile(`(?:^|\s)(--[\w-]*` + secretWords + `[ \t]+)(` + quoted + `|[^\s"'|&;<>-][^\s"']*)`),
		regexp.MustCompile(`\bcurl\b.*\s((?:-u|--user)[ =]?)(` + word + `)`),
		regexp.MustCompile(`\b(?:docker|podman|nerdctl|buildah|skopeo|crane|oras|registry|az) login\b[^|;&\n]*?\s(-p[ =]?)(` + word + `)`),
		regexp.MustCompile(`\b(sshpass[ \t]+-p[ \t]*)(` + word + `)`),
		regexp.MustCompile(`\b((?:pro|ua)[ \t]+attach(?:[ \t]+--[\w-]+)*[ \t]+)(` + quoted + `|\w+)`),
		// What is piped or fed into a program that reads a password.
		regexp.MustCompile(`\b((?:echo|printf)(?:[ \t]+(?:-[ne]+|["']?%s(?:\\n)?["']?))*[ \t]+)(` + word + `)[ \t]*\|[^|;&\n]*` +
			readsPassword),
		regexp.MustCompile(readsPassword + `[^|;&\n]*(<<<[ \t]*)(` + word + `)`),
		// The login of apt's auth.conf and of .netrc, a key of Ceph or Azure, and a community of SNMP.
		regexp.MustCompile(`(?m)(?:^[ \t]*|\b(?:machine|login)[ \t]+\S+[ \t]+)(password[ \t]+)([^\s=:]\S*)(?:[ \t]*\r?$|[ \t]+login\b)`),
		regexp.MustCompile(`(?m)^[ \t]*(key[ \t]*=[ \t]*)([A-Za-z0-9+/]{30,}=*)[ \t]*\r?$`),
		regexp.MustCompile(`(?m)^[ \t]*(r[ow]community6?[ \t]+)(\S+)`),
		// Webhooks and package repositories whose path is the secret.
		regexp.MustCompile(`(hooks\.slack\.com/\w+/|discord(?:app)?\.com/api/webhooks/|\.webhook\.office\.com/)([\w/@-]+)`),
		regexp.MustCompile(`(dl\.cloudsmith\.io/)(\w{12,})/`),
		regexp.MustCompile(`(://)([^/\s"]+)@`),
		regexp.MustCompile(`(--from-literal[= ]["']?[\w.-]+=)(` + word + `)`),
		regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(.*?)(?:-----END |$)`),
		regexp.MustCompile(`()(\$(?:1|2[abxy]|5|6|7|g?y|apr1)\$[\w./$=]{20,}|AGE-SECRET-KEY-1\w+)`),
	}
	// block matches the start of a secret in several lines of YAML.
	block = regexp.MustCompile(`^(([ \t-]*)["']?[\w.-]*` + secretWords + `["']?:)[ \t]+[|>]`)
	// secretKind and secretData find a Secret in a text that is no manifest, such as a command's here-document.
	secretKind = regexp.MustCompile(`\bkind: ["']?Secret\b`)
	secretData = regexp.MustCompile(`^(([ \t]*)(?:stringData|data):)`)
)

const (
	quoted = `"(?:\\.|[^"\\\n])*"|'(?:''|[^'\n])*'`
	word   = quoted + `|[^\s"'{\[|>&][^\s"'&]*`
	// readsPassword matches the commands that take a password on their standard input.
	readsPassword = `(?:--password-stdin|\bchpasswd|\bpasswd[ \t]+--stdin)\b`
)

func isHarmless(value string) bool { return harmless.MatchString(strings.TrimSpace(value)) }

// Text returns a command, a URL or the contents of a file without what looks like a secret: the data of Kubernetes'
// Secrets, values with a name such as password or token, logins in URLs, private keys, and password hashes. What is not
// text stays as it is.
func Text(text string) string {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return text
	}
	if objects := objectsIn(text); objects != nil {
		text = manifest(text, objects)
	} else if secretKind.MatchString(text) {
		text = blocks(text, secretData)
	}
	text = blocks(text, block)
	for _, setting := range settings {
		var out strings.Builder
		done := 0
		for _, at := range setting.FindAllStringSubmatchIndex(text, -1) {
			name, value := text[at[2]:at[3]], text[at[4]:at[5]]
			if !publicName.MatchString(name) && !isHarmless(value) && strings.Trim(value, `"',}]`) != Mark {
				out.WriteString(text[done:at[4]] + Mark)
				done = at[5]
			}
		}
		text = out.String() + text[done:]
	}
	return text
}

// blocks replaces each value of YAML whose first line matches. The groups of first are the line up to the value, and its
// indentation.
func blocks(text string, first *regexp.Regexp) string {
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

// objectsIn returns the objects of a text that is a manifest from its first line to its last, or nil.
func objectsIn(text string) (objects []map[string]any) {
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

// manifest encodes Kubernetes objects anew if they have secrets. Otherwise it changes only their line ends, which mean
// nothing in YAML, and which git chooses by the operating system.
func manifest(text string, objects []map[string]any) string {
	var was, is []any
	for _, o := range objects {
		was, is = append(was, o), append(is, tree(o, false))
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

// tree returns a copy of decoded YAML without secrets. With secret, value has a secret name.
func tree(value any, secret bool) any {
	switch v := value.(type) {
	case map[string]any:
		return mapping(v)
	case map[any]any: // some key is a number
		out := maps.Clone(v)
		for key, inner := range v {
			name, _ := key.(string)
			out[key] = tree(inner, isSecretName(name))
		}
		return out
	case []any:
		out := slices.Clone(v)
		for i, item := range v {
			out[i] = tree(item, secret)
			if i > 0 && isFlagOfSecret(v[i-1]) {
				out[i] = tree(item, true)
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

func mapping(m map[string]any) map[string]any {
	out := maps.Clone(m)
	name, _ := m["name"].(string) // of a container's variable
	for key, inner := range m {
		if m["kind"] == "Secret" && (key == "data" || key == "stringData") {
			out[key] = keysOnly(inner)
		} else if values, isMapping := inner.(map[string]any); isMapping && key == "secret" && values["extra"] != nil {
			values = mapping(values) // as in the values of Argo CD's chart
			values["extra"] = keysOnly(values["extra"])
			out[key] = values
		} else {
			out[key] = tree(inner, isSecretName(key) || (key == "value" && isSecretName(name)))
		}
	}
	return out
}

func keysOnly(data any) any {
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
	return secretName.MatchString(name) && !publicName.MatchString(name)
}

// isFlagOfSecret reports whether the next item of a container's arguments is secret.
func isFlagOfSecret(item any) bool {
	flag, _ := item.(string)
	return strings.HasPrefix(flag, "-") && !strings.Contains(flag, "=") && isSecretName(flag)
}
