package redact

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

const (
	numberedPlaceholder = Mark + "-%d"
	placeholderURL      = "https://redacted.invalid/" + numberedPlaceholder
	// placeholderUnit is a systemd unit with an [Install] section, so that it can be enabled.
	placeholderUnit = "[Unit]\nDescription=" + Mark + "\n\n[Install]\nWantedBy=" + Mark + ".target\n"
)

// placeholderFormats maps the name of a field's or map key's pattern to a format string for its placeholders. Each
// placeholder has the syntax that the planner and the encoders expect, and a number that distinguishes different
// values. A value whose pattern is not listed gets no placeholder, so adding a pattern cannot leak anything.
var placeholderFormats = map[string]string{
	"absolutePath": "/" + numberedPlaceholder, "linkTarget": "/" + numberedPlaceholder,
	"mountDevice": "/dev/" + numberedPlaceholder, "devicePath": "/dev/" + numberedPlaceholder,
	"socketPath": "unix:///" + numberedPlaceholder, "unitName": numberedPlaceholder + ".service",
	"dropInName": numberedPlaceholder + ".conf",
	"sha256Hex":  "%064d", "fingerprint": "%040d", "firewallPort": "%d/tcp", "taggedImage": numberedPlaceholder + ":" + Mark,
	"httpURL": placeholderURL, "baseURL": placeholderURL, "mirrorURL": placeholderURL, "proxyURL": placeholderURL,
	"repositoryURL": placeholderURL,
	"localFile":     numberedPlaceholder, "manifestFile": numberedPlaceholder, "fileOrURL": numberedPlaceholder,
	"chart": numberedPlaceholder, "chartRepo": placeholderURL,
	"componentName": numberedPlaceholder, "dnsLabel": numberedPlaceholder, "fileOwner": numberedPlaceholder,
	"flagName": numberedPlaceholder, "host": numberedPlaceholder,
	"hostsName": numberedPlaceholder, "imageName": numberedPlaceholder, "kernelArgument": numberedPlaceholder,
	"labelKey": numberedPlaceholder, "labelValue": numberedPlaceholder,
	"loginName": numberedPlaceholder, "moduleName": numberedPlaceholder, "mountOption": numberedPlaceholder,
	"mountType": numberedPlaceholder, "offloadName": numberedPlaceholder,
	"packageName": numberedPlaceholder, "pastProxy": numberedPlaceholder, "registryName": numberedPlaceholder,
	"registryOrNetwork": numberedPlaceholder,
	"registryPath":      numberedPlaceholder, "searchName": numberedPlaceholder, "sourceName": numberedPlaceholder,
	"sshKey": numberedPlaceholder, "sudoRule": numberedPlaceholder,
	"suiteName": numberedPlaceholder, "sysctlKey": numberedPlaceholder, "timezoneName": numberedPlaceholder,
}

// clusterIdentityFields identify a cluster and its pools in golden files, so they are never replaced with
// placeholders.
var clusterIdentityFields = []string{"metadata.name", "spec.kubernetes.controlPlaneEndpoint", "spec.pools.[].name"}

// Replacements is the result of ReplacePrivateValues.
type Replacements struct {
	// Unreplaced holds the positions of the private values that cannot have a placeholder, such as a node's name or IP
	// address.
	Unreplaced []decode.At
	// Placeholders lists the numbered placeholders that were inserted.
	Placeholders []string

	byText map[string]string
}

// ReplacePrivateValues replaces all strings that come from a private spec file with placeholders, whether or not they
// look like secrets. Numbers, booleans, versions and enum values are kept. Call it before applying defaults, because
// defaults copy strings.
func ReplacePrivateValues(c *spec.Cluster, isPrivate func(decode.Part) bool) Replacements {
	h := Replacements{byText: map[string]string{}}
	decode.Walk(c, func(p decode.Part) bool {
		if free, isFree := p.Value.(*spec.Free); isFree {
			free.V = removePrivateKeys(*free, isPrivate)
		} else if isUserDefinedString(p) && isPrivate(p) && !h.replaceWithPlaceholder(p) {
			h.Unreplaced = append(h.Unreplaced, p.At)
		}
		return true
	})
	return h
}

