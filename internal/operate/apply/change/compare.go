package change

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/plan"
)

// UserChoices has the arguments of -overwrite and -keep, with which the user resolves conflicts.
type UserChoices struct {
	Overwrite, Keep []string
	// Replace lists the mount points that may get a different disk, if nothing is mounted at them.
	Replace []string
}

func (c UserChoices) overwrites(name string) bool { return slices.Contains(c.Overwrite, name) }
func (c UserChoices) keeps(name string) bool      { return slices.Contains(c.Keep, name) }

// Findings are the messages for the user that a comparison produces in addition to the differences.
type Findings struct{ NotApplied, Refusals, Warnings []code.Message }

// Difference is a record key whose value changes, together with the Effect that handles the change.
type Difference struct {
	Key, Old, New string
	*Effect
}

// MachineDiff is the result of comparing one machine with its desired state.
type MachineDiff struct {
	*DesiredState
	Findings
	Observed ObservedState
	// LiveConf is the machine's current node.conf. OnDisk has the digest, mode and owner of its current files.
	LiveConf NodeConf
	OnDisk   Record
	// LastApplied is the state that was last applied to the machine. Desired is the state that the spec describes.
	LastApplied, Desired Record
	// LacksRecord is true if the machine has no record, so that LastApplied was inferred from its files.
	LacksRecord bool
	// NeedsReplacement is true if the spec describes a different kind of machine, for example with another role or OS.
	// Differences is then empty.
	NeedsReplacement bool
	Differences      []Difference
	// Kept has the titles of the differences that -keep skips. LastApplied gets their desired values, so later runs do
	// not report them again.
	Kept []string
	// KeepsLabelsOrTaints is true if Kept includes a label or a taint.
	KeepsLabelsOrTaints bool
	choices             UserChoices
	// breaking has the breaking changes. Their messages are also in NotApplied, unless NeedsReplacement is true.
	breaking []plan.BreakingChange
	// liveLabelsAndTaints has the Node's current labels and taints. It is nil if the Node was not read.
	liveLabelsAndTaints Record
	// startupPathCache caches the results of startupPaths, keyed by service.
	startupPathCache map[string][]string
}

// Compare finds the differences between a machine and its desired state. architecture is the CPU architecture that the
// machine's Node reports.
func Compare(w *DesiredState, observed ObservedState, architecture string, choices UserChoices) (_ *MachineDiff, err error) {
	w = w.withMatchingScriptForms(observed)
	m := &MachineDiff{DesiredState: w, Observed: observed, OnDisk: ParseRecord(observed["files"]), Desired: maps.Clone(w.entries),
		choices:          choices,
		startupPathCache: map[string][]string{}}
	if m.LiveConf, err = ParseNodeConf(observed[plan.ConfFile]); err != nil {
		return nil, err
	}
	m.Desired.addRegistration(m.PlannedRegistration())
	m.loadSymlinks()
	if err := m.loadLastApplied(); err != nil {
		return nil, err
	}
	if err := m.loadLabelsAndTaints(); err != nil {
		return nil, err
	}
	// Trust the binary on disk rather than the record, because the manual has told users to replace it manually.
	if m.OnDisk[w.rendezvousBinary] != "" {
		m.LastApplied[w.rendezvousBinary] = m.OnDisk[w.rendezvousBinary]
	}
	// The architecture matters only for binaries, not for packages.
	if w.rendezvousBinary != "" || w.Conf.Text("ARCHITECTURE") != "" {
		m.LastApplied["architecture"] = architecture
		m.Desired["architecture"] = w.Plan.Target.Architecture.V
	}
	m.acceptExtendedProfile()
	m.keepOwnersAccess()
	m.recordRemovedUsersSSHKeys()
	var left []Difference
	for _, d := range m.findDifferences() {
		switch {
		case m.involvesUnreadableSSHKeys(d):
		case d.Class == Applied && !(d.canBeKept && choices.keeps(d.Name)):
			m.resolveDifference(d)
		case choices.keeps(d.Name), d.Effect == effectVolumeKeys && choices.keeps(d.Key):
			m.markAsKept(d)
		default:
			left = append(left, d)
		}
	}
	m.reportUnreadableSSHKeys()
	m.resolveManualEdits()
	m.LastApplied.UpdateFirewallFacts(m.Desired)
	m.Firewall().restoreLostTable()
	m.reportUnapplied(left)
	m.addWarnings()
	return m, nil
}

