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
	// placeholderUnit can be enabled.
	placeholderUnit = "[Unit]\nDescription=" + Mark + "\n\n[Install]\nWantedBy=" + Mark + ".target\n"
)

// placeholderFormats are by the pattern of a field or of a map's keys. Each has the form that plans and encoders need, and a number
// that keeps different texts apart. A text with another pattern has no placeholder, so a new pattern leaks nothing.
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

// clusterIdentityFields are the fields by which golden files know a cluster and its pools, although their patterns have placeholders.
var clusterIdentityFields = []string{"metadata.name", "spec.kubernetes.controlPlaneEndpoint", "spec.pools.[].name"}

// Replacements is what Private has done.
type Replacements struct {
	// Unreplaced are the places of the private texts for which no placeholder can stand, such as a node's name or IP address.
	Unreplaced []decode.At
	// Placeholders are those with a number.
	Placeholders []string

	byText map[string]string
}

// ReplacePrivateValues replaces the texts that come from a private file of the spec, whatever they look like. Call it before the defaults,
// which copy texts. Numbers, switches, versions and Muster's own words stay.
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

// isUserDefinedString reports whether a part is a text or a key that the user has made up, and has not chosen from what Muster knows.
func isUserDefinedString(p decode.Part) bool {
	if _, isKey := p.Value.(*string); isKey {
		return p.Tag.Get("words") == "" && p.Tag.Get("yaml") != "digests" // whose keys are only looked up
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

// replaceWithPlaceholder reports whether it had a placeholder for a part.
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

// placeholderFor is the same for the same text, because a role's item replaces the cluster's item of the same name.
func (h *Replacements) placeholderFor(text, form string) string {
	key := form + " " + text
	if h.byText[key] == "" {
		h.byText[key] = fmt.Sprintf(form, len(h.Placeholders)+1)
		h.Placeholders = append(h.Placeholders, h.byText[key])
	}
	return h.byText[key]
}

// removePrivateKeys returns a free part without its private keys and their values. One placeholder stands for those of a mapping.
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

// hasNonPrivateKey looks at the key of a free part and at those below it. A merged key has the place of the later file.
func hasNonPrivateKey(f spec.Free, isPrivate func(decode.Part) bool) bool {
	below, _ := f.V.(map[string]any)
	for key := range below {
		if hasNonPrivateKey(f.Below(key), isPrivate) {
			return true
		}
	}
	return !isPrivate(decode.Part{At: f.At})
}

// ClassifyStrings sorts the texts of a private spec file into those that Private replaces and those that it keeps. It changes c.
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
