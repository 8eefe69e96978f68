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
)

// oldSecretsLost is the value of -old-secrets that means the old secrets file is lost.
const oldSecretsLost = "lost"

// validateRotationFlags rejects the flags and arguments that a secrets rotation would otherwise ignore.
func (cmd *applyCommand) validateRotationFlags(c *cobra.Command) error {
	for _, flag := range []string{"patch", "reboot", "no-spec", "overwrite", "keep", "format-disk"} {
		if c.Flags().Changed(flag) {
			return wrongUsage("-old-secrets only rotates the secrets: use -%s in a separate run", flag)
		}
	}
	switch {
	case cmd.oldSecrets == "":
		return wrongUsage("-old-secrets needs a file, or the word %s", oldSecretsLost)
	case len(cmd.Names)+len(cmd.Assigned) > 0:
		return wrongUsage("-old-secrets changes all control planes: remove the names of nodes and pools")
	case cmd.files.target.local:
		return errLocalRotation
	case cmd.oldSecrets == oldSecretsLost && cmd.kubeconfig == "":
		return wrongUsage("without the old secrets gen cannot log in: add -kubeconfig with a copy of a control plane's " +
			"/etc/kubernetes/admin.conf")
	}
	return nil
}

var errLocalRotation = wrongUsage("the virtual machines of gen up cannot change their secrets: recreate them, or use -real")

// rotateSecrets implements gen apply -old-secrets.
func (cmd *applyCommand) rotateSecrets(ctx context.Context, c *cobra.Command) error {
	if err := cmd.validateRotationFlags(c); err != nil {
		return err
	}
	cmd.Common.Command += " -old-secrets"
	result, err := cmd.files.readSpecAndReportProblems(cmd.files.project().Read)
	if err != nil {
		return err
	}
	cmd.files.warningsReported = true
	if err := cmd.files.project().CheckNewSecrets(ctx, result.Cluster); err != nil {
		return err
	}
	var both operate.Rotation
	if both.New, err = cmd.cluster.connect(); err != nil {
		return err
	}
	defer both.New.Close()
	if both.New.IsLocal() {
		return errLocalRotation
	}
	if cmd.oldSecrets != oldSecretsLost {
		if both.Old, err = cmd.cluster.connectWithOldSecrets(both.New, cmd.oldSecrets); err != nil {
			return err
		}
		defer both.Old.Close()
	}
	return cmd.rotate(ctx, both)
}

func (cmd *applyCommand) rotate(ctx context.Context, both operate.Rotation) error {
	config, place, err := cmd.prepareRun(ctx, both.New)
	if err != nil {
		return err
	}
	config.Common.Findings = both.Findings
	config.Common.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) { return cmd.loginForRotation(ctx, both) }
	rotation := apply.Rotation{RotationVerifier: both}
	if both.Old != nil {
		rotation.OldSalt = both.Old.DigestSalt()
		rotation.OldIsEarlier = both.Old.Bundle().Created().Before(both.New.Bundle().Created())
		rotation.OldCA = both.Old.RendezvousCA()
	}
	plan, err := apply.Rotate(ctx, config, rotation)
	if errors.Is(err, session.ErrAPIUnreachable) && both.New.RevokeAccess(ctx, cmd.Common.User) != nil && both.Old != nil {
		return cmd.revokeAccessIfAPIUnreachable(ctx, both.Old, config, err)
	}
	if plan == nil {
		return err
	}
	if err := errors.Join(err, cmd.printPlanResult(plan)); err != nil {
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if cmd.Common.DryRun {
		return errProblems
	}
	cmd.ui.successf(`every control plane rejects the old secrets. Next steps (docs/operate/rotate-secrets.md):
  - use %s everywhere, and commit the spec; an old file is needed only to restore older backups
  - move the old output directory elsewhere, and render new boot configs: %s
  - issue new kubeconfigs and read-only credentials
  - apply the rest of the spec, which this run has skipped: %s`,
		shell.QuoteIfNeeded(cmd.files.secretsDisplayName()), cmd.hints.command("render"), cmd.hints.command("apply"))
	cmd.ui.successf("done in %s", place)
	return cmd.checkRunWarnings(plan)
}

// loginForRotation logs in with the new secrets if possible. It falls back to -kubeconfig, or to the old secrets. The
// new secrets come first, because the rotation revokes the kubeconfigs that gen kubeconfig has issued.
func (cmd *applyCommand) loginForRotation(ctx context.Context, both operate.Rotation) (kubeapi.ClientConfig, error) {
	access, errNew := cmd.login(ctx, both.New, "")
	if cmd.kubeconfig != "" {
		given, err := cmd.login(ctx, both.New, cmd.kubeconfig)
		if errNew != nil {
			return given, err
		}
		access.Proxy = given.Proxy
	}
	if errNew == nil {
		return access, nil
	}
	access, err := cmd.login(ctx, both.Old, cmd.kubeconfig)
	if err != nil {
		return access, fmt.Errorf("%w\nIf you have stopped the rendezvous, add -kubeconfig with a copy of admin.conf", err)
	}
	return access, nil
}