// acceptExtendedProfile treats a profile that extends the recorded profile as unchanged. Its actual changes appear
// under other record keys. The record keeps the machine's first profile, so that the spec can return to that profile.
func (m *MachineDiff) acceptExtendedProfile() {
	for _, name := range m.Plan.Profile.Lineage() {
		if plan.ShortDigest(name) == m.LastApplied["profile"] {
			m.Desired["profile"] = m.LastApplied["profile"]
		}
	}
}

// findDifferences returns the record keys whose desired value differs from the last-applied value. It omits the keys
// that do not matter to a running machine.
func (m *MachineDiff) findDifferences() (all []Difference) {
	for _, key := range pick.Without(sortedKeys(m.LastApplied, m.Desired),
		[]string{"format", "reboot", nodeCopyKey, formerLabelsAndTaintsKey, plan.FirewallFactsKey}) {
		d := Difference{Key: key, Old: m.LastApplied[key], New: m.Desired[key]}
		if d.Old == d.New {
			continue
		}
		d.Effect = m.classify(key)
		if d.Class == Refused && !m.isImmutableChange(key) {
			d.Effect = effectMusterFiles
		}
		// A removed key without a known effect is a variable of an earlier release.
		if d.Class == FirstBootOnly || (d.Effect == effectUnknown && d.New == "") {
			continue
		}
		// No root size is recorded if the disk has no data partition, or if an earlier release has installed the
		// machine.
		if d.Effect == effectRootSize && d.Old == "" {
			continue
		}
		if f, planned := m.Files[key]; planned && d.Effect != EffectMounts && !f.At.Known() && (d.Name == "disks" || d.Name == "network") {
			continue // the file comes from a newer profile and not from the spec, so skipping it loses no change of the spec
		}
		if m.isNetworkOnlyRerendered(key) {
			continue
		}
		if obstacle := m.findObstacle(d); obstacle != nil {
			d.Effect = obstacle
		}
		all = append(all, d)
	}
	return all
}

// renderedNetworkKeys are the patterns of the record keys that gen derives from the spec's network.
var renderedNetworkKeys = []string{node.ResolvedFile, "var:NETWORK_SETTINGS", "/etc/systemd/network/05-muster-*.network",
	"/etc/systemd/network/10-cloud-init-*.network.d/muster.conf", "*/10-muster-network.conf"}

// isNetworkOnlyRerendered reports whether a record key differs only because a newer gen renders the same network
// settings differently. The machine has joined with its current files, and keeps them.
func (m *MachineDiff) isNetworkOnlyRerendered(key string) bool {
	isRendered := slices.ContainsFunc(renderedNetworkKeys, func(pattern string) bool { return matchesGlob(pattern, key) })
	return isRendered && !m.isUserFile(key) && m.LastApplied["network"] == m.Desired["network"]
}

