package templates

import (
	"fmt"
	"slices"
	"strings"
)

// installScriptParts are the templates that make up install.sh, in order. They follow integrity.sh.
var installScriptParts = []string{
	"contents", "checks", "firewall", "packets", "ssh", "logins", "workloads", "preview", "ledger", "users", "main",
}

// installSharedFunctions lists the shell functions that install.sh copies from the steps' scripts.
var installSharedFunctions = []struct {
	file      string
	functions []string
}{
	{"scripts/lib.sh", []string{"atomic_write", "rename_synced", "commit", "recorded", "unit_exists"}},
	{"scripts/runner.sh", []string{"other_system"}},
	{"scripts/originals.sh", []string{"is_file_or_link"}},
	{"scripts/removal.sh", []string{"held_off"}},
	{"scripts/prepare/swap.sh", []string{"mask"}},
	{"scripts/prepare/packages-apt.sh",
		[]string{"apt_source_files", "own_apt_entry", "replaced_by", "apt_entry", "comment_out", "has_apt_entry", "edit_file"}},
	{"scripts/firewall.sh", []string{"ufw_is_active"}},
	{"scripts/prepare/firewall-rules.sh", []string{"refusing", "saved_rule_files"}},
	{"scripts/ssh-ports.sh", []string{"ssh_ports"}},
	{"scripts/bootstrap/worker.sh", []string{"joined"}},
	{"scripts/authorized-keys.sh", []string{"edit_keys"}},
	{"scripts/apply/logins.sh", []string{"join_group"}},
	{"scripts/image/in-use.sh", []string{"signs_of_containers", "signs_in_processes", "callers", "inherited"}},
}

// InstallScriptCode returns the part of install.sh that is the same for all nodes. It checks the script's integrity
// and defines the function main, but does not call main.
func InstallScriptCode() ([]byte, error) {
	lines := templateLines("scripts/install/integrity.sh")
	for _, part := range installScriptParts {
		lines = append(lines, templateSection("scripts/install/"+part+".sh")...)
	}
	for _, borrowed := range installSharedFunctions {
		lines = append(lines, Line{}, Line{Text: "# ---- from " + borrowed.file})
		for _, name := range borrowed.functions {
			function, err := extractShellFunction(borrowed.file, name)
			if err != nil {
				return nil, err
			}
			lines = append(lines, function...)
		}
	}
	return textOf(lines), nil
}

// extractShellFunction returns the definition of a shell function in a template, including the comment above it.
func extractShellFunction(file, name string) ([]Line, error) {
	lines := templateLines(file)
	first := slices.IndexFunc(lines, func(l Line) bool { return strings.HasPrefix(l.Text, name+"() ") })
	if first < 0 {
		return nil, fmt.Errorf("%s has no function %s", file, name)
	}
	last := first
	if !strings.HasSuffix(lines[first].Text, "}") {
		last += slices.IndexFunc(lines[first:], func(l Line) bool { return l.Text == "}" || l.Text == ")" })
	}
	for first > 0 && strings.HasPrefix(lines[first-1].Text, "#") {
		first--
	}
	return lines[first : last+1], nil
}
