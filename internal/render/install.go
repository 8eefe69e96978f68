package render

import (
	"fmt"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/installsh"
)

// EncodeInstallScript encodes cfg as install.sh, with the code that all such scripts share. Like Encode, it returns the
// script only if reading it back gives cfg. The script cannot carry a network or snippets.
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
	if fmt.Sprint(installation) != fmt.Sprint(readInstallation) { // an empty list equals a missing one
		differing = append(differing, "the checks of the machine")
	}
	if len(differing) > 0 {
		return nil, fmt.Errorf("%s: install.sh does not say what was meant: %s", cfg.Name, strings.Join(differing, ", "))
	}
	return script, nil
}

// normalizeForInstallScript is carried for install.sh, which has the files of units among its other files.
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
