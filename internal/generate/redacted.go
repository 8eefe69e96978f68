package generate

import (
	"path"

	"muster/internal/plan"
	"muster/internal/redact"
	"muster/profiles"
)

// planRedacted plans the machines from the spec without its secrets. Advice would find fault with the placeholders, so it
// sees the spec as it is, and only if no file is withheld.
func (g *generator) planRedacted() {
	if len(g.withheld) == 0 {
		if g.plan(); g.problems.Failed() {
			return
		}
	}
	redact.Values(g.Cluster)
	for name, p := range g.Input.Profiles {
		if profiles.IsPath(name) {
			redact.Values(p)
		}
	}
	g.Input.ReadFile = func(name string) ([]byte, error) {
		if g.withheld[path.Clean(name)] {
			return []byte(redact.Mark + "\n"), nil
		}
		data, err := g.readFile(name)
		return []byte(redact.Text(string(data))), err
	}
	g.Machines = plan.Build(g.Input, g.problems)
	for i := range g.Machines {
		redact.Files(&g.Machines[i])
	}
}
