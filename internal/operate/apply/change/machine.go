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

// Choices are what people have named with -overwrite and -keep.
type Choices struct {
	Overwrite, Keep []string
	// Replace has the mount points that may get another disk, if they are missing.
	Replace []string
}

func (c Choices) overwrites(name string) bool { return slices.Contains(c.Overwrite, name) }
func (c Choices) keeps(name string) bool      { return slices.Contains(c.Keep, name) }

// Findings are what a comparison has to tell people, besides the changes.
type Findings struct{ NotApplied, Refusals, Warnings []code.Message }

// Difference is a part that gets another value.
type Difference struct {
	Key, Was, Is string
	*Effect
}

// Machine is the comparison of one machine.
type Machine struct {
	*DesiredState
	Findings
	Observed Observed
	// LiveConf is the machine's node.conf, and OnDisk has its files.
	LiveConf Conf
	OnDisk   Record
	// LastApplied is what the machine was given last, and Desired what the spec plans.
	LastApplied, Desired Record
	// Adopted is true if the machine has no record.
	Adopted bool
	// Unfit is true if the plan is for another kind of machine. There are no Differences then.
	Unfit       bool
	Differences []Difference
	// Kept are the parts that stay as they are because of -keep. LastApplied has the plan's values for them.
	Kept []string
	// KeepsMarks is true if some of them are labels or taints.
	KeepsMarks bool
	choices    Choices
	// breaking has the texts of the differences that are breaking changes. NotApplied has them too, unless the machine is unfit.
	breaking []string
	// marks are the labels and taints that the Node has, or nil if it was not read.
	marks Record
	// readAtStart has the results of startFiles.
	readAtStart map[string][]string
}

// Compare finds the differences between a machine and its plan. architecture is the one of its Node.
func Compare(w *DesiredState, seen Observed, architecture string, choices Choices) (_ *Machine, err error) {
	w = w.inFormOf(seen)
	m := &Machine{DesiredState: w, Observed: seen, OnDisk: ParseRecord(seen["files"]), Desired: maps.Clone(w.parts), choices: choices,
		readAtStart: map[string][]string{}}
	if m.LiveConf, err = ParseConf(seen[plan.ConfFile]); err != nil {
		return nil, err
	}
	m.Desired.addRegistration(m.Registration())
	m.noteLinks()
	if err := m.readBase(); err != nil {
		return nil, err
	}
	if err := m.readNode(); err != nil {
		return nil, err
	}
	if m.OnDisk[w.program] != "" { // the manual has told people to replace it by hand
		m.LastApplied[w.program] = m.OnDisk[w.program]
	}
	if w.program != "" || w.Conf.Text("ARCHITECTURE") != "" { // packages fit any machine
		m.LastApplied["architecture"] = architecture
		m.Desired["architecture"] = w.Plan.Target.Architecture.V
	}
	m.acceptExtendedProfile()
	m.noteKeysOfRemovedUsers()
	var left []Difference
	for _, d := range m.differences() {
		switch {
		case m.waitsForKeys(d):
		case d.Class == Applied && !(d.optional && choices.keeps(d.Name)):
			m.settle(d)
		case choices.keeps(d.Name), d.Effect == volumeKeys && choices.keeps(d.Key):
			m.keep(d)
		default:
			left = append(left, d)
		}
	}
	m.settleUnreadKeys()
	m.settleEdits()
	m.report(left)
	m.warn()
	return m, nil
}

// acceptExtendedProfile takes a profile that extends the recorded one for the same: what it changes shows in the other
// parts. The record keeps the machine's first profile, so that the spec can return to it.
func (m *Machine) acceptExtendedProfile() {
	for _, name := range m.Plan.Profile.Lineage() {
		if plan.ShortDigest(name) == m.LastApplied["profile"] {
			m.Desired["profile"] = m.LastApplied["profile"]
		}
	}
}

