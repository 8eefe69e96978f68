package apply

import "muster/templates"

// addServiceRestarts lets the services that run read their changed files.
func (j *applyJob) addServiceRestarts() {
	for _, r := range j.UnitsToRestartOrReload() {
		j.Steps = append(j.Steps, templates.StepReaders)
		j.Add("readers", r.Action+" "+r.Unit)
	}
}
