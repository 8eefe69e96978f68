package apply

// addReaders lets the services that run read their changed files.
func (j *job) addReaders() {
	for _, r := range j.RenewedReaders() {
		j.steps = append(j.steps, "apply/readers")
		j.add("readers", r.Way+" "+r.Unit)
	}
}