// differences returns the parts whose plan has changed, and that matter to a machine that runs.
func (m *Machine) differences() (all []Difference) {
	for _, key := range pick.Without(keysOf(m.LastApplied, m.Desired), []string{"format", "reboot", copyKey, formerKey}) {
		d := Difference{Key: key, Was: m.LastApplied[key], Is: m.Desired[key]}
		if d.Was == d.Is {
			continue
		}
		d.Effect = m.effectOf(key)
		if d.Class == Refused && !m.refuses(key) {
			d.Effect = own
		}
		if d.Class == FirstBootOnly || (d.Effect == unknown && d.Is == "") { // the second is a variable of an earlier release
			continue
		}
		if d.Effect == rootSize && d.Was == "" { // the disk has no data partition, or an earlier release has installed it
			continue
		}
		if f, planned := m.Files[key]; planned && d.Effect != Mounts && !f.At.Known() && (d.Name == "disks" || d.Name == "network") {
			continue // a newer profile has it, and no change of the spec is lost
		}
		if m.rendersNetworkAnew(key) {
			continue
		}
		if why := m.obstacle(d); why != "" {
			d.Effect = &Effect{Name: d.Name, Class: NotApplied, Does: why}
		}
		all = append(all, d)
	}
	return all
}

// rendersNetworkAnew reports whether a file differs only because a newer gen renders the same network settings differently.
// The machine has joined with its present files, and keeps them.
func (m *Machine) rendersNetworkAnew(file string) bool {
	isRendered := file == node.ResolvedFile || fits("/etc/systemd/network/05-muster-*.network", file)
	return isRendered && !m.isUsers(file) && m.LastApplied["network"] == m.Desired["network"]
}

// obstacle says why this machine cannot get a difference of a kind that others can get.
func (m *Machine) obstacle(d Difference) string {
	removed := func(key string) bool { return m.LastApplied[key] != "" && m.Desired[key] == "" }
	switch {
	case d.anchor != "" && (m.OnDisk[d.anchor] == "" || m.Desired[d.anchor] == ""),
		d.Effect == firewalld && (m.LastApplied["var:FIREWALL_PORTS"] == "" || m.Desired["var:FIREWALL_PORTS"] == ""):
		return "only a first boot can enable or disable it: " + replaceIt
	case m.mayCloseSSHPortOfSnippet(d):
		return "it closes a TCP port on which sshd may listen because of the previous snippet: check that, and then add -keep snippets"
	case restartsRuntime(d) && m.movesStorage(d.Key):
		return "it has another root, state or storage driver than the machine: copy the machine's values into " + m.Plan.Runtime.Field +
			", or " + replaceIt
	case d.Effect == crio && fits("/etc/crio/*", d.Key) && m.OnDisk[d.Key] != "" && m.Observed[d.Key] == "":
		return "the machine's file may set where CRI-O stores containers: " + otherRuntime.Does
	case m.OnDisk[d.Key] == onDiskFolder:
		return "a directory is in the place of the link: move it manually, or " + replaceIt
	case d.Is != "" && m.formerLinkAbove(d.Key) != "":
		return "this run removes the link " + m.formerLinkAbove(d.Key) + " first: run the same command again"
	case d.Effect == Arguments && m.argumentsCutOff():
		return "with these the machine may boot without its NICs or its disk: " + replaceIt
	case d.Key == "var:PACKAGES_EXTRA" && m.bringsOtherRuntime(d):
		return "one of them replaces the runtime: " + otherRuntime.Does
	case d.Effect == ContainerdPackage && d.Was == "":
		return "the machine's containerd has come with its image: " + otherRuntime.Does
	case d.Effect == Clock && (removed("var:TIMEZONE") || removed("var:TIME_CONFIG")):
		return "the OS's original settings cannot be restored: set the ones that you want, or " + replaceIt
	case d.Effect == Clock && m.LastApplied["var:TIME_SERVICE"] != m.Desired["var:TIME_SERVICE"]:
		return "another time service is set up only at a first boot: " + replaceIt
	case m.Plan.Target.Packages.Preinstalled.V &&
		(d.Key == "var:PACKAGES_EXTRA" || slices.Contains([]*Effect{Sources, CRIOPackage, ContainerdPackage}, d.Effect)):
		return "with packages.preinstalled they come with the image: " + replaceIt
	}
	return ""
}

