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

// UserChoices are what people have named with -overwrite and -keep.
type UserChoices struct {
	Overwrite, Keep []string
	// Replace has the mount points that may get another disk, if they are missing.
	Replace []string
}

func (c UserChoices) overwrites(name string) bool { return slices.Contains(c.Overwrite, name) }
func (c UserChoices) keeps(name string) bool      { return slices.Contains(c.Keep, name) }

// Findings are what a comparison has to tell people, besides the changes.
type Findings struct{ NotApplied, Refusals, Warnings []code.Message }

// Difference is a part that gets another value.
type Difference struct {
	Key, Old, New string
	*Effect
}

// MachineDiff is the comparison of one machine.
type MachineDiff struct {
	*DesiredState
	Findings
	Observed ObservedState
	// LiveConf is the machine's node.conf, and OnDisk has its files.
	LiveConf NodeConf
	OnDisk   Record
	// LastApplied is what the machine was given last, and Desired what the spec plans.
	LastApplied, Desired Record
	// LacksRecord is true if the machine has no record.
	LacksRecord bool
	// NeedsReplacement is true if the plan is for another kind of machine. There are no Differences then.
	NeedsReplacement bool
	Differences      []Difference
	// Kept are the parts that stay as they are because of -keep. LastApplied has the plan's values for them.
	Kept []string
	// KeepsLabelsOrTaints is true if some of them are labels or taints.
	KeepsLabelsOrTaints bool
	choices             UserChoices
	// breaking has the texts of the differences that are breaking changes. NotApplied has them too, unless the machine is unfit.
	breaking []string
	// liveLabelsAndTaints are the labels and taints that the Node has, or nil if it was not read.
	liveLabelsAndTaints Record
	// startupPathCache has the results of startupPaths.
	startupPathCache map[string][]string
}

// Compare finds the differences between a machine and its plan. architecture is the one of its Node.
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
	if m.OnDisk[w.rendezvousBinary] != "" { // the manual has told people to replace it by hand
		m.LastApplied[w.rendezvousBinary] = m.OnDisk[w.rendezvousBinary]
	}
	if w.rendezvousBinary != "" || w.Conf.Text("ARCHITECTURE") != "" { // packages fit any machine
		m.LastApplied["architecture"] = architecture
		m.Desired["architecture"] = w.Plan.Target.Architecture.V
	}
	m.acceptExtendedProfile()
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
	m.reportUnapplied(left)
	m.addWarnings()
	return m, nil
}

// acceptExtendedProfile takes a profile that extends the recorded one for the same: what it changes shows in the other
// parts. The record keeps the machine's first profile, so that the spec can return to it.
func (m *MachineDiff) acceptExtendedProfile() {
	for _, name := range m.Plan.Profile.Lineage() {
		if plan.ShortDigest(name) == m.LastApplied["profile"] {
			m.Desired["profile"] = m.LastApplied["profile"]
		}
	}
}

// findDifferences returns the parts whose plan has changed, and that matter to a machine that runs.
func (m *MachineDiff) findDifferences() (all []Difference) {
	for _, key := range pick.Without(sortedKeys(m.LastApplied, m.Desired),
		[]string{"format", "reboot", nodeCopyKey, formerLabelsAndTaintsKey}) {
		d := Difference{Key: key, Old: m.LastApplied[key], New: m.Desired[key]}
		if d.Old == d.New {
			continue
		}
		d.Effect = m.classify(key)
		if d.Class == Refused && !m.isImmutableChange(key) {
			d.Effect = effectMusterFiles
		}
		if d.Class == FirstBootOnly || (d.Effect == effectUnknown && d.New == "") { // the second is a variable of an earlier release
			continue
		}
		if d.Effect == effectRootSize && d.Old == "" { // the disk has no data partition, or an earlier release has installed it
			continue
		}
		if f, planned := m.Files[key]; planned && d.Effect != EffectMounts && !f.At.Known() && (d.Name == "disks" || d.Name == "network") {
			continue // a newer profile has it, and no change of the spec is lost
		}
		if m.isNetworkFileOnlyRerendered(key) {
			continue
		}
		if why := m.whyNotApplicable(d); why != "" {
			d.Effect = &Effect{Name: d.Name, Class: NotApplied, Does: why}
		}
		all = append(all, d)
	}
	return all
}

// isNetworkFileOnlyRerendered reports whether a file differs only because a newer gen renders the same network settings differently.
// The machine has joined with its present files, and keeps them.
func (m *MachineDiff) isNetworkFileOnlyRerendered(file string) bool {
	isRendered := file == node.ResolvedFile || matchesGlob("/etc/systemd/network/05-muster-*.network", file)
	return isRendered && !m.isUserFile(file) && m.LastApplied["network"] == m.Desired["network"]
}

