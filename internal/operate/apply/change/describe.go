package change

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/plan"
)

// Title returns a display name for a difference. The name contains no value that could be a secret.
func (m *MachineDiff) Title(d Difference) string {
	switch kind, name, _ := strings.Cut(d.Key, ":"); kind {
	case "key", "stranger":
		if d.New != "" {
			return m.PlannedSSHKey(d.Key).String()
		}
		if found := m.SSHKeysFor(d.Key); len(found) > 0 {
			return found[0].String()
		}
		return "an SSH key that is gone already"
	case "var":
		return name + " in node.conf"
	case "flag":
		return "--" + name
	case "password":
		return "the password of " + name
	case "group":
		return strings.Replace(name, ":", " in the group ", 1)
	case "user", "label", "taint":
		return kind + " " + name
	case "unit":
		return strings.TrimSpace(name + " " + d.New)
	}
	return d.Key
}

func groupByEffectName(all []Difference) (groups [][]Difference) {
	for _, d := range all {
		i := slices.IndexFunc(groups, func(g []Difference) bool { return g[0].Name == d.Name })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], d)
	}
	return groups
}

// summarizeGroup describes, in one line, a group of differences that have the same effect name.
func (m *MachineDiff) summarizeGroup(group []Difference) string {
	var titles []string
	for _, d := range group {
		switch title := m.Title(d); {
		case d.Effect == effectRootSize:
			titles = append(titles, "was "+d.Old)
		case title == d.Name, d.Key == "var:BOOT_LOADER", d.Key == "flag:node-labels", d.Key == "var:TRUST_FILES":
		case d.Key == plan.SnippetsFile:
		case d.Effect == effectFirewallTable:
			titles = append(titles, m.Firewall().titles(d)...)
		case m.classifyMountChange(d.Key) != nil:
			titles = append(titles, "system.mounts")
		case d.Effect == effectSnippets:
			titles = append(titles, title+" has moved into one")
		case d.Effect == effectMusterFiles && !path.IsAbs(d.Key):
			titles = append(titles, "node.conf")
		case d.Effect == effectMusterFiles:
			titles = append(titles, path.Base(d.Key))
		case strings.HasPrefix(d.Key, "var:KEY_"):
			titles = append(titles, "their keys")
		case d.Key == otherSourcesKey:
			titles = append(titles, m.describeOtherSources(d)...)
		case d.Key == "var:IMAGE_SHA256":
			titles = append(titles, "the archives of images.preload")
		case d.Key == "var:IPVS" && m.GainsIPVS():
			titles = append(titles, "add those of ipvs")
		case d.Key == "var:IPVS":
			titles = append(titles, "remove those of ipvs")
		case d.Key == "var:MODULES":
			titles = append(titles, describeItemChanges(Difference{Old: FormatBashArray(m.effectiveModules(d.Old)),
				New: FormatBashArray(m.effectiveModules(d.New))})...)
		case d.Key == "var:PACKAGES_EXTRA":
			titles = append(titles, pick.Without(ParseBashValues(d.New), ParseBashValues(d.Old))...)
		case d.Effect == effectFirewalld, d.Effect == EffectCRIOPackage, d.Effect == EffectContainerdPackage,
			d.Key == "var:KERNEL_ARGUMENTS", d.Key == "var:OFFLOAD", d.Key == "var:PACKAGES_PINNED":
			titles = append(titles, describeItemChanges(d)...)
		case d.New == "" && strings.HasPrefix(d.Key, "user:"):
			titles = append(titles, "stop managing "+title+" (the account stays)")
		case d.Effect == EffectKubeletConfig && path.IsAbs(d.Key) && (d.Old == "" || d.New == ""):
			titles = append(titles, m.describeWholeKubeletPatch(d)...)
		case d.New == "" && m.HasSavedOriginal(d.Key):
			titles = append(titles, "restore the original "+title)
		case d.New == "":
			titles = append(titles, "remove "+title)
		case d.Old == "":
			titles = append(titles, "add "+title)
		case d.Effect == EffectPackageSources && len(group) > 1:
			titles = append(titles, "change "+title)
		default:
			titles = append(titles, m.titlesWithValues(d, title)...)
		}
	}
	return strings.TrimSuffix(group[0].Name+": "+strings.Join(slices.Compact(titles), ", "), ": ")
}

// describeItemChanges lists the items that a difference adds to or removes from an array in node.conf.
func describeItemChanges(d Difference) (titles []string) {
	for _, item := range pick.Without(ParseBashValues(d.New), ParseBashValues(d.Old)) {
		titles = append(titles, "add "+item)
	}
	for _, item := range pick.Without(ParseBashValues(d.Old), ParseBashValues(d.New)) {
		titles = append(titles, "remove "+item)
	}
	return titles
}