// isUserDefinedString reports whether p is a string or map key that the user chose freely, unlike an enum value or a
// version.
func isUserDefinedString(p decode.Part) bool {
	if _, isKey := p.Value.(*string); isKey {
		return p.Tag.Get("words") == "" && p.Tag.Get("yaml") != "digests" // the keys of digests are used only for lookups
	}
	value, _ := p.Scalar()
	text, isText := value.(string)
	pattern := p.Tag.Get("pattern")
	switch {
	case !isText || p.Tag.Get("enum") != "" || p.Tag.Get("yaml") == "version":
		return false
	case pattern == "profileOrPath":
		return profiles.IsPath(text)
	default:
		return pattern != "fourOctal" && pattern != "tokenLife"
	}
}

// replaceWithPlaceholder replaces the value or map key p with a placeholder. It returns false if p cannot have a
// placeholder.
func (h *Replacements) replaceWithPlaceholder(p decode.Part) bool {
	text, isKey := p.Value.(*string)
	pattern := p.Tag.Get("keys")
	if !isKey {
		value, isString := p.Value.(*spec.Value[string])
		if !isString || slices.Contains(clusterIdentityFields, strings.Join(p.Keys, ".")) {
			return false
		}
		text = &value.V
		pattern = p.Tag.Get("pattern")
	}
	form, known := placeholderFormats[pattern]
	switch {
	case strings.HasSuffix(strings.Join(p.Keys, "."), "units.[].contents"):
		*text = placeholderUnit
	case pattern == "" && !isKey && p.Tag.Get("yaml") == "contents":
		*text = Mark + "\n"
	case pattern == "" && !isKey:
		*text = Mark
	case pattern == "":
		*text = h.placeholderFor(*text, numberedPlaceholder)
	case !known:
		return false
	case form == numberedPlaceholder && strings.HasPrefix(*text, "oci://"):
		*text = h.placeholderFor(*text, "oci://redacted.invalid/"+numberedPlaceholder+":0")
	case form == numberedPlaceholder && strings.Contains(*text, "://"):
		*text = h.placeholderFor(*text, placeholderURL)
	default:
		*text = h.placeholderFor(*text, form)
	}
	return true
}

// placeholderFor returns the numbered placeholder for a string. Equal strings get the same placeholder, because a
// role's list item overrides the cluster's item of the same name.
func (h *Replacements) placeholderFor(text, form string) string {
	key := form + " " + text
	if h.byText[key] == "" {
		h.byText[key] = fmt.Sprintf(form, len(h.Placeholders)+1)
		h.Placeholders = append(h.Placeholders, h.byText[key])
	}
	return h.byText[key]
}

// removePrivateKeys returns a free-form YAML value without its private keys and their values. A single placeholder
// entry replaces all private keys of a mapping.
func removePrivateKeys(f spec.Free, isPrivate func(decode.Part) bool) any {
	all, isMapping := f.V.(map[string]any)
	if !isMapping {
		if isPrivate(decode.Part{At: f.At}) {
			return Mark
		}
		return f.V
	}
	kept := map[string]any{}
	for key := range all {
		if below := f.Below(key); hasNonPrivateKey(below, isPrivate) {
			kept[key] = removePrivateKeys(below, isPrivate)
		} else {
			kept[Mark] = Mark
		}
	}
	return kept
}

// hasNonPrivateKey reports whether the key of a free-form YAML value, or any key nested in it, comes from a public
// file. Nested keys matter because a key that several files set has the position of the last file.
func hasNonPrivateKey(f spec.Free, isPrivate func(decode.Part) bool) bool {
	below, _ := f.V.(map[string]any)
	for key := range below {
		if hasNonPrivateKey(f.Below(key), isPrivate) {
			return true
		}
	}
	return !isPrivate(decode.Part{At: f.At})
}

// ClassifyStrings splits the strings in a private spec file into those that ReplacePrivateValues replaces and those
// that it keeps. It modifies c.
func ClassifyStrings(c *spec.Cluster) (replaced, kept []string) {
	h := Replacements{byText: map[string]string{}}
	decode.Walk(c, func(p decode.Part) bool {
		if free, isFree := p.Value.(*spec.Free); isFree {
			replaced = append(replaced, collectStrings(free.V)...)
		}
		value, _ := p.Scalar()
		switch text, isText := value.(string); {
		case !isText:
		case isUserDefinedString(p) && h.replaceWithPlaceholder(p):
			replaced = append(replaced, text)
		default:
			kept = append(kept, text)
		}
		return true
	})
	return replaced, kept
}

func collectStrings(value any) (all []string) {
	switch v := value.(type) {
	case string:
		return []string{v}
	case map[string]any:
		return collectStrings(slices.Collect(maps.Values(v)))
	case []any:
		for _, item := range v {
			all = append(all, collectStrings(item)...)
		}
	}
	return all
}
