package advice

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

var containerdDropInRules = []func(*checker, plan.Machine){ruleDropInImported, ruleDropInKeepsSettings}

const withoutDropIn = "move its settings to containerd.config, and remove the file"

// dropIn is a file of the spec with settings for containerd.
type dropIn struct {
	path spec.Value[string]
	// settings are empty if the machine downloads the file, or if it is no TOML.
	settings   map[string]any
	isImported bool
}

// dropIns returns the files that containerd imports, and those that look as if it should.
func dropIns(m plan.Machine) []dropIn {
	if m.Runtime.Name != "containerd" {
		return nil
	}
	patterns := importsOf(m.Runtime.Config, document(m, "containerd").Value)
	imports := func(file string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, file) // a wrong pattern imports nothing
			return matches
		})
	}
	var all []dropIn
	for _, f := range m.Target.AllFiles() {
		name, isNear := strings.CutPrefix(f.Path.V, "/etc/containerd/")
		if !imports(f.Path.V) && (!isNear || name == "config.toml") {
			continue
		}
		settings := tomlAt(m, f.Path.V)
		if imports(f.Path.V) || path.Dir(name) == "conf.d" || settings["plugins"] != nil {
			all = append(all, dropIn{path: f.Path, settings: settings})
			patterns = append(patterns, importsOf(f.Path.V, settings)...)
		}
	}
	for i, d := range all {
		all[i].isImported = imports(d.path.V)
	}
	return all
}

// tomlAt returns the settings in a planned file, or nil if there is no such file with TOML.
func tomlAt(m plan.Machine, file string) (settings map[string]any) {
	if toml.Unmarshal([]byte(contentsAt(m, file)), &settings) != nil {
		return nil
	}
	return settings
}

// importsOf returns the absolute patterns of the files that a configuration imports.
func importsOf(file string, settings any) (patterns []string) {
	listed, _ := decode.Inside(settings, "imports").([]any)
	for _, entry := range listed {
		pattern := path.Clean(fmt.Sprint(entry))
		if !path.IsAbs(pattern) {
			pattern = path.Join(path.Dir(file), pattern)
		}
		patterns = append(patterns, pattern)
	}
	return patterns
}

// Rule: containerd.config imports each drop-in of containerd, unless a command or unit takes care of it. Even
// containerd 2.2, whose default configuration imports conf.d, reads only the imports in its file (a warning).
func ruleDropInImported(c *checker, m plan.Machine) {
	for _, d := range dropIns(m) {
		signs := []string{d.path.V, "containerd/conf.d", "imports", "nvidia-ctk"} // which adds an import of conf.d
		if !d.isImported && !slices.ContainsFunc(signs, func(text string) bool { return mentions(m, text) }) {
			c.advise(d.path.At, withoutDropIn, "containerd ignores this file, because %s does not import it", m.Runtime.Config)
		}
	}
}

// Rule: A file that containerd imports keeps the settings of config.toml. containerd 1.x replaces all settings of a
// plugin that the file names. The file has no later version than config.toml, and no mirrors (warnings).
func ruleDropInKeepsSettings(c *checker, m plan.Machine) {
	// Source: LoadConfig and mergeConfig in server/config of containerd 1.7.24, 2.0.0 and 2.3.4.
	for _, d := range dropIns(m) {
		if !d.isImported {
			continue
		}
		config := tomlAt(m, m.Runtime.Config)
		own, _ := config["version"].(int64)
		if version, _ := d.settings["version"].(int64); version > own {
			c.warn(d.path.At, withoutDropIn, "this file has version %d and %s has %d, so containerd fails or loses settings",
				version, m.Runtime.Config, own)
		}
		replaces := strings.HasPrefix(m.Profile.RuntimeVersionWith(m.Target.Packages.Extra), "1.")
		for plugin, settings := range spec.InOrder(d.settings, "plugins") {
			registry := mappingIn(settings, "registry")
			if len(mappingIn(registry, "mirrors")) > 0 && !replaces && registry["config_path"] != "" {
				c.warn(d.path.At, "move them to spec.registries", "containerd does not accept mirrors together with Muster's config_path")
			}
			if lost := lostKeys(mappingIn(config, "plugins", plugin), settings); replaces && len(lost) > 0 {
				c.warn(d.path.At, withoutDropIn, "containerd 1.x replaces all settings of %s with those in this file, so %s loses %s",
					plugin, m.Config.Name, problem.Names(lost))
			}
		}
	}
}

// containerdDefaults are settings of muster that containerd has by itself too.
var containerdDefaults = map[string]any{"default_runtime_name": "runc", "conf_dir": "/etc/cni/net.d"}

// lostKeys returns the last key of each setting that a replacement lacks. The cgroup driver has to keep its value too.
func lostKeys(settings, replacement any) (lost []string) {
	for key, value := range spec.InOrder(settings) {
		kept := decode.Inside(replacement, key)
		switch {
		case mappingIn(value) != nil:
			lost = append(lost, lostKeys(value, kept)...)
		case kept == nil && value != containerdDefaults[key], key == "SystemdCgroup" && kept == false:
			lost = append(lost, key)
		}
	}
	return lost
}
