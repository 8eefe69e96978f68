package project

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/durable"
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
)

// warnOfBreakingChanges warns if the new boot configs would harm a cluster that was created from the boot configs in
// the output directory. This is not an error, because the old boot configs may never have been used.
func (p *Project) warnOfBreakingChanges(ctx context.Context, result *generate.Result, manifest outdir.Manifest, problems *problem.List) {
	p.notifySpecRendered(result)
	if mark, err := p.ReadRestoreMarker(); err != nil {
		problems.Warnf(problem.At{}, "", "%v", err)
	} else if mark.SHA256 != "" {
		problems.Warnf(problem.At{}, "run "+p.Hints.Command("restore", "FILE")+" again, unless the cluster is back",
			"%s held the boot configs of an unfinished "+
				"restore: blank control planes that boot the new ones create an empty cluster", p.Out)
	}
	if made := manifest.Origin; made != nil && p.Release.IsOlderThan(made.Gen) {
		problems.Warnf(problem.At{}, "use the newer one", "%s was written by gen %s, and this is the older gen %s: it reverts what later "+
			"releases changed in boot configs", p.Out, made.Gen.Version, p.Release.Version)
	}
	if len(manifest.Files) == 0 {
		return
	}
	old := p.proveOldPrivacy(result, manifest)
	p.oldPrivateWords = p.hideOldPrivateValues(ctx, result, p.Out, manifest, old)
	was, is := diff.MembersFromDir(p.Out, manifest), diff.MembersFromPlans(result.Machines)
	forecast := p.predict(diff.MemberChanges{Before: was, Now: is}, result)
	for _, c := range p.judgeOutputChanges(result, append(diff.BreakingChanges(was, is, p.Hints), forecast.Breaking...), old) {
		c.report(p.Out, problem.Warning, problems)
	}
	p.addFollowUpNotices(was, is, forecast, problems)
}

// checkSameCluster returns an error if the output directory holds another cluster's boot configs. Running machines
// would not accept the new boot configs: credentials and instance IDs contain the cluster's name, and machines trust
// the CA of only one secrets file. It also returns the directory's manifest.
func (p *Project) checkSameCluster(result *generate.Result) (outdir.Manifest, error) {
	manifest, err := outdir.Read(p.Out)
	if errors.Is(err, fs.ErrNotExist) {
		return manifest, nil // the directory has no boot configs
	}
	if err != nil {
		return manifest, err
	}
	is := result.Cluster.Metadata.Name.V
	if was := readClusterName(p.Out, manifest); was != "" && was != is {
		return manifest, fmt.Errorf("%s holds the boot configs of the cluster %s, but metadata.name is now %s, and no running machine "+
			"belongs to that cluster: restore metadata: {name: %s}; for a new cluster choose another -out, or move %s elsewhere",
			p.Out, was, is, was, p.Out)
	}
	if findCADigest(manifest) != "" && !wasRenderedWith(result.Input.Rendezvous.Secrets, is, manifest) {
		return manifest, fmt.Errorf("%s holds the boot configs of another cluster, rendered with other secrets than %s: choose this "+
			"cluster's own -out; if it is this one, pass its secrets file with -secrets. After a rotation, check that your secrets "+
			"file is not the retired one, and move %[1]s elsewhere",
			p.Out, p.SecretsFile())
	}
	return manifest, nil
}

// readClusterName returns the name of the cluster whose boot configs are in dir, or "" if it is unknown. It skips
// unreadable files, because findCADigest can distinguish clusters without them.
func readClusterName(dir string, manifest outdir.Manifest) string {
	for _, entry := range manifest.Files {
		if on, embedded := layout.PathOnMachine(entry.Path); !embedded || on != plan.ConfFile {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(entry.Path)))
		if err != nil {
			continue
		}
		if conf, err := plan.VariablesIn(text); err == nil && conf.Text("CLUSTER") != "" {
			return conf.Text("CLUSTER")
		}
	}
	return ""
}

// wasRenderedWith reports whether the manifest's boot configs have the CA that the secrets give a cluster.
func wasRenderedWith(bundle *secrets.Bundle, cluster string, manifest outdir.Manifest) bool {
	authority, err := bundle.Authority(cluster)
	return err == nil && findCADigest(manifest) == fmt.Sprintf("%x", sha256.Sum256(authority.Certificate()))
}

// findCADigest returns the SHA-256 of the CA certificate in the manifest's boot configs, or "" if there is none.
func findCADigest(manifest outdir.Manifest) string {
	for _, entry := range manifest.Files {
		if on, embedded := layout.PathOnMachine(entry.Path); embedded && on == plan.CAFile {
			return entry.SHA256
		}
	}
	return ""
}

func (p *Project) specInOutputError() error {
	return fmt.Errorf("-out %s contains the spec itself: choose a separate directory", p.Out)
}

// ReadRestoreMarker returns the marker of an unfinished restore from Out. It returns the zero value if no restore is in
// progress.
func (p *Project) ReadRestoreMarker() (backup.RestoreMarker, error) {
	return readRestoreMarkerIn(p.Out)
}

// hasRestoreMarker reports whether dir contains a restore marker, even an unreadable one.
func hasRestoreMarker(dir string) bool {
	mark, err := readRestoreMarkerIn(dir)
	return err != nil || mark.SHA256 != ""
}

func readRestoreMarkerIn(dir string) (mark backup.RestoreMarker, err error) {
	pattern := filepath.Join(globEscaper.Replace(dir), layout.MachineDir(false, "*"), layout.Embedded(backup.RestoreMarkerPath))
	files, _ := filepath.Glob(pattern) // cannot fail: the pattern is valid
	if len(files) == 0 {
		return mark, nil
	}
	if err := durable.ReadJSON(files[0], &mark); err != nil {
		return backup.RestoreMarker{}, fmt.Errorf("a restore is not finished, and %w; remove that file, and repeat the restore unless the "+
			"cluster is back", err)
	}
	return mark, nil
}

var globEscaper = strings.NewReplacer("[", "[[]", "*", "[*]", "?", "[?]")
