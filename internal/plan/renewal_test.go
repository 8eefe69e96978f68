package plan

import "testing"

// Only control planes of a real cluster renew certificates, and only if the spec says so.
func TestRenewalIsByChoice(t *testing.T) {
	for settings, want := range map[string]bool{
		"{}": false, "{renewCertificates: false}": false, "{renewCertificates: true}": true,
		"{renewCertificates: true, dryRun: true}": false,
	} {
		machines, _ := planned(t, small+"    - {name: w1, role: worker, address: 10.0.0.2}\n  kubernetes: "+settings+"\n")
		for _, m := range machines {
			timer := false
			for _, u := range m.Config.Units {
				timer = timer || u.Name == renewal+".timer" && u.Enabled != nil && *u.Enabled
			}
			script := fileOf(m, "/usr/local/lib/muster/renew-certificates.sh") != ""
			if want := want && m.Target.IsControlPlane(); timer != want || script != want {
				t.Errorf("%s: %s has the timer: %v, the script: %v, want %v", settings, m.Config.Name, timer, script, want)
			}
		}
	}
}
