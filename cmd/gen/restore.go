package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"muster/internal/generate"
	"muster/internal/operate"
)

func (o *options) restore() *cobra.Command {
	var signer, oldSecrets string
	var newCAs bool
	c := &cobra.Command{
		Use:   "restore -spec cluster.yaml -out out/ FILE",
		Short: "Bring a cluster back from a backup, when all its control planes are lost",
		Long: `restore verifies the backup in FILE, and writes boot configs with which blank control planes wait for it. It says which
machines to boot, sends them the backup, and follows them until they are Ready. Then it writes the normal boot configs
again. Workers that survived come back automatically. Everything that changed after the backup is lost.

What was revoked stays revoked. The restored cluster takes only the control planes that are in the spec now, and later ones
after gen apply.

It refuses to run while the old cluster answers. It refuses a backup that is damaged, of another cluster or minor version,
or signed by a control plane that is neither in the spec nor named by -signer. If it is interrupted, run it again.

A backup from before a rotation needs -old-secrets, and its kubeconfigs are revoked. After a theft, add -new-cas: all
existing Kubernetes certificates and service account tokens stop working, and you have to reinstall every worker.

It restores the real cluster. gen up -restore FILE rehearses it with virtual machines.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 it refused, nothing changed for the time of -timeout, or
anything else.`,
		Args: arguments(1, 1, "one backup"),
		RunE: func(c *cobra.Command, args []string) error {
			if slices.Contains(o.specFiles(), standardInput) {
				return wrongUsage("restore reads the spec several times: name its file")
			}
			r, err := o.connectToRestore(args[0], signer)
			if err != nil {
				return err
			}
			defer r.Close()
			o.reportedOnce = true
			owner := r
			if oldSecrets != "" {
				if owner, err = o.connectOld(r, oldSecrets); err != nil {
					return err
				}
				defer owner.Close()
			}
			b, err := o.openBackup(owner, args[0], signer)
			if err != nil {
				return err
			}
			defer b.Close()
			if owner.Bundle().Created().After(r.Bundle().Created()) {
				return wrongUsage("%s is older than -old-secrets, so the restore would return to a retired file: restore with the "+
					"current file, or create new secrets:\n  %s", o.secretsFile(), o.command("secrets", "-next", "new.secrets"))
			}
			if owner != r || newCAs {
				return o.restoreCopy(c.Context(), r, owner, b, newCAs)
			}
			return o.restoreFrom(c.Context(), r, r, b, b)
		},
	}
	o.clusterFlags(c)
	o.timeoutFlag(c)
	signerFlag(c, &signer)
	oldSecretsFlag(c, &oldSecrets)
	c.Flags().BoolVar(&newCAs, "new-cas", false, "issue new Kubernetes CAs and a new key for service accounts")
	c.Flags().StringVar(&o.out, "out", usualOut, "output directory")
	return c
}

// restoreFrom sends b, and reports the backup that the user has named. owner has the secrets of that backup.
func (o *options) restoreFrom(ctx context.Context, r, owner *operate.Cluster, b, named operate.Backup) error {
	begun, err := o.project().Mark()
	if err != nil {
		return err
	}
	waiting := o.waiting()
	with := operate.Restoring{Waiting: waiting, Backup: b, Begun: begun, Write: o.writeRestore,
		Boot: o.askForBoot, Say: func(line string) { waiting.Watch.Say(o.stderr, "gen: "+line) }}
	if owner != r {
		with.RevokeOld = func(ctx context.Context) error { return o.revokeRestored(ctx, r, owner) }
	}
	left, failure := r.Restore(ctx, with)
	if left == nil {
		return failure
	}
	if !b.ReplacesCAs() { // with new CAs every worker is cut off, and left already covers that
		for _, line := range r.NotWorking(ctx) {
			left = append(left, "check "+o.fitting(line))
		}
	}
	fmt.Fprintf(o.stderr, "gen: %s is restored, and %s has the normal boot configs again. Remaining steps:\n", r.Metadata.Name.V, o.out)
	for _, line := range left {
		fmt.Fprintf(o.stderr, "  - %s\n", line)
	}
	result := object{"cluster": r.Metadata.Name.V, "out": o.out, "backup": backupResult(named), "todo": orEmpty(left)}
	return errors.Join(failure, o.printResult(result))
}

func (o *options) askForBoot(result *generate.Result) {
	fmt.Fprintf(o.stderr, "gen: wrote %s. Do not start the old control planes again, but keep their disks until the restore is complete. "+
		"Boot these machines with blank disks, in any order:\n", o.out)
	for _, m := range result.Machines {
		if m.Target.IsControlPlane() {
			fmt.Fprintf(o.stderr, "  %s (%s) gets %s\n", m.Config.Name, m.Target.Node.Address.V, o.documentOf(result, m))
		}
	}
}
