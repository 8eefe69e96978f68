package spec

import "muster/internal/decode"

// Rule: renewCertificates should be enabled, because the cluster stops when the control plane's certificates expire (a
// notice).
func ruleCertificateRenewalEnabled(v *validator) {
	k := v.Spec.Kubernetes
	if v.facts.Now.IsZero() || k.RenewCertificates.V || k.DryRun.V || v.problems.Failed() {
		return
	}
	life := "a year"
	for _, patch := range k.Patches.Entries {
		period, isText := decode.Inside(patch.Value.V, "certificateValidityPeriod").(string)
		if isText && patch.Key == "ClusterConfiguration" {
			life = period
		}
	}
	v.noticef(At{Path: "spec.kubernetes.renewCertificates"}.Or(k.RenewCertificates.At),
		"set renewCertificates: true under spec.kubernetes; for a running cluster, then run "+v.problems.Hints.Command("apply"),
		"the cluster stops when its certificates expire, %s after the first boot or the last upgrade", life)
}
