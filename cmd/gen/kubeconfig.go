package main

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/operate"
	"muster/internal/operate/kubeconfig"
	"muster/internal/rendezvous"
	"muster/internal/spec"
)

// kubeconfigFlags holds the flags and the FILE argument of gen kubeconfig.
type kubeconfigFlags struct {
	user, server, file, revoke string
	merge                      bool
}

type kubeconfigCommand struct {
	*services
	flags kubeconfigFlags
}

func newKubeconfigCommand(s *services) *cobra.Command {
	cmd := &kubeconfigCommand{services: s}
	c := &cobra.Command{
		Use:   "kubeconfig -spec cluster.yaml [-merge] [FILE]",
		Short: "Write a kubeconfig with cluster-admin rights, valid for 30 days",
		Long: `kubeconfig generates a key on this computer, gets a 30-day client certificate from the cluster, and writes a kubeconfig to
FILE, by default ~/.kube/CLUSTER.kubeconfig. With -merge it adds a context to FILE, by default ~/.kube/config. Other
contexts and the current one stay as they are, also across a list in KUBECONFIG. Run it again before the certificate
expires; your own changes to the entry are kept.

Each person is the user muster:NAME, and is cluster-admin through a ClusterRoleBinding of that name. -revoke deletes
that binding, which removes the rights from all of their kubeconfigs:

  gen kubeconfig -merge
  gen kubeconfig -user bob bob.kubeconfig
  gen kubeconfig -revoke bob

For the virtual machines of gen up, the file and the context have CLUSTER.local in their names.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 the cluster refused or was unreachable, or any other failure.`,
		Args: cmd.checkArguments,
		RunE: cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	c.Flags().StringVar(&cmd.flags.user, "user", "", "the user name (default: your login name)")
	c.Flags().BoolVar(&cmd.flags.merge, "merge", false, "add a context to a kubeconfig with other clusters")
	c.Flags().StringVar(&cmd.flags.server, "server", "",
		"the address at which kubectl reaches the API (default: the endpoint, or a control plane)")
	c.Flags().StringVar(&cmd.flags.revoke, "revoke", "", "delete the ClusterRoleBinding of the user with this name")
	return c
}

func (cmd *kubeconfigCommand) checkArguments(c *cobra.Command, args []string) error {
	if len(args) > 1 {
		return wrongUsage("kubeconfig takes one file, not %d", len(args))
	}
	return nil
}

func (cmd *kubeconfigCommand) run(c *cobra.Command, args []string) error {
	cmd.flags.file = cmd.proc.path(strings.Join(args, ""))
	if c.Flags().Changed("revoke") {
		return cmd.revokeAccess(c.Context(), cmd.flags)
	}
	return cmd.issueKubeconfig(c.Context(), cmd.flags)
}

func normalizeUserName(name string) (string, error) {
	name = strings.TrimPrefix(strings.ToLower(name), rendezvous.UserNamePrefix)
	var refusal *rendezvous.Error
	if errors.As(rendezvous.CheckUserName(name), &refusal) {
		return "", wrongUsage("%s", refusal.Message)
	}
	return name, nil
}

func (cmd *kubeconfigCommand) revokeAccess(ctx context.Context, a kubeconfigFlags) error {
	if a != (kubeconfigFlags{revoke: a.revoke}) {
		return wrongUsage("-revoke takes only a name: remove the other arguments")
	}
	name, err := normalizeUserName(a.revoke)
	if err != nil {
		return err
	}
	r, err := cmd.cluster.connectForChange()
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.RevokeAccess(ctx, name); err != nil {
		return err
	}
	cmd.ui.successf("%[1]s has no rights any more through the ClusterRoleBinding muster:%[1]s.\n"+
		"For 30 days at most their certificates still log in as the user muster:%[1]s, so bind nothing to it.\n"+
		"This does not revoke accounts and bindings that they created, or a copy of admin.conf.\n"+
		"If they have the secrets file, they can restore their access: see docs/operate/security.md, \"When a colleague leaves\"", name)
	return cmd.cluster.printChange(r, jsonObject{"revoked": name})
}

func (cmd *kubeconfigCommand) issueKubeconfig(ctx context.Context, a kubeconfigFlags) (err error) {
	if a.user == "" {
		login, err := user.Current()
		if err != nil {
			return wrongUsage("cannot determine your login name: add -user NAME")
		}
		a.user = login.Username[strings.LastIndex(login.Username, `\`)+1:]
	}
	if a.user, err = normalizeUserName(a.user); err != nil {
		return err
	}
	if a.server != "" {
		if _, a.server, err = operate.ParseHostPort(a.server, spec.DefaultBindPort); err != nil {
			return wrongUsage("-server: %v", err)
		}
	}
	r, err := cmd.cluster.connectForChange()
	if err != nil {
		return err
	}
	defer r.Close()
	suffix := ""
	if r.IsLocal() { // do not overwrite the real cluster's kubeconfig file or context
		suffix = ".local"
	}
	if a.file == "" {
		a.file, err = cmd.proc.defaultKubeconfigPath(r.Metadata.Name.V+suffix, a.merge)
		if err != nil {
			return err
		}
	}
	if err := kubeconfig.CheckCanSave(a.file, r.ContextName(a.user)+suffix, a.merge); errors.Is(err, kubeconfig.ErrHasOtherEntries) {
		return fmt.Errorf("%w: add to it with -merge, or name another file", err)
	} else if err != nil {
		return err
	}
	entry, passedOver, err := r.IssueKubeconfig(ctx, a.user, a.server)
	if err != nil {
		return err
	}
	for _, failure := range passedOver {
		cmd.ui.warnf("passed over %s", failure)
	}
	entry.Name += suffix
	saved, err := kubeconfig.Save(a.file, entry, a.merge)
	if err != nil {
		return err
	}
	if saved.Former != "" {
		cmd.ui.warnf("%s was for a cluster with another CA. The old file is now %s", a.file, saved.Former)
	}
	pair, err := entry.Credential.TLS()
	if err != nil {
		return err
	}
	cmd.ui.successf("wrote %s: %s administers %s at %s until %s", a.file, a.user,
		r.Metadata.Name.V,
		entry.Server.Address, pair.Leaf.NotAfter.Local().Format(time.DateOnly))
	cmd.ui.suggestNext("to try it, run", cmd.proc.kubectlCommandLine(a.file, saved)+" get nodes")
	return cmd.cluster.printChange(r, jsonObject{"user": a.user, "file": a.file, "context": saved.Context, "server": entry.Server.Address,
		"expires": pair.Leaf.NotAfter.UTC()})
}

func (p *processEnv) defaultKubeconfigPath(cluster string, merge bool) (string, error) {
	home := p.getenv("HOME")
	if home == "" {
		return "", wrongUsage("you have no home directory: specify a file")
	}
	if merge {
		return filepath.Join(home, ".kube", "config"), nil
	}
	return filepath.Join(home, ".kube", cluster+".kubeconfig"), nil
}

// kubectlCommandLine returns "kubectl" with the flags that select the new kubeconfig file and context.
func (p *processEnv) kubectlCommandLine(file string, saved kubeconfig.SaveResult) string {
	command := "kubectl"
	if usual, _ := p.defaultKubeconfigPath("", true); file != usual || p.getenv("KUBECONFIG") != "" {
		command += " --kubeconfig " + shell.QuoteIfNeeded(file)
	}
	if !saved.Current {
		command += " --context " + shell.QuoteIfNeeded(saved.Context)
	}
	return command
}
