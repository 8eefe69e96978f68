package change

import (
	"maps"
	"regexp"
	"strings"

	"muster/internal/plan"
)

// ImmutableSettingRefusals says which changes between two forms of one of kubeadm's configurations a running cluster cannot take.
func ImmutableSettingRefusals(was, is map[string]any) []string {
	before, after := plan.ControlPlaneSettings{}, plan.ControlPlaneSettings{}
	before.AddKubeadmConfig(was)
	after.AddKubeadmConfig(is)
	return plan.ImmutableSettingRefusals(before, after)
}

// isImmutableChange reports whether the table of package plan refuses the change of a part. A machine with another role is
// replaced instead.
func (m *MachineDiff) isImmutableChange(key string) bool {
	changed := maps.Clone(m.LastApplied)
	changed[key] = m.Desired[key]
	return m.LastApplied["var:ROLE"] == m.Desired["var:ROLE"] &&
		len(plan.ImmutableSettingRefusals(m.LastApplied.immutableSettings(), changed.immutableSettings())) > 0
}

// describeImmutableChanges explains the differences of the class Refused. keep is the name that -keep takes for them.
func (m *MachineDiff) describeImmutableChanges(keep string) (all []string) {
	for _, text := range plan.ImmutableSettingRefusals(m.LastApplied.immutableSettings(), m.Desired.immutableSettings()) {
		all = append(all, text+" (if you have changed it manually, add -keep "+keep+")")
	}
	return all
}

// endpointFieldPattern matches a key and its value in the part apiEndpoint.
var endpointFieldPattern = regexp.MustCompile(`(\w+):([^\s\]]+)`)

// immutableSettings returns the fixed settings in a record.
func (r Record) immutableSettings() plan.ControlPlaneSettings {
	s := plan.ControlPlaneSettings{}
	for _, part := range plan.ImmutableRecordParts() {
		switch value := r[part]; {
		case part == "apiEndpoint":
			for _, field := range endpointFieldPattern.FindAllStringSubmatch(value, -1) {
				s[part+"."+field[1]] = field[2]
			}
		case part == "rendezvousPorts":
			s[plan.RendezvousPortKey], s[plan.RaftPortKey], _ = strings.Cut(value, ",")
		case strings.HasPrefix(part, "var:"):
			s[part] = strings.Join(ParseBashValues(value), " ")
		default:
			s[part] = value
		}
	}
	return s
}