// PlanLines describes the machine's changes as lines for the plan.
func (m *MachineDiff) PlanLines() (lines []string) {
	for _, group := range groupByEffectName(m.Differences) {
		if group[0].Effect == EffectMounts { // package apply prints each mount itself, together with its disk
			continue
		}
		line := m.summarizeGroup(group)
		if does := group[0].Does; strings.HasSuffix(does, "restarts") || restartsRuntime(group[0]) {
			line += "; " + does
		}
		if group[0].Effect == EffectFiles {
			for _, r := range m.UnitsToRestartOrReload() {
				line += "; " + r.Unit + " " + r.Action + "s"
			}
		}
		lines = append(lines, line)
	}
	if len(m.Kept) > 0 {
		lines = append(lines, "keep as it is: "+strings.Join(m.Kept, ", "))
	}
	if m.LacksRecord && !m.NeedsReplacement {
		lines = append(lines, "write its first record; its network, swap and profile are assumed to match the spec")
	}
	return lines
}

// addWarnings warns about side effects and leftovers that users may not expect, such as a removed package that stays
// installed.
func (m *MachineDiff) addWarnings() {
	warn := func(cause code.Code, format string, args ...any) {
		m.Warnings = append(m.Warnings, cause.Messagef(format, args...))
	}
	for _, d := range m.Differences {
		switch kind, name, _ := strings.Cut(d.Key, ":"); {
		case d.Key == "var:PACKAGES_EXTRA":
			for _, gone := range pick.Without(ParseBashValues(d.Old), ParseBashValues(d.New)) {
				if !m.hasExtraPackage(gone) {
					warn(code.Leftover, "the package %s was removed from the spec, and stays installed", gone)
				}
			}
		case d.Key == m.Plan.Runtime.Config && m.hasDamagedRuntimeConfig():
			warn(code.FileDamaged,
				"%s cannot be parsed: check yourself that the spec has the root, state and storage driver with which the runtime runs",
				d.Key)
		case d.Key == otherSourcesKey && d.New == "":
			m.refuseEditedSources()
		case d.Key == revokedFile:
			dropped, err := m.droppedRevocations()
			if err != nil {
				warn(code.FileDamaged, "%s is damaged (%v): check yourself that the spec's list revoked has all revoked nodes and pools",
					revokedFile, err)
			}
			for _, gone := range dropped {
				warn(code.RevocationDropped,
					"%s has left the list revoked, so a restore could admit it: unless you reopened it, the spec is outdated", gone)
			}
		case d.Key == plan.PodResolvConfFile:
			warn(code.AddonRestartRequired, "running pods keep their old nameservers: after this run, restart CoreDNS with "+
				"kubectl -n kube-system rollout restart deployment coredns")
		case d.Effect == EffectFiles && isGRUBSourceFile(d.Key):
			warn(code.GRUBNotRegenerated, "%s takes effect only after you regenerate GRUB's configuration and reboot", d.Key)
		case d.Key == "var:KERNEL_ARGUMENTS" && (m.Plan.Profile.BootLoader.V == "grubby" || m.Plan.Target.Architecture.V == "arm64"):
			for _, gone := range m.RemovedItems("KERNEL_ARGUMENTS") {
				warn(code.KernelArgumentRemoved, "the kernel may lose %s even if the image had it too", gone)
			}
		case d.Key == "var:KUBECONFIG_USERS":
			for _, gone := range pick.Without(ParseBashValues(d.Old), ParseBashValues(d.New)) {
				warn(code.Leftover, "%s keeps ~/.kube/config, a copy of admin.conf that is valid until it expires", gone)
			}
		case kind == "taint" && d.New != "" && strings.HasSuffix(name, ":NoExecute"):
			warn(code.PodsEvicted, "the taint %s evicts the pods that do not tolerate it, regardless of their disruption budgets", name)
		case d.New == "" && (kind == "user" || (kind == "password" && m.Desired["user:"+name] != "")):
			if m.HasOwnPassword(name, m.LastApplied["password:"+name]) {
				warn(code.Leftover, "%s keeps a password that the spec has not set: passwd --lock %[1]s disables it", name)
			}
		case d.New == "" && kind == "key":
			if user, _, _ := strings.Cut(name, ":"); slices.Contains(m.LiveConf.List("KUBECONFIG_USERS"), user) {
				warn(code.CredentialsNotRevoked, "whoever had the removed key of %s may have copied ~/.kube/config, which stays "+
					"cluster-admin for up to a year: see docs/operate/security.md, \"When a colleague leaves\"", user)
			}
			for _, k := range m.SSHKeys() {
				if m.LastApplied[k.RecordKey] == "" && m.Desired[k.RecordKey] == "" &&
					strings.HasSuffix(name, ":"+plan.ShortDigest(plan.ExtractPublicKey(k.Line))) {
					warn(code.Leftover, "the %s still logs in: Muster has not added it to %s", k, k.File)
				}
			}
		}
	}
	if err := m.CheckKernelArguments(m.Observed); err != nil && len(m.ChangesAwaitingReboot()) == 0 {
		warn(code.KernelArgumentMissing, "%v", err)
	}
}

