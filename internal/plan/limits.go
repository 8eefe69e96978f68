package plan

import (
	"slices"
	"strings"

	"muster/internal/node"
)

// openFilesLimitDropIn is for the runtime's services, whose limit pods inherit. The unit of containerd 2 leaves it at 1,024, at which
// Envoy fails. Older units set no bound, and programs that close every possible file then hang. The name comes before
// those of the user's drop-ins, so that these apply.
var openFilesLimitDropIn = node.DropIn{Name: "00-muster.conf", Contents: "[Service]\nLimitNOFILE=1048576\n"}

// planOpenFilesLimit sets the limit of open files, except for a unit that the spec or the profile has with its own.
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

// inotifyLimits returns the limits of inotify, which all pods of one user share. At Linux's 128 instances they fail with
// "too many open files". A limit that a file or command of the spec sets is left out, because Muster's settings come last.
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
			data, _ := m.ReadFile(f.Source.V) // addExtraFiles reports an error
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
