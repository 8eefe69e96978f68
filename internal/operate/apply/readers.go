package apply

import "muster/templates"

// addReaders lets the services that run read their changed files.
func (j *job) addReaders() {
	for _, r := range j.RenewedReaders() {
		j.steps = append(j.steps, templates.StepReaders)
		j.add("readers", r.Way+" "+r.Unit)
	}
}