func (m *Machine) keep(d Difference) {
	m.LastApplied[d.Key] = d.Is
	m.Kept = append(m.Kept, m.Title(d))
	m.KeepsMarks = m.KeepsMarks || isMark(d.Key)
}

// settle applies a difference, unless that would destroy something which nobody has named.
func (m *Machine) settle(d Difference) {
	if strings.HasPrefix(d.Key, "stranger:") {
		m.settleUnknownKey(d)
		return
	}
	place, why := m.conflict(d)
	switch {
	case path.IsAbs(d.Key) && m.choices.keeps(d.Key), why != "" && m.choices.keeps(place):
		m.keep(d)
	case why == "" || m.choices.overwrites(place):
		m.Differences = append(m.Differences, d)
	default:
		m.Refusals = append(m.Refusals, code.DriftConflict.Messagef("%s %s: add -overwrite %s or -keep %[3]s%s", m.Title(d), why,
			shell.QuoteIfNeeded(place),
			m.excerpt(d.Key)))
	}
}

// settleUnknownKey is for a key of unknown origin: on a machine that had no record, or of a removed user.
func (m *Machine) settleUnknownKey(d Difference) {
	found := m.KeysOf(d.Key)
	switch {
	case len(found) == 0 || m.Desired[found[0].Fact] != "":
		delete(m.LastApplied, d.Key)
	case m.choices.keeps(found[0].File):
		m.keep(d)
	case m.choices.overwrites(found[0].File):
		m.Differences = append(m.Differences, d)
	default:
		m.NotApplied = append(m.NotApplied,
			code.DriftUnknown.Messagef("the spec does not have the %s, and there is no record of who added it: "+
				"-overwrite %s removes such keys, and -keep %[2]s keeps them", found[0], shell.QuoteIfNeeded(found[0].File)))
	}
}

// fileOfKind has the files that hold parts which are no files.
var fileOfKind = map[string]string{"var": plan.ConfFile, "flag": flagsFile, "password": "/etc/shadow"}

// conflict says why a difference needs a decision, and by which path people make it.
func (m *Machine) conflict(d Difference) (place, why string) {
	const edited = "was edited on the machine, and the spec changes it too"
	if !path.IsAbs(d.Key) {
		kind, _, _ := strings.Cut(d.Key, ":")
		place = fileOfKind[kind]
		switch has := m.live(d.Key); {
		case d.Key == mountsKey: // -keep disks leaves the old value in node.conf
		case place == "" || has == d.Is || (kind == "password" && d.Is == ""):
		case has != d.Was, kind == "password" && m.Adopted && has != "":
			return place, edited
		}
		return "", ""
	}
	if config := m.editedTimeConfig(d); config != "" {
		return config, "is copied to " + config + ", which " + edited
	}
	switch has := Describe(m.OnDisk[d.Key]).Digest; {
	case has == Describe(d.Is).Digest, m.Adopted && (d.Ours || m.onlyGainsLines(d)), d.Effect == own && d.Was == "":
	case d.Is == "" && m.againstRemoval(d.Key) != "":
		why = m.againstRemoval(d.Key)
	case has != "" && (m.Adopted || d.Was == "") && m.isFromSnippet(d.Key):
		why = "has come from a snippet, and the spec now has other contents for it"
	case m.Adopted && has != "":
		why = "differs from the spec, and the machine has no record of whether it was edited"
	case d.Was == "" && has != "":
		why = "exists, and Muster has not written it"
	case has != Describe(d.Was).Digest:
		why = edited
	}
	return d.Key, why
}

// editedTimeConfig returns the file of the image's own time service, if it was a copy of a part and is none any more.
func (m *Machine) editedTimeConfig(d Difference) string {
	config, was := m.TimeConfigs()[d.Key], Describe(d.Was).Digest
	if was == "" || !strings.HasPrefix(m.Observed[TimeServersFile], was) || Describe(m.OnDisk[config]).Digest == was {
		return ""
	}
	return config
}

