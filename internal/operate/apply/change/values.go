package change

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/generate/redact"
)

// FlattenSettings returns the values of a configuration as strings, keyed by the same dotted paths that Merge uses.
func FlattenSettings(configuration map[string]any) map[string]string {
	all := map[string]string{}
	addSettings(all, "", configuration)
	return all
}

func addSettings(all map[string]string, at string, value any) {
	block, isBlock := value.(map[string]any)
	switch {
	case value == nil:
	case isNamedList(at):
		named, _ := groupItemsByName(value)
		for name, items := range named {
			var texts []string
			for _, item := range (decode.Free{V: items}).Items() {
				if flag := decode.Inside(item.V, "value"); flag != nil {
					item.V = flag
				}
				texts = append(texts, formatSettingValue(item.V))
			}
			all[at+"."+name] = strings.Join(texts, " ")
		}
	case isBlock:
		for key, inner := range block {
			addSettings(all, strings.TrimPrefix(at+"."+key, "."), inner)
		}
	default:
		all[at] = formatSettingValue(value)
	}
}

func formatSettingValue(value any) string {
	if text, isText := value.(string); isText && text != "" {
		return text
	}
	text, _ := json.Marshal(value) // a value that was decoded from YAML can be encoded
	return string(text)
}

// DescribeValueChange returns "NAME (OLD -> NEW)", and prints an empty value as "not set". It returns only the name if
// either value may be a secret, because plans end up in CI logs.
func DescribeValueChange(name, was, is string) string {
	if was == is || !isSafeToPrint(name, was) || !isSafeToPrint(name, is) {
		return name
	}
	shown := func(value string) string {
		if value == "" {
			return "not set"
		}
		return value
	}
	return fmt.Sprintf("%s (%s -> %s)", name, shown(was), shown(is))
}

// titlesWithValues returns the title of a difference with its old and new value. For a sysctl file or a kubelet patch,
// it lists the changed settings instead.
func (m *MachineDiff) titlesWithValues(d Difference, title string) []string {
	kind, name, _ := strings.Cut(d.Key, ":")
	had, known := m.Observed[d.Key]
	gets := string(m.Files[d.Key].Contents)
	switch {
	case m.hideValues:
	case kind == "flag":
		prefix := "--" + name + "="
		return []string{DescribeValueChange(title, strings.ReplaceAll(d.Old, prefix, ""), strings.ReplaceAll(d.New, prefix, ""))}
	case kind == "label" || kind == "taint":
		value := func(recorded string) string { return formatSettingValue(strings.TrimPrefix(recorded, "=")) }
		return []string{DescribeValueChange(title, value(d.Old), value(d.New))}
	case known && d.Effect == EffectSysctl:
		return append([]string{title}, describeValueChanges(parseSysctls(had), parseSysctls(gets))...)
	case known && d.Effect == EffectKubeletConfig:
		return append([]string{title}, describeValueChanges(parsePatchSettings(had), parsePatchSettings(gets))...)
	}
	return []string{title}
}

// describeWholeKubeletPatch describes a kubelet patch that is added or removed, with its settings.
func (m *MachineDiff) describeWholeKubeletPatch(d Difference) []string {
	title := "add " + d.Key
	if d.New == "" {
		title = "remove " + d.Key
	}
	if m.hideValues {
		return []string{title}
	}
	had, gets := parsePatchSettings(m.Observed[d.Key]), parsePatchSettings(string(m.Files[d.Key].Contents))
	return append([]string{title}, describeValueChanges(had, gets)...)
}

func describeValueChanges(was, is map[string]string) (texts []string) {
	for _, key := range sortedKeys(was, is) {
		if was[key] != is[key] {
			texts = append(texts, DescribeValueChange(key, was[key], is[key]))
		}
	}
	return texts
}

func parseSysctls(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if key, value, found := strings.Cut(line, "="); found && line[0] != '#' {
			values[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	return values
}

func parsePatchSettings(text string) map[string]string {
	var patch map[string]any
	_ = yaml.Unmarshal([]byte(text), &patch) // ignore the error: a JSON patch is a list, and has no settings to show
	return FlattenSettings(patch)
}

// isSafeToPrint reports whether a setting's value is unlikely to be a secret. It rejects environment variables, URLs
// with credentials or a query, and text that is long or random enough to be a key.
func isSafeToPrint(name, value string) bool {
	if value == "" {
		return true
	}
	if strings.Contains(name, "extraEnvs") || strings.ContainsAny(value, "@?\n") || len(value) > 80 ||
		randomTokenPattern.MatchString(value) {
		return false
	}
	line := name + "=" + value
	return redact.Text(line) == line
}

var randomTokenPattern = regexp.MustCompile(`[A-Za-z0-9+_]{20,}[0-9]|[0-9][A-Za-z0-9+_]{20,}`)
