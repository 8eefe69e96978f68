package plan

import (
	"slices"
	"strings"

	"muster/internal/node"
)

// openFilesLimitDropIn sets the open file limit of the container runtime's services, which pods inherit. The unit of
// containerd 2 leaves the limit at 1,024, which is too low for Envoy. Older units set no limit, and programs that
// close every possible file descriptor then hang. The name sorts first, so that the user's drop-ins override it.
var openFilesLimitDropIn = node.DropIn{Name: "00-muster.conf", Contents: "[Service]\nLimitNOFILE=1048576\n"}

// planOpenFilesLimit adds openFilesLimitDropIn to the runtime's services, except to units for which the spec or the
// profile sets a limit.
func (m *machine) planOpenFilesLimit() {
	taken := func(d node.DropIn) bool { return d.Name == openFilesLimitDropIn.Name }
	for _, service := range m.runtime.services() {
		var known node.Unit
		if i := slices.IndexFunc(m.config.Units, func(u node.Unit) bool { return u.Name == service }); i >= 0 {
			known = m.config.Units[i]
		}
		if !known.Mask && !strings.Contains(known.Contents, "LimitNOFILE=") && !slices.ContainsFunc(known.DropIns, taken) {
			m.addUnit(node.Unit{Name: service, DropIns: []node.DropIn{openFilesLimitDropIn}, At: known.At})
		}
	}
}

// inotifyLimits returns the sysctls that raise the inotify limits, which all pods of one user share. With Linux's
// default of 128 instances, pods fail with "too many open files". A limit that a file or command of the spec sets is
// omitted, because Muster's value would override it.
func (m *machine) inotifyLimits() map[string]string {
	var texts []string
	for _, command := range m.AllCommands() {
		texts = append(texts, command.V)
	}
	for _, f := range m.AllFiles() {
		if !strings.Contains(f.Path.V, "sysctl") {
			continue
		}
		texts = append(texts, f.Contents.V)
		if f.Source.Set && !isURL(f.Source.V) {
			data, _ := m.ReadFile(f.Source.V) // addExtraFiles reports read errors
			texts = append(texts, string(data))
		}
	}
	limits := map[string]string{}
	for name, value := range map[string]string{"max_user_instances": "8192", "max_user_watches": "1048576"} {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, name) }) {
			limits["fs.inotify."+name] = value
		}
	}
	return limits
}
