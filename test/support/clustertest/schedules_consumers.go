//go:build consumers

package clustertest

// ManySchedules is false without the build tag consumers.
const ManySchedules = true
