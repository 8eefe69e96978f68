package shell

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// StateChange is a change that a script leaves in its shell, such as another directory or a variable. A later script
// would get it only if both ran in the same shell.
type StateChange struct {
	// Name describes the change without its value, such as "cd" or "export TOOL".
	Name string
	// Unused is true if nothing in the script itself depends on the change, so it can only be meant for later scripts.
	Unused bool

	// isNamedBy matches a step that refers to the changed variable or function. mayAffect matches a step whose result
	// the change may alter. isRedoneBy matches a step that makes such a change again.
	isNamedBy, mayAffect, isRedoneBy func(step) bool
	// isEvidentIn matches a step that visibly depends on the change. It is nil if few programs are independent of it.
	isEvidentIn func(step) bool
}

// stopsAtFailure reports whether a step is set -e. A script that starts with it was written as a whole, and is not a
// line of a longer one. Its directory and its variables are therefore meant for its own steps.
func stopsAtFailure(s step) bool {
	return s.program == "set" && slices.ContainsFunc(s.args, errexitOption.MatchString)
}

// evidentEffects narrows mayAffect to the steps that visibly depend on the change, or that run a program again that
// the script itself has run with the change.
func (c StateChange) evidentEffects(own []step) func(step) bool {
	return func(later step) bool {
		return c.mayAffect(later) && (c.isEvidentIn(later) || anyStep(own, runs(later.program), never))
	}
}

// IsNamedIn reports whether a later script uses the changed variable or function without setting it first.
func (c StateChange) IsNamedIn(script string) bool {
	return anyStep(parseSteps(script), c.isNamedBy, c.isRedoneBy)
}

// MayAffect reports whether a later script may do something else with the change than without it.
func (c StateChange) MayAffect(script string) bool {
	return anyStep(parseSteps(script), c.mayAffect, c.isRedoneBy)
}

// FindStateChanges returns the changes that are still in effect at the end of a bash script.
func FindStateChanges(script string) (changes []StateChange) {
	steps := parseSteps(script)
	for i, s := range steps {
		rest := steps[i+1:]
		for _, c := range changesOf(s, steps[:i]) {
			if slices.ContainsFunc(rest, c.isRedoneBy) {
				continue
			}
			c.Unused = c.Unused && !anyStep(rest, c.isNamedBy, never) && !anyStep(rest, c.mayAffect, never)
			if c.isEvidentIn != nil && stopsAtFailure(steps[0]) {
				c.mayAffect = c.evidentEffects(rest)
			}
			changes = append(changes, c)
		}
	}
	return changes
}

// changesOf returns what a step changes, unless it restores what the earlier steps have changed. Unused is true for
// the changes that are pointless if no later step depends on them.
func changesOf(s step, earlier []step) (changes []StateChange) {
	isRepeated := slices.ContainsFunc(earlier, runs(s.program))
	switch s.program {
	case "cd", "pushd":
		if returnsToStart(s, earlier) {
			return nil
		}
		return []StateChange{{Name: s.program, Unused: true, isNamedBy: never, mayAffect: usesDirectory, isRedoneBy: setsDirectory,
			isEvidentIn: namesLocalFile}}
	case "umask":
		if len(s.args) == 0 || strings.TrimLeft(s.args[0], "0") == "22" || (isRepeated && len(s.reads) > 0) {
			return nil
		}
		return []StateChange{{Name: s.program, Unused: true, isNamedBy: never, mayAffect: mayCreateFile, isRedoneBy: runs("umask")}}
	case "set", "shopt", "trap", "ulimit":
		// Scripts usually start with their own options, so these say nothing about later scripts if the script goes on.
		return []StateChange{{Name: s.program, Unused: !isRepeated, isNamedBy: never, mayAffect: never, isRedoneBy: doesWork}}
	case "source", ".":
		return []StateChange{sourcedFile(s)}
	case definesFunction:
		name := s.args[0]
		return []StateChange{{Name: "the function " + name, isNamedBy: runs(name), mayAffect: never, isRedoneBy: defines(name)}}
	case assignsVariable, "export", "unset":
		for _, name := range s.args {
			if variableName.MatchString(name) && (s.program != "unset" || !slices.ContainsFunc(earlier, defines(name))) {
				changes = append(changes, changedVariable(s.program, name))
			}
		}
		if s.program == "export" && len(s.args) == 0 { // as in export $(cat FILE)
			changes = append(changes, changedVariable(s.program, "..."))
		}
	}
	return changes
}

func changedVariable(program, name string) StateChange {
	c := StateChange{Name: program + " " + name, Unused: true, mayAffect: readsEnvironment, isRedoneBy: defines(name),
		isNamedBy: func(s step) bool { return slices.Contains(s.reads, name) }}
	if variableName.MatchString(name) && !inheritedVariable.MatchString(name) {
		c.isEvidentIn = never
	}
	if program != assignsVariable {
		return c
	}
	c.Name = "the variable " + name
	if !inheritedVariable.MatchString(name) { // programs do not see it
		c.Unused = false
		c.mayAffect = never
	}
	return c
}

func sourcedFile(s step) StateChange {
	c := StateChange{Name: "source", Unused: true, isNamedBy: never, isRedoneBy: runs("source", ".")}
	exportsNothing := len(s.args) > 0 && path.Base(s.args[0]) == "os-release"
	c.mayAffect = func(later step) bool { return later.readsUnknown || (!exportsNothing && readsEnvironment(later)) }
	return c
}