// hasExtraPackage reports whether packages.extra lists a package, ignoring versions.
func (m *MachineDiff) hasExtraPackage(written string) bool {
	name, _ := m.Plan.Profile.Packages.ParseName(written)
	return slices.ContainsFunc(m.Conf.List("PACKAGES_EXTRA"), func(other string) bool {
		otherName, _ := m.Plan.Profile.Packages.ParseName(other)
		return otherName == name
	})
}

// ChangesAwaitingReboot describes the changes that take effect only after a reboot. It includes the changes of earlier
// runs since the last boot.
func (m *MachineDiff) ChangesAwaitingReboot() (what []string) {
	if boot, earlier, _ := strings.Cut(m.LastApplied["reboot"], "\n"); earlier != "" && boot == m.Observed.TrimmedValue("boot") {
		what = strings.Split(earlier, "\n")
	}
	for _, d := range m.Differences {
		switch {
		case d.Effect == EffectSysctl:
			for _, key := range pick.Without(parseSysctlKeys(m.Observed[plan.SysctlFile]),
				parseSysctlKeys(string(m.Files[d.Key].Contents))) {
				what = append(what, "the removal of "+key)
			}
		case d.Key == "var:MODULES":
			for _, module := range pick.Without(m.effectiveModules(d.Old), m.effectiveModules(d.New)) {
				what = append(what, "the removal of the module "+module)
			}
		case d.Key == "var:OFFLOAD":
			for _, feature := range pick.Without(parseOffloadFeatures(d.Old), parseOffloadFeatures(d.New)) {
				what = append(what, "the removal of "+feature)
			}
		case d.Effect == EffectKernelArguments:
			what = append(what, "the change of kernelArguments")
		case d.Effect == EffectContainerdPackage:
			what = append(what, "the change of containerd's packages")
		case d.Effect == EffectFiles && m.isReadAtBoot(d.Key):
			what = append(what, "the change of "+d.Key)
		case d.Effect == EffectUnits && path.IsAbs(d.Key):
			unit, _, _ := strings.Cut(strings.TrimPrefix(d.Key, unitDir), ".d/")
			if comesOrGoes := (m.LastApplied[unitDir+unit] == "") != (m.Desired[unitDir+unit] == ""); !comesOrGoes {
				what = append(what, "the change of "+unit)
			}
		}
	}
	if m.NewHugePages() != "" && !m.RestartsKubeletForHugePages() {
		what = append(what, "the kubelet's count of huge pages")
	}
	slices.Sort(what)
	return slices.Compact(what)
}

// parseOffloadFeatures returns "FEATURE of NIC" for each feature in the variable OFFLOAD. An item of OFFLOAD is a NIC
// name, followed by pairs of a feature and its state.
func parseOffloadFeatures(assigned string) (features []string) {
	for _, call := range ParseBashValues(assigned) {
		words := strings.Fields(call)
		for i := 1; i < len(words); i += 2 {
			features = append(features, words[i]+" of "+words[0])
		}
	}
	return features
}

// CheckKernelArguments returns an error unless the running kernel has all last-applied kernel arguments. A machine
// that is a container always passes, because it runs the host's kernel and reports no command line.
func (m *MachineDiff) CheckKernelArguments(observed ObservedState) error {
	line, answered := observed["cmdline"]
	if missing := pick.Without(ParseBashValues(m.LastApplied["var:KERNEL_ARGUMENTS"]), strings.Fields(line)); answered && len(missing) > 0 {
		return fmt.Errorf("the kernel runs without %s: what %s writes has to reach the boot loader", strings.Join(missing, " "),
			m.Plan.Profile.BootLoader.V)
	}
	return nil
}

func parseSysctlKeys(text string) (keys []string) {
	for line := range strings.Lines(text) {
		if key, _, found := strings.Cut(line, "="); found && line[0] != '#' {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}
