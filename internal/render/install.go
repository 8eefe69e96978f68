package render

import (
	"fmt"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/installsh"
)

// EncodeInstallScript encodes cfg as install.sh. code is the shell code that all install scripts share. Like Encode,
// it fails unless reading the script back yields cfg. The script cannot contain network settings or snippets.
func EncodeInstallScript(code []byte, cfg node.Config, installation node.Installation) ([]byte, error) {
	refused := &problem.List{}
	check(cfg, refused)
	if refused.Failed() {
		return nil, refusal(cfg, refused)
	}
	script := installsh.Encode(code, cfg, installation)
	read, readInstallation, err := installsh.Read(code, script)
	if err != nil {
		return nil, fmt.Errorf("%s: reading install.sh back: %w", cfg.Name, err)
	}
	differing := differences(normalizeForInstallScript(cfg), normalizeForInstallScript(read))
	// Comparing the printed values treats empty and nil lists as equal.
	if fmt.Sprint(installation) != fmt.Sprint(readInstallation) {
		differing = append(differing, "the checks of the machine")
	}
	if len(differing) > 0 {
		return nil, fmt.Errorf("%s: install.sh does not say what was meant: %s", cfg.Name, strings.Join(differing, ", "))
	}
	return script, nil
}

// normalizeForInstallScript reduces cfg to the settings that install.sh can represent, for comparison. In install.sh,
// unit files are ordinary files.
func normalizeForInstallScript(cfg node.Config) node.Config {
	cfg.Files = installsh.AllFiles(cfg)
	out := carried(CloudInit, cfg)
	out.InstanceID = ""
	out.Done = ""
	var states []node.Unit
	for _, u := range out.Units {
		if u.Enabled != nil || u.Mask {
			states = append(states, node.Unit{Name: u.Name, Enabled: u.Enabled, Mask: u.Mask})
		}
	}
	out.Units = states
	return out
}
