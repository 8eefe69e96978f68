package apply

import "muster/templates"

// addServiceRestarts makes the job restart or reload the running services that read a changed file.
func (j *applyJob) addServiceRestarts() {
	for _, r := range j.UnitsToRestartOrReload() {
		j.Steps = append(j.Steps, templates.StepReaders)
		j.Add("readers", r.Action+" "+r.Unit)
	}
}
