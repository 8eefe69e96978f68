package change

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"maps"
	"path"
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

// Forecast is what gen apply would do with the changes between two sets of boot configs.
type Forecast struct {
	// Breaking lists the changes that are not applied, and that leave data behind or block a reinstall. gen apply does
	// not refuse them, because they harm nothing until a reinstall, and must not block other changes.
	Breaking []plan.BreakingChange
	// NotApplied has a message for each other change that is not applied.
	NotApplied []string
	// Disruptions describes the restarts, drains, reboots and replacements of each existing machine, by its directory.
	// The text is empty if there are none. It contains no value of the spec.
	Disruptions map[string]string
}

// Predict makes a Forecast without contacting a cluster. It assumes that the machines were created from the boot
// configs in changes.Before. changes.Now must describe the planned machines in the same form, so that values that golden
// files redact do not count as differences. Without changes.Items, a change of only a file's mode or owner is missed.
func Predict(changes diff.MemberChanges, machines []plan.Machine, in plan.Input, hints hint.Formatter) Forecast {
	before, now := changes.Before, changes.Now
	was, is := membersByName(before), membersByName(now)
	clusterWide := predictClusterWide(before, now)
	forecast := Forecast{Disruptions: map[string]string{}}
	var breaking affectedMachines[plan.BreakingChange]
	var notApplied affectedMachines[string]
	var existing []plan.Machine
	var unread []string
	var firstErr error
	for _, p := range machines {
		key := memberKey{p.Config.Name, p.Config.Pool}
		if was[key].Read == nil || is[key].Read == nil || !p.Version.SupportsGenApply() {
			continue
		}
		existing = append(existing, p)
		found, err := predictForMachine(was[key], is[key], changes.Items[p.Folder()], p, in)
		if err != nil {
			unread = append(unread, p.Config.Name)
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		breaking.add(p.Config.Name, found.breaking)
		notApplied.add(p.Config.Name, found.notApplied)
		clusterWide.addTo(&found.disruption, p)
		found.disruption.addEndpointRestarts(was[key], is[key], in.Cluster)
		forecast.Disruptions[p.Folder()] = found.disruption.String()
	}
	const format = "gen apply would not apply this to %s: %s"
	for _, change := range breaking.changes {
		names := breaking.names[change]
		change.Message = fmt.Sprintf(format, problem.Names(names), change.Message)
		change.Machines = identifyMachines(names, existing)
		forecast.Breaking = append(forecast.Breaking, change)
	}
	for _, text := range notApplied.changes {
		forecast.NotApplied = append(forecast.NotApplied, fmt.Sprintf(format, problem.Names(notApplied.names[text]), text))
	}
	if firstErr != nil {
		forecast.NotApplied = append(forecast.NotApplied, fmt.Sprintf("only %s can tell what is not applied to %s, whose files cannot be "+
			"compared: %v", hints.Command("apply", "-dry-run"), problem.Names(unread), firstErr))
	}
	return forecast
}

// affectedMachines collects the names of the machines that have each change. It keeps the order of the changes.
type affectedMachines[Change comparable] struct {
	changes []Change
	names   map[Change][]string
}

func (a *affectedMachines[Change]) add(name string, changes []Change) {
	if a.names == nil {
		a.names = map[Change][]string{}
	}
	for _, change := range changes {
		if a.names[change] == nil {
			a.changes = append(a.changes, change)
		}
		a.names[change] = append(a.names[change], name)
	}
}

// identifyMachines identifies the machines of a breaking change, so that consent for one does not cover the others. A
// role stands for all of its machines, so that consent to a change of all workers survives another worker.
func identifyMachines(names []string, existing []plan.Machine) string {
	affected := map[string]bool{}
	for _, name := range names {
		affected[name] = true
	}
	partlySpared := map[string]bool{}
	for _, p := range existing {
		if !affected[p.Config.Name] {
			partlySpared[p.Target.Role.V] = true
		}
	}
	parts := map[string]bool{}
	for _, p := range existing {
		if role := p.Target.Role.V; !partlySpared[role] {
			parts["role:"+role] = true
		} else if affected[p.Config.Name] {
			parts[p.Config.Name] = true
		}
	}
	return strings.Join(sortedKeys(parts), ",")
}

// machineForecast is the part of a Forecast that follows from one machine's boot config.
type machineForecast struct {
	breaking   []plan.BreakingChange
	notApplied []string
	disruption disruption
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
func predictForMachine(before, now diff.Member, changedItems []string, p plan.Machine, in plan.Input) (machineForecast, error) {
	old, err := parseBootConfig(before)
	if err != nil {
		return machineForecast{}, err
	}
	planned, err := parseBootConfig(now)
	if err != nil {
		return machineForecast{}, err
	}
	if len(old.LiveConf.List("RECORD_FACTS")) > 0 && len(planned.LiveConf.List("RECORD_FACTS")) > 0 {
		old.addRecordFacts()
		planned.addRecordFacts()
	}
	files := slices.Concat(old.LiveConf.List("RECORD_FILES"), before.Files, configFilePaths(p.Config))
	old.addBootConfigFiles(before, files)
	planned.addBootConfigFiles(now, files)
	for _, item := range changedItems {
		if value := old.LastApplied[item]; path.IsAbs(item) && value != "" && value == planned.LastApplied[item] {
			old.LastApplied[item] += ":other" // the contents are equal, so the mode or owner differs
		}
	}
	changed := slices.DeleteFunc(sortedKeys(old.LastApplied, planned.LastApplied), func(key string) bool {
		return old.LastApplied[key] == planned.LastApplied[key]
	})
	// Ignore /etc/hosts and NODES, which change on every machine whenever a node is added.
	if len(pick.Without(changed, []string{"/etc/hosts", "var:NODES"})) == 0 {
		return machineForecast{}, nil
	}

	m := old
	if m.DesiredState, err = NewDesiredState(p, withEmptyRendezvousBinary(in)); err != nil {
		return machineForecast{}, err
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
	base[plan.FirewallFactsKey] = m.LastApplied[plan.FirewallFactsKey] // a boot config without a record lacks these facts
	m.LastApplied = base
	m.OnDisk = base
	m.acceptExtendedProfile()
	all := m.findDifferences()
	left := pick.Where(all, func(d Difference) bool { return d.Class == NotApplied || d.Class == NeedsNewMachine })
	m.Differences = pick.Where(all, func(d Difference) bool { return d.Class == Applied })
	m.reportUnapplied(left)
	notApplied := pick.Without(code.Texts(m.NotApplied), plan.BreakingMessages(m.breaking))
	return machineForecast{m.breaking, append(notApplied, m.predictSkippedMounts()...), m.predictDisruption(left)}, nil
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