// findObstacle returns the effect that explains why this machine cannot take a difference of a kind that gen apply
// normally applies. It returns nil if there is no such reason.
func (m *MachineDiff) findObstacle(d Difference) *Effect {
	removed := func(key string) bool { return m.LastApplied[key] != "" && m.Desired[key] == "" }
	switch {
	case d.featureFile != "" && (m.OnDisk[d.featureFile] == "" || m.Desired[d.featureFile] == ""),
		d.Effect == effectFirewalld && (m.LastApplied["var:FIREWALL_PORTS"] == "" || m.Desired["var:FIREWALL_PORTS"] == ""):
		return d.needingNewMachine("only a first boot can enable or disable it")
	case restartsRuntime(d) && m.changesRuntimeStorage(d.Key):
		return d.notApplied("it has another root, state or storage driver than the machine: copy the machine's values into " +
			m.Plan.Runtime.Field + ", or " + replaceAdvice)
	case d.Effect == effectCRIO && matchesGlob("/etc/crio/*", d.Key) && m.OnDisk[d.Key] != "" && m.Observed[d.Key] == "":
		return d.notApplied("the machine's file may set where CRI-O stores containers: " + effectRuntimeReplacement.Does)
	case m.OnDisk[d.Key] == observedDirValue:
		return d.notApplied("a directory is in the place of the link: move it manually, or " + replaceAdvice)
	case d.New != "" && m.removedParentSymlink(d.Key) != "":
		return d.notApplied("this run removes the link " + m.removedParentSymlink(d.Key) + " first: run the same command again")
	case d.Effect == EffectKernelArguments && m.hasRiskyKernelArgumentChange():
		return d.needingNewMachine("with these the machine may boot without its NICs or its disk")
	case d.Key == "var:PACKAGES_EXTRA" && m.addsRuntimePackage(d):
		return d.notApplied("one of them replaces the runtime: " + effectRuntimeReplacement.Does)
	case d.Effect == EffectContainerdPackage && d.Old == "":
		return d.notApplied("the machine's containerd has come with its image: " + effectRuntimeReplacement.Does)
	case d.Effect == EffectTime && (removed("var:TIMEZONE") || removed("var:TIME_CONFIG")):
		return d.notApplied("the OS's original settings cannot be restored: set the ones that you want, or " + replaceAdvice)
	case d.Effect == EffectTime && m.LastApplied["var:TIME_SERVICE"] != m.Desired["var:TIME_SERVICE"]:
		return d.needingNewMachine("another time service is set up only at a first boot")
	case m.Plan.Target.Packages.Preinstalled.V &&
		(d.Key == "var:PACKAGES_EXTRA" ||
			slices.Contains([]*Effect{EffectPackageSources, EffectMirror, EffectCRIOPackage, EffectContainerdPackage}, d.Effect)):
		return d.needingNewMachine("with packages.preinstalled they come with the image")
	}
	return nil
}

func (m *MachineDiff) markAsKept(d Difference) {
	m.LastApplied[d.Key] = d.New
	m.Kept = append(m.Kept, m.Title(d))
	m.KeepsLabelsOrTaints = m.KeepsLabelsOrTaints || isLabelOrTaintKey(d.Key)
}

// resolveDifference plans to apply a difference, or skips it because of -keep. If applying it would destroy a manual
// edit or a foreign file, it adds a refusal unless the user passed -overwrite.
func (m *MachineDiff) resolveDifference(d Difference) {
	if strings.HasPrefix(d.Key, "stranger:") {
		m.resolveUnknownSSHKey(d)
		return
	}
	place, why := m.findConflict(d)
	switch {
	case path.IsAbs(d.Key) && m.choices.keeps(d.Key), why != "" && m.choices.keeps(place):
		m.markAsKept(d)
	case why == "" || m.choices.overwrites(place):
		m.Differences = append(m.Differences, d)
	default:
		m.Refusals = append(m.Refusals, code.DriftConflict.Messagef("%s %s: add -overwrite %s or -keep %[3]s%s", m.Title(d), why,
			shell.QuoteIfNeeded(place),
			m.diffExcerpt(d.Key)))
	}
}

// resolveUnknownSSHKey handles an SSH key of unknown origin, which is removed only with -overwrite. Such a key was
// found on a machine without a record, or belongs to a user who was removed from the spec.
func (m *MachineDiff) resolveUnknownSSHKey(d Difference) {
	found := m.SSHKeysFor(d.Key)
	switch {
	case !slices.ContainsFunc(found, SSHKey.allowsLogin) || m.Desired[found[0].RecordKey] != "":
		delete(m.LastApplied, d.Key)
	case m.choices.keeps(found[0].File):
		m.markAsKept(d)
	case m.choices.overwrites(found[0].File):
		m.Differences = append(m.Differences, d)
	default:
		m.NotApplied = append(m.NotApplied,
			code.DriftUnknown.Messagef("the spec does not have the %s, and there is no record of who added it: "+
				"-overwrite %s removes such keys, and -keep %[2]s keeps them", found[0], shell.QuoteIfNeeded(found[0].File)))
	}
}

