package diff

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/plan"
)

// storedAddon is an add-on as a control plane's files describe it.
type storedAddon struct {
	// name is unchanged, so that a private one can be recognized and hidden.
	name string
	// version is empty if the add-on's source does not show one.
	version string
	// settings has its variables in node.conf, except for the paths of its files, which depend on its position.
	settings string
	// files are its manifest or chart, and its values.
	files    []string
	contents string
}

// nameAddons returns a machine's changed items, with the names and versions of add-ons in place of their files. It keeps
// node.conf only if that has other changes too.
func nameAddons(before, now Member, items []string) []string {
	if len(items) == 0 {
		return nil
	}
	oldConf, newConf := readVariables(before), readVariables(now)
	was, is := readAddons(before, oldConf), readAddons(now, newConf)
	all := maps.Clone(was)
	maps.Copy(all, is)
	var named, files []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		old, existed := was[key]
		next, exists := is[key]
		name := all[key].name
		switch {
		case !existed:
			named = append(named, strings.TrimSpace("add-on "+name+" "+next.version)+" (new)")
		case !exists:
			named = append(named, "add-on "+name+" (removed)")
		case old.version != next.version:
			named = append(named, "add-on "+name+" "+cmp.Or(old.version, "?")+" to "+cmp.Or(next.version, "?"))
		case old.settings != next.settings || old.contents != next.contents:
			named = append(named, strings.TrimSpace("add-on "+name+" "+next.version))
		}
		files = slices.Concat(files, old.files, next.files)
	}
	if len(named) == 0 {
		return slices.Clone(items)
	}
	followsFromAddons := func(name string, _ []string) bool {
		return strings.HasPrefix(name, "ADDON") || strings.HasPrefix(name, "HELM_PULL_") || name == "RECORD_FILES"
	}
	maps.DeleteFunc(oldConf, followsFromAddons)
	maps.DeleteFunc(newConf, followsFromAddons)
	if maps.EqualFunc(oldConf, newConf, slices.Equal) {
		files = append(files, plan.ConfFile)
	}
	return append(named, slices.DeleteFunc(slices.Clone(items), func(item string) bool { return slices.Contains(files, item) })...)
}

// readVariables returns nothing for a machine that is not a control plane, because only these have add-ons.
func readVariables(m Member) plan.Variables {
	if !m.isControlPlane() {
		return nil
	}
	text, _ := m.Read(plan.ConfFile) // Member.CheckControlPlane has parsed this file
	conf, _ := plan.VariablesIn(text)
	return conf
}

var (
	// versionPattern matches the version at the end of a chart's reference or file name, or in the path of a URL.
	versionPattern      = regexp.MustCompile(`[-:/](v?\d+\.\d+\.\d+(?:[-+][\w.-]+?)?)(?:\.tgz|\.ya?ml|/|$)`)
	flannelImagePattern = regexp.MustCompile(`/flannel:(v[\w.-]+)`)
)

// readAddons returns the add-ons of a control plane, by a key that does not depend on their versions.
func readAddons(m Member, conf plan.Variables) map[string]storedAddon {
	all := map[string]storedAddon{}
	for i, name := range conf["ADDON_NAMES"] {
		column := func(variable string) string {
			if values := conf[variable]; i < len(values) {
				return values[i]
			}
			return ""
		}
		source, _, _ := strings.Cut(cmp.Or(column("ADDON_CHARTS"), column("ADDON_URLS")), "?")
		a := storedAddon{name: name, files: []string{column("ADDON_FILES"), column("ADDON_VALUES")}}
		a.settings = strings.Join([]string{column("ADDON_CHARTS"), column("ADDON_URLS"), column("ADDON_SHA256"),
			column("ADDON_NAMESPACES"), column("ADDON_DEFAULT_NAMESPACES")}, "\n")
		if found := versionPattern.FindAllStringSubmatch(source, -1); found != nil {
			a.version = found[len(found)-1][1]
		}
		for _, file := range a.files {
			text, _ := m.Read(file) // a downloaded file is not in the boot config
			a.contents += string(text) + "\x00"
		}
		key := name
		if strings.Contains(name, "://") { // a manifest's name is its URL, which may have the version
			key = strings.ReplaceAll(name, a.version, "")
		}
		for all[key].name != "" { // files in two directories may have the same name
			key += " "
		}
		all[key] = a
	}
	for _, file := range conf["MANIFESTS"] {
		text, _ := m.Read(file) // Member.CheckControlPlane has read this file
		if found := flannelImagePattern.FindSubmatch(text); found != nil {
			all["flannel"] = storedAddon{name: "flannel", version: string(found[1]), files: []string{file}, contents: string(text)}
		}
	}
	return all
}
