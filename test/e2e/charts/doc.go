// Package charts installs the charts of pod networks at a real API server, as the first control plane does, with the
// values that gen writes. Their images are not needed for that. It also pulls and upgrades add-ons with the real Helm.
package charts
