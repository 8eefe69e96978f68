package bake

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/templates"
)

// scriptHeader starts every script, and identifies a file as written by gen image.
const scriptHeader = "#!/bin/bash\n# gen image made this script. "

// firstBootSettingNames are the node.conf settings that the script's steps read. Other settings, such as the spec's
// commands, may contain secrets.
var firstBootSettingNames = []string{"ARCHITECTURE", "BINARY_DIGESTS[]", "BINARY_EXTRACT[]", "BINARY_PATHS[]", "BINARY_URLS[]", "BIN_DIR",
	"IMAGE_PATHS[]", "IMAGE_SHA256[]", "IMAGE_URLS[]", "KERNEL_MODULES", "KEY_FILES[]", "KEY_FINGERPRINTS[]", "KEY_URLS[]",
	"KUBERNETES_VERSION", "PACKAGES_BASE[]", "PACKAGES_EXTRA[]", "PACKAGES_HOLD[]", "PACKAGES_KUBERNETES[]", "PACKAGES_RUNTIME[]",
	"NEEDED_IMAGES[]", "RUNTIME", "RUNTIME_SERVICE", "SOURCES_KEPT[]", "SOURCES_OFF[]", "TIME_SERVICE", "TIME_OTHERS[]", "TIME_PACKAGE",
	"EXTRA_MODULES", "MODULES[]", "OS_RELEASES[]"}

func (i *imageBuilder) renderScript() ([]byte, error) {
	if i.pullsContainerImages() {
		if err := i.configureRuntime(); err != nil {
			return nil, err
		}
	}
	proxy := i.renderAssignments("HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")
	files := ""
	for _, f := range i.files {
		text := string(f.Contents)
		if path.Base(f.Path) == "hosts.toml" {
			text = redactAuthHeaders(text)
		}
		word := i.quoteWithoutSecrets(text)
		mode := "644"
		if word != shell.QuoteIfNeeded(text) { // the file will contain a secret
			mode = "600"
		}
		files += "lend " + shell.QuoteIfNeeded(f.Path) + " " + mode + " " + word + "\n"
	}
	settings := i.renderAssignments(slices.Concat(firstBootSettingNames, templates.ImageVariables)...) + "SECRETS=("
	for _, s := range i.secretVariables {
		name, meaning, _ := strings.Cut(s, " ")
		i.addNotef("a secret is left out. If the script needs it, set %s to %s", name, meaning)
		settings += "\n" + shell.Quote(s)
	}
	steps, err := templates.ImageScript(i.requiredSteps())
	// %q escapes newlines, so the profile's name cannot break out of the shell comment.
	return fmt.Appendf(nil, `%sIt has no secret.
# Run it as root in a blank machine or chroot, which becomes an image for %q: see docs/boot/images.md.
# It ERASES that system's SSH keys, identity, network settings and logs, so never run it on a server. --help says more.
[ -n "${BASH_VERSION:-}" ] || { echo "muster: nothing was changed: run this script with bash" >&2; exit 1; }
set +o posix
settings() {
%s)
}
proxy_settings() {
%s}
files() {
%s:
}
%s`, scriptHeader, i.referenceMachine.Profile.Name.V, settings, proxy, files, steps), err
}

// renderAssignments returns a shell assignment for each named setting. Empty settings are assigned too, so that they
// are not inherited from the environment.
func (i *imageBuilder) renderAssignments(names ...string) (text string) {
	for _, name := range names {
		name, isArray := strings.CutSuffix(name, "[]")
		var words []string
		for _, value := range i.settings[name] {
			words = append(words, i.quoteWithoutSecrets(value))
		}
		if isArray {
			text += name + "=(" + strings.Join(words, " ") + ")\n"
		} else {
			text += name + "=" + strings.Join(words, "") + "\n"
		}
	}
	return text
}

// requiredSteps returns the script steps that this image needs.
func (i *imageBuilder) requiredSteps() []templates.Step {
	has := func(setting string) bool { return len(i.settings[setting]) > 0 }
	manager := i.referenceMachine.Profile.Packages.Manager.V
	if i.referenceMachine.Target.Packages.Preinstalled.V {
		manager = ""
	}
	conditions := map[string]bool{
		"prepare/image-sources":  has("SOURCES_OFF"),
		"prepare/packages-apt":   manager == "apt",
		"prepare/extra-modules":  has("EXTRA_MODULES"),
		"prepare/kernel-modules": manager == "yum" && has("KERNEL_MODULES"),
		"prepare/packages-yum":   manager == "yum",
		"prepare/binaries":       has("BINARY_PATHS"),
		"image/runtime":          i.pullsContainerImages(),
		"prepare/images":         i.pullsContainerImages() && has("IMAGE_SHA256"),
		"image/pull":             i.pullsContainerImages(),
	}
	return slices.DeleteFunc(slices.Clone(templates.ImageSteps), func(s templates.Step) bool {
		needed, conditional := conditions[s.ID()]
		return conditional && !needed
	})
}
