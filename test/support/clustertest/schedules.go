//go:build !consumers

package clustertest

// ManySchedules is true in make test-consumers. go test ./... tries fewer random schedules, because it should end soon.
const ManySchedules = false