var (
	plainName     = regexp.MustCompile(`^[a-z][a-z0-9.-]{0,30}$`)
	variableName  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	errexitOption = regexp.MustCompile(`^(-[a-z]*e[a-z]*|errexit)$`)
	// localFile matches arguments that look like a path in the current directory.
	localFile = regexp.MustCompile(`^([.][.]?(/|$)|[*]|[\w.-]+(/[\w.-]+)*[.](sh|py|ya?ml|json|toml|conf|txt|tar|tgz|gz|xz|zip|deb|rpm)$)`)
	// inheritedVariable matches the variables that a script may find in its environment. They stay exported when it
	// assigns them.
	inheritedVariable = regexp.MustCompile(`^(PATH|HOME|LANG|LC_ALL|KUBECONFIG|MUSTER_.*|(?i:(https?|no)_proxy))$`)
	bashVariable      = regexp.MustCompile(`^(BASH.*|HOSTNAME|PWD|RANDOM|SECONDS|E?UID)$`)
)

func mayComeFromFile(variable string) bool {
	return variableName.MatchString(variable) && !inheritedVariable.MatchString(variable) && !bashVariable.MatchString(variable)
}

// The groups of commands whose dependence on the shell's state is known. Any other command may depend on all of it.
var (
	// passiveSteps do no work of their own.
	passiveSteps = []string{"", assignsVariable, definesFunction, "export", "unset", "set", "shopt", "trap", "ulimit", "umask",
		"exit", "return", "true", "false", ":"}
	// systemCommands take no paths, and depend on no state.
	systemCommands = strings.Fields("echo printf sleep sync systemctl modprobe sysctl udevadm swapoff reboot hostnamectl timedatectl")
	// packageCommands take a path only if it starts with a dot or a slash.
	packageCommands = strings.Fields("apt apt-get apt-mark update-ca-certificates update-ca-trust")
	// fileCommands use only the paths in their arguments.
	fileCommands = strings.Fields("cat chmod chown cp install ln mkdir mv rm rmdir tee touch test [ cd pushd popd")
	// projectCommands work on the current directory without naming it.
	projectCommands = strings.Fields("make ninja git npm cargo docker-compose")
)

func runs(programs ...string) func(step) bool {
	return func(s step) bool { return slices.Contains(programs, s.program) }
}

func defines(name string) func(step) bool {
	return func(s step) bool {
		return runs(assignsVariable, definesFunction, "export", "unset")(s) && slices.Contains(s.args, name)
	}
}

func doesWork(s step) bool { return !slices.Contains(passiveSteps, s.program) || len(s.subshells) > 0 }

func readsEnvironment(s step) bool {
	return !slices.Contains(slices.Concat(passiveSteps, systemCommands, fileCommands), s.program)
}

func mayCreateFile(s step) bool {
	isFile := func(target string) bool { return !strings.HasPrefix(target, "/dev/") }
	return slices.ContainsFunc(s.files, isFile) || !slices.Contains(slices.Concat(passiveSteps, systemCommands), s.program)
}

// returnsToStart reports whether a cd leads to /, where scripts start.
func returnsToStart(s step, earlier []step) bool {
	if !slices.Equal(s.args, []string{"-"}) && !slices.Contains(s.reads, "OLDPWD") {
		return slices.Equal(s.args, []string{"/"}) && len(s.reads)+len(s.subshells) == 0
	}
	moves := slices.DeleteFunc(slices.Clone(earlier), func(other step) bool { return !setsDirectory(other) })
	beforeLast := len(moves) - 2
	return beforeLast < 0 || returnsToStart(moves[beforeLast], moves[:beforeLast])
}

func setsDirectory(s step) bool { return runs("cd", "pushd", "popd")(s) }

func isRelative(file string) bool { return !path.IsAbs(file) }

// namesLocalFile reports whether a step for which usesDirectory is true also shows that in its text.
func namesLocalFile(s step) bool {
	return s.isRelative || slices.ContainsFunc(s.files, isRelative) || slices.Contains(s.reads, "PWD") ||
		slices.ContainsFunc(s.args, localFile.MatchString) || runs(fileCommands...)(s) ||
		(runs(projectCommands...)(s) && !slices.Contains(s.args, "-C"))
}

func usesDirectory(s step) bool {
	switch {
	case slices.ContainsFunc(s.files, isRelative), slices.Contains(s.reads, "PWD"):
		return true
	case slices.Contains(passiveSteps, s.program):
		return false
	case slices.Contains(systemCommands, s.program), slices.Contains(packageCommands, s.program):
		return slices.ContainsFunc(s.args, func(arg string) bool { return strings.HasPrefix(arg, ".") || strings.HasPrefix(arg, "*") })
	case slices.Contains(fileCommands, s.program):
		operands := slices.DeleteFunc(slices.Clone(s.args), func(arg string) bool { return strings.HasPrefix(arg, "-") || arg == "]" })
		if len(operands) > 0 && runs("chmod", "chown")(s) { // the mode or the owner
			operands = operands[1:]
		}
		return slices.ContainsFunc(operands, isRelative)
	}
	return true
}
