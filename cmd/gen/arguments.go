package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
)

// rejectArguments returns a usage error for any positional argument. The error suggests a fix if the argument looks
// like a spec file without -spec, or like a misnamed command.
func rejectArguments(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	word := args[0]
	if hasYAMLExtension(word) && c.Flags().Lookup("spec") != nil {
		return wrongUsage("put -spec before %s", word)
	}
	if !c.HasSubCommands() {
		return wrongUsage("%s takes no arguments: remove %q", c.Name(), word)
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	slices.Sort(names)
	if way := unknownCommandAdvice[strings.ToLower(word)]; way != "" && !c.HasParent() {
		return wrongUsage("there is no command %q: %s", word, way)
	}
	switch near := cmp.Or(commandSynonyms[word], problem.Nearest(word, names)); {
	case slices.Contains(names, near):
		return wrongUsage("%q is not a command, did you mean %q?", word, near)
	case c.HasParent():
		return wrongUsage("%q is not a command: use one of %s", word, strings.Join(names, ", "))
	default:
		return wrongUsage("%q is neither a flag nor a command", word)
	}
}

// commandSynonyms maps command names that users may guess to the equivalent gen command.
var commandSynonyms = map[string]string{
	"generate": "render", "build": "render", "create": "render", "make": "render", "template": "render", "gen": "render",
	"validate": "check", "verify": "check", "lint": "check", "new": "init", "example": "init", "plan": "diff",
	"images": "list", "packages": "list", "urls": "list", "man": "help", "snapshot": "backup", "recover": "restore",
	"run": "up", "start": "up", "boot": "up", "stop": "down", "halt": "down", "shell": "ssh", "login": "ssh",
	"journal": "logs", "journalctl": "logs", "support": "report",
}

// Advice for commands that other tools have and gen does not.
const (
	adviceFirstBoot = "machines read their user-data at their first boot. Boot each machine with its own boot config, which " +
		"gen -spec cluster.yaml -out out/ renders"
	adviceApply           = "edit the spec, and run gen apply to update the running cluster; to update gen, see docs/start/install.md"
	adviceKubeconfig      = "gen kubeconfig writes the configuration for kubectl"
	adviceAddMachine      = "add the machine to the spec, run gen render, and boot it with its user-data: it joins automatically"
	adviceRemove          = "gen remove removes a machine from the cluster. gen down -delete deletes the virtual machines of gen up"
	advicePatch           = "gen apply -patch -reboot installs OS updates, and reboots the machines that need it"
	adviceCertificates    = "gen status shows when the certificates expire; to renew them, see docs/operate/certificates.md"
	adviceTroubleshooting = "gen status shows what a machine is waiting for; for fixes, see docs/operate/troubleshooting.md"
)

// unknownCommandAdvice maps the name of a nonexistent command, such as "upgrade", to advice on how to do that task.
var unknownCommandAdvice = map[string]string{
	"deploy": adviceFirstBoot, "install": adviceFirstBoot,
	"provision": adviceFirstBoot, "bootstrap": adviceFirstBoot,
	"upgrade": adviceApply, "update": adviceApply, "sync": adviceApply,
	"kubectl": adviceKubeconfig, "config": adviceKubeconfig,
	"join": adviceAddMachine, "add": adviceAddMachine, "scale": adviceAddMachine, "token": adviceAddMachine,
	"delete": adviceRemove, "destroy": adviceRemove, "reset": adviceRemove,
	"patch": advicePatch, "reboot": advicePatch,
	"certs": adviceCertificates, "certificates": adviceCertificates, "renew": adviceCertificates,
	"debug": adviceTroubleshooting, "repair": adviceTroubleshooting,
}

func hasYAMLExtension(name string) bool {
	return strings.HasSuffix(name, ".yaml") || strings.HasSuffix(name, ".yml")
}

// requireArgumentCount returns a validator for the number of positional arguments. Its error message uses the last
// parameter to describe the expected arguments, such as "one file".
func requireArgumentCount(least, most int, what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) >= least && len(args) <= most:
			return nil
		case len(args) == 0:
			return wrongUsage("%s needs %s", c.Name(), what)
		case len(args) > most && hasYAMLExtension(args[0]) && c.Flags().Lookup("spec") != nil:
			return wrongUsage("put -spec before %s", args[0])
		default:
			return wrongUsage("%s takes %s, not %d", c.Name(), what, len(args))
		}
	}
}
