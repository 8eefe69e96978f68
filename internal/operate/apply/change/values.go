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

// FlattenSettings returns the values of a configuration as texts, by the paths that Merge gives them.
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
	text, _ := json.Marshal(value) // it was decoded from YAML
	return string(text)
}

// DescribeValueChange returns the name of a setting with its old and its new value. Plans get into the logs of CI jobs, so the
// values are left out if one may be a secret. An empty value is one that is not set.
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

// titlesWithValues returns the title of a changed part with its old and its new value, or with the settings that change in it.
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
	_ = yaml.Unmarshal([]byte(text), &patch) // a JSON patch is a list, and has no settings to show
	return FlattenSettings(patch)
}

// isSafeToPrint trusts no variable of the environment, no URL with a login or a query, and no text that is long enough for a
// key.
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