// onlyGainsLines reports whether a plain list of settings keeps all that it has, as when a newer gen adds a default.
func (m *Machine) onlyGainsLines(d Difference) bool {
	has, read := m.Observed[d.Key]
	isList := d.Effect == Sysctl || d.Name == "modules" || d.Key == m.Plan.Profile.Paths.KubeletEnvironment.V
	return read && isList && len(pick.Without(strings.Split(has, "\n"), strings.Split(string(m.Files[d.Key].Contents), "\n"))) == 0
}

// live returns the value that the machine has for a variable, a flag of the kubelet or a password.
func (m *Machine) live(key string) string {
	switch kind, name, _ := strings.Cut(key, ":"); kind {
	case "var":
		return m.LiveConf.assigned[name]
	case "flag":
		words := strings.Fields(strings.ReplaceAll(m.Observed[flagsFile], `"`, " "))
		return strings.Join(slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, "--"+name+"=") }), " ")
	}
	return fmt.Sprintf("%.8s", m.Observed[key])
}

// excerpt shows some lines in which a file differs, if everybody on the machine can read both forms.
func (m *Machine) excerpt(file string) (text string) {
	has, read := m.Observed[file]
	if !read || Describe(m.OnDisk[file]).Mode != "644" || m.Files[file].Mode != 0o644 {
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

// report has one line for each kind of difference that is not applied.
func (m *Machine) report(left []Difference) {
	m.Unfit = slices.ContainsFunc(left, func(d Difference) bool { return d.Class == NeedsNewMachine })
	if m.Unfit {
		m.Differences = nil
		m.Kept = nil
		m.Findings = Findings{}
	}
	for _, group := range grouped(left) {
		e := group[0].Effect
		if i := slices.IndexFunc(group, func(d Difference) bool { return d.Key == mountsKey }); i >= 0 {
			e = group[i].Effect // it says what happens to the data
		}
		text := m.summary(group) + "; " + e.Does
		if e != volumeKeys { // a key that was rotated on the machine is no difference
			text += fmt.Sprintf(" (if you have changed it manually, add -keep %s)", shell.QuoteIfNeeded(e.Name))
		}
		if e.breaking {
			m.breaking = append(m.breaking, text)
		}
		switch {
		case e.Class == Refused:
			for _, refusal := range m.refusals(e.Name) {
				m.Refusals = append(m.Refusals, code.SettingImmutable.Message(refusal))
			}
		case e.Class == NeedsNewMachine:
			m.NotApplied = append(m.NotApplied, code.MachineMismatch.Message("the whole spec, because it is for another "+text))
		case !m.Unfit:
			m.NotApplied = append(m.NotApplied, code.ChangeUnsupported.Message(text))
		}
	}
}

// At returns the differences of a stage.
func (m *Machine) At(stage Stage) []Difference {
	return slices.DeleteFunc(slices.Clone(m.Differences), func(d Difference) bool { return d.Stage != stage })
}

// Needs reports whether a difference has an effect.
func (m *Machine) Needs(e *Effect) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}

// Changes reports whether a part is among the differences.
func (m *Machine) Changes(key string) bool {
	return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Key == key })
}

// Added returns the items that an array of node.conf gets.
func (m *Machine) Added(name string) []string {
	if !m.Changes("var:" + name) {
		return nil
	}
	return pick.Without(m.Conf.List(name), Items(m.LastApplied["var:"+name]))
}

// Removed returns the items that an array of node.conf loses.
func (m *Machine) Removed(name string) []string {
	if !m.Changes("var:" + name) {
		return nil
	}
	return pick.Without(Items(m.LastApplied["var:"+name]), m.Conf.List(name))
}

func keysOf[M ~map[string]V, V any](all ...M) (keys []string) {
	for _, one := range all {
		keys = slices.AppendSeq(keys, maps.Keys(one))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