// fileByKeyKind maps the prefix of a record key that is not a path to the file that stores its value.
var fileByKeyKind = map[string]string{"var": plan.ConfFile, "flag": kubeletFlagsFile, "password": "/etc/shadow"}

// findConflict explains why a difference needs the user's decision. It also returns the path to pass to -overwrite or
// -keep. why is empty if there is no conflict.
func (m *MachineDiff) findConflict(d Difference) (place, why string) {
	const edited = "was edited on the machine, and the spec changes it too"
	if file := m.fileWithOwnersKeyOptions(d); file != "" {
		return file, "has options on the machine, which the spec's line would replace"
	}
	if !path.IsAbs(d.Key) {
		kind, _, _ := strings.Cut(d.Key, ":")
		place = fileByKeyKind[kind]
		switch has := m.liveValue(d.Key); {
		case d.Key == mountsRecordKey: // not a conflict, because -keep disks leaves the old value in node.conf
		case place == "" || has == d.New || (kind == "password" && d.New == ""):
		case has != d.Old, kind == "password" && m.LacksRecord && has != "":
			return place, edited
		}
		return "", ""
	}
	if config := m.editedTimeConfig(d); config != "" {
		return config, "is copied to " + config + ", which " + edited
	}
	switch has := ParseFileMetadata(m.OnDisk[d.Key]).Digest; {
	case has == ParseFileMetadata(d.New).Digest, m.LacksRecord &&
		(d.ManagedByMuster || m.onlyGainsLines(d)), d.Effect == effectMusterFiles && d.Old == "":
	case d.New == "" && m.whyRemovalNeedsApproval(d.Key) != "":
		why = m.whyRemovalNeedsApproval(d.Key)
	case has != "" && (m.LacksRecord || d.Old == "") && m.isFromSnippet(d.Key):
		why = "has come from a snippet, and the spec now has other contents for it"
	case m.LacksRecord && has != "":
		why = "differs from the spec, and the machine has no record of whether it was edited"
	case d.Old == "" && has != "":
		why = "exists, and Muster has not written it"
	case has != ParseFileMetadata(d.Old).Digest:
		why = edited
	}
	return d.Key, why
}

// editedTimeConfig returns the configuration file of the OS image's time service, if Muster has copied the changed
// file to it, and the copy has since been edited. Otherwise it returns "".
func (m *MachineDiff) editedTimeConfig(d Difference) string {
	config, was := m.TimeServiceConfigs()[d.Key], ParseFileMetadata(d.Old).Digest
	if was == "" || !strings.HasPrefix(m.Observed[TimeServersFile], was) || ParseFileMetadata(m.OnDisk[config]).Digest == was {
		return ""
	}
	return config
}

// onlyGainsLines reports whether a file with one setting per line keeps all its current lines, as when a newer gen
// adds a default.
func (m *MachineDiff) onlyGainsLines(d Difference) bool {
	has, read := m.Observed[d.Key]
	isList := d.Effect == EffectSysctl || d.Name == "modules" || d.Key == m.Plan.Profile.Paths.KubeletEnvironment.V
	return read && isList && len(pick.Without(strings.Split(has, "\n"), strings.Split(string(m.Files[d.Key].Contents), "\n"))) == 0
}

// liveValue returns the machine's current value for the record key of a node.conf variable, a kubelet flag or a
// password.
func (m *MachineDiff) liveValue(key string) string {
	switch kind, name, _ := strings.Cut(key, ":"); kind {
	case "var":
		return m.LiveConf.assigned[name]
	case "flag":
		words := strings.Fields(strings.ReplaceAll(m.Observed[kubeletFlagsFile], `"`, " "))
		return strings.Join(slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, "--"+name+"=") }), " ")
	}
	return fmt.Sprintf("%.8s", m.Observed[key])
}

