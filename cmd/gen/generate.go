package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/project"
	"muster/internal/provision/vm/local"
	"muster/internal/rendezvous/backup"
)

func (o *options) render() *cobra.Command {
	c := &cobra.Command{
		Use:   "render -spec cluster.yaml -out out/",
		Short: "Generate each machine's cloud-init user-data or Ignition config",
		Long: `render generates the boot config of each node and pool: cloud-init user-data, or an Ignition config. It needs no network.
If it fails, the existing files stay unchanged. gen -spec cluster.yaml -out out/ is the same command.

Repeat -spec to merge files in order. The last file sets the cluster name, and the secrets file is next to it. If out/
belongs to another cluster, this example writes to out-staging/. See docs/environments.md, "Staging and production":

  gen render -spec base.yaml -spec staging.yaml

For all commands, -spec defaults to $MUSTER_SPEC or cluster.yaml, and -secrets to $MUSTER_SECRETS or the file next to
the spec. If the secrets file is missing, render creates one for a new cluster. To prevent that, see gen secrets -help.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 any other failure.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error { return o.generate(c.Context()) },
	}
	o.renderFlags(c)
	return c
}

func (o *options) renderFlags(c *cobra.Command) {
	o.specFlags(c)
	c.Flags().StringVar(&o.out, "out", usualOut, "output directory")
}

// generate is the main job. An interrupt leaves the output folder as it was and no other files. A second interrupt
// ends gen at once.
func (o *options) generate(ctx context.Context) error {
	ctx, stop := untilSignal(ctx)
	defer stop()
	result, w, err := o.write(ctx)
	if err != nil {
		return err
	}
	if w.First {
		o.whatNext(result)
	}
	uploads := []object{}
	for _, u := range result.Uploads() {
		uploads = append(uploads, object{"file": u.Path, "url": u.URL})
	}
	return o.printResult(object{"cluster": result.Cluster.Metadata.Name.V, "out": o.out, "uploads": uploads,
		"added": orEmpty(w.Files.Added), "changed": orEmpty(slices.Concat(w.Files.Changed, w.Files.Modes)),
		"removed": orEmpty(w.Files.Removed)})
}

// write renders into the output folder, and says what it did.
func (o *options) write(ctx context.Context) (result *generate.Result, w project.Written, err error) {
	result, err = o.reported(func(problems *problem.List) (_ *generate.Result, err error) {
		w, err = o.project().Write(ctx, problems)
		return o.finished(w.Rendered), err
	})
	o.tellSecrets(w.Secrets)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("interrupted, %s is as it was: %w", o.out, err)
	}
	if err != nil {
		return nil, w, err
	}
	if w.First && o.project().FromVariable() {
		fmt.Fprintf(o.stderr, "gen: the credentials in %s come from %s, which %s names\n", o.out, o.secretsFile(), project.SecretsVariable)
	}
	o.tellOfFolder(w)
	written := w.Files
	if len(written.Added)+len(written.Changed)+len(written.Removed)+len(written.Modes) == 0 {
		fmt.Fprintf(o.stderr, "gen: %s is up to date: %s\n", o.out, count(result))
		o.tellUploads(result)
		return result, w, nil
	}
	modes := ""
	if n := len(written.Modes); n > 0 {
		modes = fmt.Sprintf(", %d with other permissions", n)
	}
	fmt.Fprintf(o.stderr, "gen: wrote %s: %s; %s added, %d changed, %d removed%s\n", o.out, count(result),
		number(len(written.Added), "file"), len(written.Changed), len(written.Removed), modes)
	for _, m := range w.Left {
		fmt.Fprintf(o.stderr, "gen: %s is %s\n", terminal.Escaped(m.Folder), terminal.Escaped(o.meaning(m)))
	}
	o.tellUploads(result)
	return result, w, nil
}

// tellUploads names the files that machines fetch from the user's server. gen cannot know what is there, so each run does.
func (o *options) tellUploads(r *generate.Result) {
	var files []string
	for _, u := range r.Uploads() {
		if layout.IsFetched(u.Path) {
			files = append(files, filepath.Join(o.out, u.Path)+" to "+u.URL)
			continue
		}
		if o.target.chosen == local.Virtual && !layout.HasDigest(u.Path) { // the binary of another release would block real control planes
			fmt.Fprintf(o.stderr, "gen: the virtual control planes download the rendezvous binary from %s, like the real ones. If that "+
				"binary is from another release of gen, do not replace it: use a copy of the spec without delivery: url and platform\n",
				u.URL)
			continue
		}
		fmt.Fprintf(o.stderr, "gen: control planes fetch the rendezvous binary from %s: upload it from %s\n", u.URL,
			filepath.Join(o.out, layout.Served))
	}
	if len(files) > 0 {
		fmt.Fprintf(o.stderr, "gen: %s. Before machines boot, copy these files to your server. Keep the old files there, because "+
			"older boot configs need them:\n  %s\n", r.Fetching(), strings.Join(files, "\n  "))
	}
}

// tellOfFolder says what a write has met in the output folder and around it.
func (o *options) tellOfFolder(w project.Written) {
	for _, name := range w.Files.EditedByHand {
		if path.Base(name) == layout.Seed { // a git repository may leave it out, and the folder then has that of another branch
			continue
		}
		became := "replaced; make the change in the spec instead (files, units, patches)"
		if slices.Contains(w.Files.Removed, name) {
			became = "removed, because the spec no longer generates it"
		}
		fmt.Fprintf(o.stderr, "gen: %s had been edited manually and was %s\n", filepath.Join(o.out, name), became)
	}
	for _, name := range w.Strangers {
		fmt.Fprintf(o.stderr, "gen: the spec has no machine for %s, which may contain credentials: delete it, unless you keep your own "+
			"files there\n", name)
	}
	if left := w.Leftovers; len(left) > 0 {
		fmt.Fprintf(o.stderr, "gen: an earlier version of gen was killed while it wrote %s, and left %s, where credentials can be: "+
			"remove that, after a look for files that you saved in %s at the time\n", o.out, strings.Join(left, ", "), o.out)
	}
	if w.Files.Open {
		fmt.Fprintf(o.stderr, "gen: other users could read the boot configs in %s, which hold secrets: now only you can\n", o.out)
	}
	o.tellUnignored(w.Secrets.Unignored)
}

// writeRestore writes the boot configs that begin a restore, or without a mark those that end it.
func (o *options) writeRestore(ctx context.Context, mark *backup.Mark, check func(*generate.Result) error) (*generate.Result, error) {
	result, err := o.reported(func(problems *problem.List) (*generate.Result, error) {
		w, err := o.project().WriteRestore(ctx, mark, check, problems)
		return o.finished(w.Rendered), err
	})
	if err == nil { // control planes that restore have another script
		o.tellUploads(result)
	}
	return result, err
}

// finished says if the work of a killed run was completed, and returns the result.
func (o *options) finished(r project.Rendered) *generate.Result {
	if r.Finished {
		o.bar.clear()
		fmt.Fprintf(o.stderr, "gen: an earlier run was killed while it wrote %s: the files that it had not put in place "+
			"yet now are\n", o.out)
	}
	return r.Result
}

func count(r *generate.Result) string {
	return number(len(r.Cluster.Spec.Nodes.Items), "node") + ", " + number(len(r.Cluster.Spec.Pools.Items), "pool")
}

// number is "1 node" or "2 nodes".
func number(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}
