package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/provision/vm/local"
)

// lostSecrets is the value of -old-secrets if nobody has the old file.
const lostSecrets = "lost"

// createNext is gen secrets -next.
func (o *options) createNext(ctx context.Context, path string) error {
	result, err := o.reported(o.project().Read)
	if err != nil {
		return err
	}
	k, isLost, err := o.project().CreateNext(ctx, result.Cluster, path)
	if err != nil {
		return err
	}
	old := inputWord(o.project().SecretsFile())
	if isLost {
		o.say(o.secretsFile() + " does not exist. Unless it is lost, delete " + path + ", and run this again with -secrets FILE")
		old = lostSecrets + " -kubeconfig admin.conf"
	}
	fmt.Fprintf(o.stderr, "gen: created %s. Store a copy in a safe place, and set this line in the spec:\n%s\nThen rotate the secrets:\n"+
		"  %s -old-secrets %s\n", path, fingerprintLine(k), o.command("apply", "-secrets", path), old)
	o.tellUnignored(k.Unignored)
	return o.printResult(object{"file": path, "fingerprint": k.Fingerprint, "created": true})
}

// connectOld returns the same cluster with the secrets that it had before a rotation.
func (o *options) connectOld(r *operate.Cluster, file string) (*operate.Cluster, error) {
	bundle, err := o.project().OldSecrets(file)
	if err != nil {
		return nil, err
	}
	if bundle.Fingerprint() == r.Bundle().Fingerprint() {
		return nil, wrongUsage("-old-secrets and %s have the same secrets: pass the new file as -secrets. To create one:\n  %s",
			o.secretsFile(), o.command("secrets", "-next", "new.secrets"))
	}
	options := o.operating()
	options.Secrets = file
	return operate.Connect(r.Cluster, bundle, options)
}

// checkRotation refuses what a rotation would otherwise ignore.
func (o *options) checkRotation(c *cobra.Command, a applying) error {
	for _, flag := range []string{"patch", "reboot", "overwrite", "keep", "format-disk"} {
		if c.Flags().Changed(flag) {
			return wrongUsage("-old-secrets only rotates the secrets: use -%s in a separate run", flag)
		}
	}
	switch {
	case a.oldSecrets == "":
		return wrongUsage("-old-secrets needs a file, or the word %s", lostSecrets)
	case len(a.Names)+len(a.Assigned) > 0:
		return wrongUsage("-old-secrets changes all control planes: remove the names of nodes and pools")
	case o.target.local:
		return errLocalRotation
	case a.oldSecrets == lostSecrets && a.kubeconfig == "":
		return wrongUsage("without the old secrets gen cannot log in: add -kubeconfig with a copy of a control plane's " +
			"/etc/kubernetes/admin.conf")
	}
	return nil
}

var errLocalRotation = wrongUsage("the virtual machines of gen up cannot change their secrets: recreate them, or use -real")

// rotateSecrets is gen apply -old-secrets.
func (o *options) rotateSecrets(ctx context.Context, c *cobra.Command, a applying) error {
	if err := o.checkRotation(c, a); err != nil {
		return err
	}
	result, err := o.reported(o.project().Read)
	if err != nil {
		return err
	}
	o.reportedOnce = true
	if err := o.project().CheckNewSecrets(ctx, result.Cluster); err != nil {
		return err
	}
	var both operate.Rotation
	if both.New, err = o.connect(local.Unnamed); err != nil {
		return err
	}
	defer both.New.Close()
	if both.New.IsLocal() {
		return errLocalRotation
	}
	if a.oldSecrets != lostSecrets {
		if both.Old, err = o.connectOld(both.New, a.oldSecrets); err != nil {
			return err
		}
		defer both.Old.Close()
	}
	return o.rotate(ctx, both, a)
}

func (o *options) rotate(ctx context.Context, both operate.Rotation, a applying) error {
	config, place, err := o.prepareRun(ctx, both.New, &a)
	if err != nil {
		return err
	}
	a.Common.User = config.Common.User
	config.Common.Findings = both.Findings
	config.Common.Login = func(ctx context.Context) (kubeapi.Access, error) { return o.loginToRotate(ctx, both, a) }
	rotation := apply.Rotation{Verifier: both}
	if both.Old != nil {
		rotation.OldSalt = both.Old.Salt()
		rotation.OldIsEarlier = both.Old.Bundle().Created().Before(both.New.Bundle().Created())
		rotation.OldCA = both.Old.CA()
	}
	plan, err := apply.Rotate(ctx, config, rotation)
	if errors.Is(err, session.ErrNoAPI) && both.New.RevokeAccess(ctx, a.Common.User) != nil && both.Old != nil {
		return a.withoutPlan(ctx, both.Old, config, err)
	}
	if plan == nil {
		return err
	}
	if err := errors.Join(err, o.printResult(plan)); err != nil {
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if a.Common.DryRun {
		return errProblems
	}
	fmt.Fprintf(o.stderr, `gen: every control plane rejects the old secrets. Next steps (docs/rotate-secrets.md):
  - use %s everywhere, and commit the spec; an old file is needed only to restore older backups
  - delete the old output directory, and render new boot configs: %s
  - issue new kubeconfigs and read-only credentials
  - apply the rest of the spec, which this run has skipped: %s
gen: done in %s
`, shell.Word(o.secretsFile()), o.command("render"), o.command("apply"), place)
	return nil
}

// loginToRotate prefers the new secrets even to -kubeconfig, because the rotation revokes the files of gen kubeconfig.
func (o *options) loginToRotate(ctx context.Context, both operate.Rotation, a applying) (kubeapi.Access, error) {
	withSecrets := a
	withSecrets.kubeconfig = ""
	access, errNew := o.login(ctx, both.New, withSecrets)
	if a.kubeconfig != "" {
		given, err := o.login(ctx, both.New, a)
		if errNew != nil {
			return given, err
		}
		access.Proxy = given.Proxy
	}
	if errNew == nil {
		return access, nil
	}
	access, err := o.login(ctx, both.Old, a)
	if err != nil {
		return access, fmt.Errorf("%w\nIf you have stopped the rendezvous, add -kubeconfig with a copy of admin.conf", err)
	}
	return access, nil
}