// diffExcerpt returns some of the lines in which a file differs from the spec. It returns "" unless both versions have
// the mode 644, because other files may contain secrets.
func (m *MachineDiff) diffExcerpt(file string) (text string) {
	has, read := m.Observed[file]
	if !read || ParseFileMetadata(m.OnDisk[file]).Mode != "644" || m.Files[file].Mode != 0o644 {
		return ""
	}
	was := strings.Split(redact.Text(has), "\n")
	is := strings.Split(redact.Text(string(m.Files[file].Contents)), "\n")
	add := func(side string, lines []string) {
		for i, line := range lines {
			if i == 5 {
				text += fmt.Sprintf("\n  %s and %d more lines", side, len(lines)-i)
				return
			}
			text += fmt.Sprintf("\n  %s %.120s", side, line)
		}
	}
	add("machine:", pick.Without(was, is))
	add("spec:   ", pick.Without(is, was))
	return text
}

// reportUnapplied adds one message for each group of differences that is not applied. If a difference needs a new
// machine, it also discards all other differences.
func (m *MachineDiff) reportUnapplied(left []Difference) {
	m.NeedsReplacement = slices.ContainsFunc(left, func(d Difference) bool { return d.Class == NeedsNewMachine })
	if m.NeedsReplacement {
		m.Differences = nil
		m.Kept = nil
		m.Findings = Findings{}
	}
	for _, group := range groupByEffectName(left) {
		e := group[0].Effect
		if i := slices.IndexFunc(group, func(d Difference) bool { return d.Key == mountsRecordKey }); i >= 0 {
			e = group[i].Effect // this effect explains what happens to the data
		}
		text := m.summarizeGroup(group) + "; " + e.Does
		if e != effectVolumeKeys { // a disk key needs no -keep, because a key that was rotated on the machine is not a difference
			text += fmt.Sprintf(" (if you have changed it manually, add -keep %s)", shell.QuoteIfNeeded(e.Name))
		}
		if e.breaking {
			m.breaking = append(m.breaking, m.newBreakingChange(e, text))
		}
		switch {
		case e.Class == Refused:
			for _, refusal := range m.describeImmutableChanges(e.Name) {
				m.Refusals = append(m.Refusals, code.SettingImmutable.Message(refusal))
			}
		case e.Class == NeedsNewMachine:
			m.NotApplied = append(m.NotApplied, code.MachineMismatch.Message("the whole spec, because it is for another "+text))
		case !m.NeedsReplacement:
			m.NotApplied = append(m.NotApplied, code.ChangeUnsupported.Message(text))
		}
	}
}

// DifferencesIn returns the differences that are applied in a stage.
func (m *MachineDiff) DifferencesIn(stage Stage) []Difference {
	return slices.DeleteFunc(slices.Clone(m.Differences), func(d Difference) bool { return d.Stage != stage })
}

// HasEffect reports whether any of the machine's differences has the given effect.
func (m *MachineDiff) HasEffect(e *Effect) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}

// ChangesKey reports whether the machine has a difference for a record key.
func (m *MachineDiff) ChangesKey(key string) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Key == key })
}

// AddedItems returns the items that this run adds to an array in node.conf.
func (m *MachineDiff) AddedItems(name string) []string {
	if !m.ChangesKey("var:" + name) {
		return nil
	}
	return pick.Without(m.Conf.List(name), ParseBashValues(m.LastApplied["var:"+name]))
}

// RemovedItems returns the items that this run removes from an array in node.conf.
func (m *MachineDiff) RemovedItems(name string) []string {
	if !m.ChangesKey("var:" + name) {
		return nil
	}
	return pick.Without(ParseBashValues(m.LastApplied["var:"+name]), m.Conf.List(name))
}

func sortedKeys[M ~map[string]V, V any](all ...M) (keys []string) {
	for _, one := range all {
		keys = slices.AppendSeq(keys, maps.Keys(one))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