// whyNotApplicable says why this machine cannot get a difference of a kind that others can get.
func (m *MachineDiff) whyNotApplicable(d Difference) string {
	removed := func(key string) bool { return m.LastApplied[key] != "" && m.Desired[key] == "" }
	switch {
	case d.featureFile != "" && (m.OnDisk[d.featureFile] == "" || m.Desired[d.featureFile] == ""),
		d.Effect == effectFirewalld && (m.LastApplied["var:FIREWALL_PORTS"] == "" || m.Desired["var:FIREWALL_PORTS"] == ""):
		return "only a first boot can enable or disable it: " + replaceAdvice
	case m.mayCloseSSHPortOfSnippet(d):
		return "it closes a TCP port on which sshd may listen because of the previous snippet: check that, and then add -keep snippets"
	case restartsRuntime(d) && m.changesRuntimeStorage(d.Key):
		return "it has another root, state or storage driver than the machine: copy the machine's values into " + m.Plan.Runtime.Field +
			", or " + replaceAdvice
	case d.Effect == effectCRIO && matchesGlob("/etc/crio/*", d.Key) && m.OnDisk[d.Key] != "" && m.Observed[d.Key] == "":
		return "the machine's file may set where CRI-O stores containers: " + effectRuntimeReplacement.Does
	case m.OnDisk[d.Key] == observedDirValue:
		return "a directory is in the place of the link: move it manually, or " + replaceAdvice
	case d.New != "" && m.removedParentSymlink(d.Key) != "":
		return "this run removes the link " + m.removedParentSymlink(d.Key) + " first: run the same command again"
	case d.Effect == EffectKernelArguments && m.hasRiskyKernelArgumentChange():
		return "with these the machine may boot without its NICs or its disk: " + replaceAdvice
	case d.Key == "var:PACKAGES_EXTRA" && m.addsRuntimePackage(d):
		return "one of them replaces the runtime: " + effectRuntimeReplacement.Does
	case d.Effect == EffectContainerdPackage && d.Old == "":
		return "the machine's containerd has come with its image: " + effectRuntimeReplacement.Does
	case d.Effect == EffectTime && (removed("var:TIMEZONE") || removed("var:TIME_CONFIG")):
		return "the OS's original settings cannot be restored: set the ones that you want, or " + replaceAdvice
	case d.Effect == EffectTime && m.LastApplied["var:TIME_SERVICE"] != m.Desired["var:TIME_SERVICE"]:
		return "another time service is set up only at a first boot: " + replaceAdvice
	case m.Plan.Target.Packages.Preinstalled.V &&
		(d.Key == "var:PACKAGES_EXTRA" ||
			slices.Contains([]*Effect{EffectPackageSources, EffectCRIOPackage, EffectContainerdPackage}, d.Effect)):
		return "with packages.preinstalled they come with the image: " + replaceAdvice
	}
	return ""
}

func (m *MachineDiff) markAsKept(d Difference) {
	m.LastApplied[d.Key] = d.New
	m.Kept = append(m.Kept, m.Title(d))
	m.KeepsLabelsOrTaints = m.KeepsLabelsOrTaints || isLabelOrTaintKey(d.Key)
}

// resolveDifference applies a difference, unless that would destroy something which nobody has named.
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

// resolveUnknownSSHKey is for a key of unknown origin: on a machine that had no record, or of a removed user.
func (m *MachineDiff) resolveUnknownSSHKey(d Difference) {
	found := m.SSHKeysFor(d.Key)
	switch {
	case len(found) == 0 || m.Desired[found[0].RecordKey] != "":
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

// fileByKeyKind has the files that hold parts which are no files.
var fileByKeyKind = map[string]string{"var": plan.ConfFile, "flag": kubeletFlagsFile, "password": "/etc/shadow"}

// findConflict says why a difference needs a decision, and by which path people make it.
func (m *MachineDiff) findConflict(d Difference) (place, why string) {
	const edited = "was edited on the machine, and the spec changes it too"
	if !path.IsAbs(d.Key) {
		kind, _, _ := strings.Cut(d.Key, ":")
		place = fileByKeyKind[kind]
		switch has := m.liveValue(d.Key); {
		case d.Key == mountsRecordKey: // -keep disks leaves the old value in node.conf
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

// editedTimeConfig returns the file of the image's own time service, if it was a copy of a part and is none any more.
func (m *MachineDiff) editedTimeConfig(d Difference) string {
	config, was := m.TimeServiceConfigs()[d.Key], ParseFileMetadata(d.Old).Digest
	if was == "" || !strings.HasPrefix(m.Observed[TimeServersFile], was) || ParseFileMetadata(m.OnDisk[config]).Digest == was {
		return ""
	}
	return config
}

// onlyGainsLines reports whether a plain list of settings keeps all that it has, as when a newer gen adds a default.
func (m *MachineDiff) onlyGainsLines(d Difference) bool {
	has, read := m.Observed[d.Key]
	isList := d.Effect == EffectSysctl || d.Name == "modules" || d.Key == m.Plan.Profile.Paths.KubeletEnvironment.V
	return read && isList && len(pick.Without(strings.Split(has, "\n"), strings.Split(string(m.Files[d.Key].Contents), "\n"))) == 0
}

// liveValue returns the value that the machine has for a variable, a flag of the kubelet or a password.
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

// diffExcerpt shows some lines in which a file differs, if everybody on the machine can read both forms.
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

// reportUnapplied has one line for each kind of difference that is not applied.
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
			e = group[i].Effect // it says what happens to the data
		}
		text := m.summarizeGroup(group) + "; " + e.Does
		if e != effectVolumeKeys { // a key that was rotated on the machine is no difference
			text += fmt.Sprintf(" (if you have changed it manually, add -keep %s)", shell.QuoteIfNeeded(e.Name))
		}
		if e.breaking {
			m.breaking = append(m.breaking, text)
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

// At returns the differences of a stage.
func (m *MachineDiff) At(stage Stage) []Difference {
	return slices.DeleteFunc(slices.Clone(m.Differences), func(d Difference) bool { return d.Stage != stage })
}

// HasEffect reports whether a difference has an effect.
func (m *MachineDiff) HasEffect(e *Effect) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}

// ChangesKey reports whether a part is among the differences.
func (m *MachineDiff) ChangesKey(key string) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Key == key })
}

// AddedItems returns the items that an array of node.conf gets.
func (m *MachineDiff) AddedItems(name string) []string {
	if !m.ChangesKey("var:" + name) {
		return nil
	}
	return pick.Without(m.Conf.List(name), ParseBashValues(m.LastApplied["var:"+name]))
}

// RemovedItems returns the items that an array of node.conf loses.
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
