package apply

import "muster/templates"

// addReaders lets the services that run read their changed files.
func (j *job) addReaders() {
	for _, r := range j.RenewedReaders() {
		j.Steps = append(j.Steps, templates.StepReaders)
		j.Add("readers", r.Way+" "+r.Unit)
	}
}
