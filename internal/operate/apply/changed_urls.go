package apply

import (
	"context"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

// checkChangedURLs refuses a new URL or version that still has the digest of the old file. Machines identify files by
// digest, so existing machines would keep the old file, and a new machine would fail to verify the new one. The first
// machine with such a URL downloads the file to compare the digests.
func (in *preflight) checkChangedURLs(ctx context.Context) error {
	var asked []plan.MovedFile
	for _, m := range in.machines {
		for _, why := range plan.StaleChartDigests(m.LiveConf.List, m.Conf.List, in.Hints) {
			in.plan.Refusals.Add(code.DigestMismatch, m.Name, why)
		}
		for _, file := range plan.MovedFiles(m.LiveConf.List, m.Conf.List) {
			if !slices.Contains(asked, file) && !in.isOnUntrustedMirror(m, file) {
				asked = append(asked, file)
				in.checkDigestAtNewURL(ctx, m, file)
			}
		}
	}
	return context.Cause(ctx)
}

// isOnUntrustedMirror reports whether a file is on the server of spec.mirror, whose CA the machine may get only in this
// run. gen mirror has compared the file with its digest.
func (in *preflight) isOnUntrustedMirror(m *comparedMachine, file plan.MovedFile) bool {
	server := in.Spec.Cluster.Spec.Mirror
	return server.Known() && strings.HasPrefix(file.Source, server.URL()+"/") &&
		slices.ContainsFunc(m.Differences, change.Difference.ChangesTrustStore)
}

func (in *preflight) checkDigestAtNewURL(ctx context.Context, m *comparedMachine, file plan.MovedFile) {
	instead := "remove its digest from the spec, and run " + in.Hints.Command("pin", "-write")
	name := urlFileName(file.Source)
	in.Progressf("  %s: comparing %s with its digest", m.Name, name)
	seen, err := in.Call(ctx, m.Node, 0, session.FormatBashArrays(map[string][]string{"urls": {file.Source}})+"digest_at_url", nil)
	switch digest := strings.TrimSpace(seen["digest_at_url"]); {
	case err != nil || digest == "":
		in.plan.Warnings.Addf(code.DownloadUnverified, m.Name,
			"%s has a new URL and its old digest, so the old file stays, and the machine could not download "+
				"the new one to compare them: if they differ, %s", name, instead)
	case digest != file.Digest:
		in.plan.Refusals.Addf(code.DigestMismatch, m.Name, "%s has a new URL and its old digest, but the file there has the SHA-256 %s: %s",
			name, digest,
			instead)
	}
}
