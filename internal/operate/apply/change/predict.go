package change

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/hint"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/inspect/diff"
	"muster/internal/node"
	"muster/internal/plan"
)

// UnappliedChanges has one message for each change that gen apply would report as not applied.
type UnappliedChanges struct {
	// Breaking lists the changes that leave data behind, or block a reinstall. Others lists the rest.
	Breaking, Others []string
}

// PredictUnapplied predicts, without contacting a cluster, which changes gen apply would report as not applied. It
// assumes that the machines were created from the boot configs in before. now must describe the planned machines in
// the same form as before, so that values that golden files redact do not count as differences.
func PredictUnapplied(before, now []diff.Member, machines []plan.Machine, in plan.Input, hints hint.Formatter) (forecast UnappliedChanges) {
	was, is := membersByName(before), membersByName(now)
	var texts, breaking, unread []string
	var firstErr error
	names := map[string][]string{}
	for _, p := range machines {
		key := memberKey{p.Config.Name, p.Config.Pool}
		if was[key].Read == nil || is[key].Read == nil || !p.Version.SupportsGenApply() {
			continue
		}
		found, err := predictForMachine(was[key], is[key], p, in)
		if err != nil {
			unread = append(unread, p.Config.Name)
			firstErr = cmp.Or(firstErr, err)
		}
		breaking = append(breaking, found.Breaking...)
		for _, text := range slices.Concat(found.Breaking, found.Others) {
			if names[text] == nil {
				texts = append(texts, text)
			}
			names[text] = append(names[text], p.Config.Name)
		}
	}
	for _, text := range texts {
		line := fmt.Sprintf("gen apply would not apply this to %s: %s", problem.Names(names[text]), text)
		if slices.Contains(breaking, text) {
			forecast.Breaking = append(forecast.Breaking, line)
		} else {
			forecast.Others = append(forecast.Others, line)
		}
	}
	if firstErr != nil {
		const format = "only %s can tell what is not applied to %s, whose files cannot be compared: %v"
		forecast.Others = append(forecast.Others, fmt.Sprintf(format, hints.Command("apply", "-dry-run"), problem.Names(unread), firstErr))
	}
	return forecast
}

type memberKey struct {
	name string
	pool bool
}

func membersByName(members []diff.Member) map[memberKey]diff.Member {
	all := map[memberKey]diff.Member{}
	for _, m := range members {
		all[memberKey{m.Name, m.Pool}] = m
	}
	return all
}

// predictForMachine makes the prediction for one machine. As the last-applied state, it uses the desired state, with
// the old values of the keys that differ between the two boot configs.
func predictForMachine(before, now diff.Member, p plan.Machine, in plan.Input) (UnappliedChanges, error) {
	old, err := parseBootConfig(before)
	if err != nil {
		return UnappliedChanges{}, err
	}
	planned, err := parseBootConfig(now)
	if err != nil {
		return UnappliedChanges{}, err
	}
	if len(old.LiveConf.List("RECORD_FACTS")) > 0 && len(planned.LiveConf.List("RECORD_FACTS")) > 0 {
		old.addRecordFacts()
		planned.addRecordFacts()
	}
	files := slices.Concat(old.LiveConf.List("RECORD_FILES"), configFilePaths(p.Config))
	old.addBootConfigFiles(before, files)
	planned.addBootConfigFiles(now, files)
	changed := slices.DeleteFunc(sortedKeys(old.LastApplied, planned.LastApplied), func(key string) bool {
		return old.LastApplied[key] == planned.LastApplied[key]
	})
	// Ignore /etc/hosts and NODES, which change on every machine whenever a node is added.
	if len(pick.Without(changed, []string{"/etc/hosts", "var:NODES"})) == 0 {
		return UnappliedChanges{}, nil
	}

	m := old
	if m.DesiredState, err = NewDesiredState(p, withEmptyRendezvousBinary(in)); err != nil {
		return UnappliedChanges{}, err
	}
	m.Desired = maps.Clone(m.entries)
	m.Desired.addRegistration(m.PlannedRegistration())
	// The architecture matters only for binaries, not for packages.
	if (m.rendezvousBinary != "" || m.Conf.Text("ARCHITECTURE") != "") && before.Architecture != "" {
		m.Desired["architecture"] = now.Architecture
	} else {
		changed = pick.Without(changed, []string{"architecture"})
	}
	base := maps.Clone(m.Desired)
	for _, key := range changed {
		base[key] = m.LastApplied[key]
	}
	m.LastApplied = base
	m.OnDisk = base
	m.acceptExtendedProfile()
	m.reportUnapplied(slices.DeleteFunc(m.findDifferences(),
		func(d Difference) bool { return d.Class != NotApplied && d.Class != NeedsNewMachine }))
	return UnappliedChanges{Breaking: m.breaking,
		Others: append(pick.Without(code.Texts(m.NotApplied), m.breaking), m.predictSkippedMounts()...)}, nil
}

// withEmptyRendezvousBinary returns the input with an empty stub as the rendezvous binary. Unpacking the real binary
// is slow, and gen apply can always apply a change of it.
func withEmptyRendezvousBinary(in plan.Input) plan.Input {
	in.Rendezvous.Program = func(string) (node.Program, error) {
		var empty bytes.Buffer
		err := gzip.NewWriter(&empty).Close()
		return node.Program{Gzip: empty.Bytes()}, err
	}
	return in
}

// parseBootConfig returns a MachineDiff whose LastApplied has a boot config's node.conf variables and kubeadm node
// registration.
func parseBootConfig(member diff.Member) (*MachineDiff, error) {
	text, err := member.Read(plan.ConfFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", plan.ConfFile, err)
	}
	m := &MachineDiff{LastApplied: Record{}, Observed: ObservedState{}, startupPathCache: map[string][]string{}}
	if m.LiveConf, err = ParseNodeConf(string(text)); err != nil {
		return nil, err
	}
	m.LastApplied.addNodeConf(m.LiveConf)
	m.LastApplied["architecture"] = member.Architecture
	join, _ := member.Read(joinConfigFile) // the file is missing in a dry run
	m.LastApplied.addRegistration(decode.Free{V: FindYAMLDocument(join, "JoinConfiguration")})
	return m, nil
}

func (m *MachineDiff) addRecordFacts() {
	maps.Copy(m.LastApplied, ParseRecord(strings.Join(m.LiveConf.List("RECORD_FACTS"), "\n")))
}

func (m *MachineDiff) addBootConfigFiles(member diff.Member, paths []string) {
	for _, file := range paths {
		if _, known := m.Observed[file]; known || file == plan.ConfFile {
			continue
		}
		if text, err := member.Read(file); err == nil { // a file that cannot be read counts as added or removed
			m.Observed[file] = string(text)
			m.LastApplied[file] = fileRecordValue(node.File{Contents: text})
		}
	}
}

func configFilePaths(c node.Config) (paths []string) {
	for _, f := range c.Files {
		paths = append(paths, f.Path)
	}
	for _, u := range c.Units {
		for _, f := range u.Files() {
			paths = append(paths, f.Path)
		}
	}
	return paths
}
