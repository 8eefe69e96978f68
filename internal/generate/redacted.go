package generate

import (
	"bytes"

	"muster/internal/generate/redact"
	"muster/internal/plan"
	"muster/profiles"
)

// planRedacted plans the machines again, from the spec without its secrets. Advice would find fault with the placeholders,
// so it has seen the first plans.
func (g *generator) planRedacted() error {
	// Plans leave out a CA that is no certificate, so another one stands in until they are made.
	authority, err := g.Input.Rendezvous.Secrets.Authority("withheld")
	if err != nil {
		return err
	}
	standIns := map[string][]byte{}
	for _, name := range g.FilesWithheld {
		if g.isCA(name) {
			standIns[name] = authority.Certificate()
		}
	}
	redact.Values(g.Cluster)
	for name, p := range g.Input.Profiles {
		if profiles.IsPath(name) {
			redact.Values(p)
		}
	}
	g.Input.ReadFile = func(name string) ([]byte, error) {
		if certificate, isCA := standIns[name]; isCA {
			return certificate, nil
		}
		data, err := g.readForPlan(name)
		return []byte(redact.Text(string(data))), err
	}
	g.Machines = plan.Build(g.Input, g.problems)
	certificate := authority.Certificate()
	for i := range g.Machines {
		redact.Files(&g.Machines[i])
		files := g.Machines[i].Config.Files
		for j := range files {
			if bytes.Equal(files[j].Contents, certificate) {
				files[j].Contents = []byte(redact.Mark + "\n")
			}
		}
	}
	return nil
}
