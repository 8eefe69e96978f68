package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/kubeconfig"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
	"muster/internal/terminal"
)

// access are the flags and the argument of gen kubeconfig.
type access struct {
	user, server, file, revoke string
	merge                      bool
}

func (o *options) kubeconfig() *cobra.Command {
	var a access
	c := &cobra.Command{
		Use:   "kubeconfig -spec cluster.yaml [-merge] [FILE]",
		Short: "Give kubectl on this computer the rights of an administrator, for 30 days",
		Long: `kubeconfig makes a key on this computer, lets the cluster sign it for 30 days, and writes a configuration for kubectl:
FILE, by default ~/.kube/CLUSTER.kubeconfig. With -merge it adds a context to FILE, by default ~/.kube/config, and
leaves all others as they are. Run it again before the 30 days are over.

Each person is the user muster:NAME, with a ClusterRoleBinding of that name. -revoke deletes it, which ends the rights
of all their files for good:

  gen kubeconfig -merge
  gen kubeconfig -user bob bob.kubeconfig
  gen kubeconfig -revoke bob

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the cluster refused or did not answer, or anything else.`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongUsage("kubeconfig takes one file, not %d", len(args))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			a.file = strings.Join(args, "")
			if c.Flags().Changed("revoke") {
				return o.revokeAccess(c.Context(), a)
			}
			return o.giveAccess(c.Context(), a)
		},
	}
	o.clusterFlags(c)
	c.Flags().StringVar(&a.user, "user", "", "the person's name (default: your login name)")
	c.Flags().BoolVar(&a.merge, "merge", false, "add a context to a file with other clusters")
	c.Flags().StringVar(&a.server, "server", "", "HOST:PORT at which kubectl reaches the API (default: the endpoint, or a control plane)")
	c.Flags().StringVar(&a.revoke, "revoke", "", "end the rights of the person with this name")
	return c
}

func checkUser(name string) (string, error) {
	name = strings.TrimPrefix(strings.ToLower(name), rendezvous.AccessPrefix)
	var refusal *rendezvous.Error
	if errors.As(rendezvous.CheckUser(name), &refusal) {
		return "", wrongUsage("%s", refusal.Message)
	}
	return name, nil
}

func (o *options) revokeAccess(ctx context.Context, a access) error {
	if a != (access{revoke: a.revoke}) {
		return wrongUsage("-revoke takes a name and writes no file: leave out the rest")
	}
	name, err := checkUser(a.revoke)
	if err != nil {
		return err
	}
	r, err := o.connect()
	if err != nil {
		return err
	}
	defer r.close()
	if err := r.first(r.planes, "end the rights", func(p plane) error {
		_, err := p.Access(ctx, rendezvous.AccessRequest{User: name, Revoke: true})
		return err
	}); err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: %s has no rights any more. Accounts and bindings that they made meanwhile are still there\n", name)
	return nil
}

func (o *options) giveAccess(ctx context.Context, a access) (err error) {
	if a.user == "" {
		login, err := user.Current()
		if err != nil {
			return wrongUsage("your login name is not known: write -user NAME")
		}
		a.user = login.Username[strings.LastIndex(login.Username, `\`)+1:]
	}
	if a.user, err = checkUser(a.user); err != nil {
		return err
	}
	if a.server != "" {
		if _, a.server, err = withPort(a.server, spec.DefaultBindPort); err != nil {
			return wrongUsage("-server: %v", err)
		}
	}
	r, err := o.connect()
	if err != nil {
		return err
	}
	defer r.close()
	entry := kubeconfig.Entry{Name: a.user + "@" + r.Spec.Kubernetes.ClusterName.V}
	if a.file == "" {
		if a.file, err = usualKubeconfig(r.Metadata.Name.V, a.merge); err != nil {
			return err
		}
	}
	if err := kubeconfig.Check(a.file, entry.Name, a.merge); errors.Is(err, kubeconfig.ErrOthers) {
		return fmt.Errorf("%w: add to it with -merge, or name another file", err)
	} else if err != nil {
		return err
	}
	if err := r.first(r.planes, "sign your key", func(p plane) error { return sign(ctx, p, a.user, &entry) }); err != nil {
		return err
	}
	addresses := []string{a.server}
	if a.server == "" {
		addresses = r.apiAddresses()
	}
	if err := o.chooseServer(ctx, &entry, addresses); err != nil {
		return err
	}
	saved, err := kubeconfig.Save(a.file, entry, a.merge)
	if err != nil {
		return err
	}
	pair, err := entry.Credential.TLS()
	if err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: wrote %s: %s administers %s at %s until %s. Try it:\n  %s get nodes\n", a.file, a.user, r.Metadata.Name.V,
		entry.Server.Address, pair.Leaf.NotAfter.Local().Format(time.DateOnly), kubectlFor(a.file, saved))
	return nil
}

func usualKubeconfig(cluster string, merge bool) (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", wrongUsage("you have no home folder: name a file")
	}
	if merge {
		return filepath.Join(home, ".kube", "config"), nil
	}
	return filepath.Join(home, ".kube", cluster+".kubeconfig"), nil
}

// kubectlFor returns kubectl with the flags that it needs to use the new context.
func kubectlFor(file string, saved kubeconfig.Saved) string {
	command := "kubectl"
	if usual, _ := usualKubeconfig("", true); file != usual || os.Getenv("KUBECONFIG") != "" {
		command += " --kubeconfig " + terminal.Word(file)
	}
	if !saved.Current {
		command += " --context " + terminal.Word(saved.Context)
	}
	return command
}

// sign makes a key, and lets a control plane sign it. The key stays on this computer.
func sign(ctx context.Context, p plane, name string, entry *kubeconfig.Entry) error {
	granted, err := p.Access(ctx, rendezvous.AccessRequest{User: name})
	if err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: rendezvous.AccessPrefix + name, Organization: []string{granted.Group}}}, key)
	if err != nil {
		return err
	}
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}))
	if granted, err = p.Access(ctx, rendezvous.AccessRequest{User: name, Request: text}); err != nil {
		return err
	}
	encoded, err := x509.MarshalECPrivateKey(key)
	entry.CA, entry.Credential = []byte(granted.CA), credential.KeyPair{Certificate: []byte(granted.Certificate),
		Key: credential.NewSecret(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: encoded}))}
	return err
}

// apiAddresses returns HOST:PORT of the API, the best first. The endpoint outlives single control planes. Muster's own
// name for it is left out, because only the machines know it.
func (r *running) apiAddresses() (all []string) {
	k := r.Spec.Kubernetes
	if host, _, _ := net.SplitHostPort(k.ControlPlaneEndpoint.V); host != spec.OwnEndpointHost(k.ClusterName.V) {
		all = append(all, k.ControlPlaneEndpoint.V)
	}
	for _, p := range r.planes {
		for _, t := range r.Targets() {
			address := net.JoinHostPort(p.host, strconv.Itoa(t.Kubernetes.APIServer.BindPort.V))
			if t.IsControlPlane() && (p.node == nil || p.node.Name.V == t.Name.V) && !slices.Contains(all, address) {
				all = append(all, address)
			}
		}
	}
	return all
}

// chooseServer gives the entry the first address at which it works.
func (o *options) chooseServer(ctx context.Context, entry *kubeconfig.Entry, addresses []string) (err error) {
	var failures []string
	for _, address := range addresses {
		if entry.Server, err = kubeconfig.Reach(ctx, address, entry.CA); err == nil {
			err = entry.Try(ctx)
		}
		if err == nil {
			for _, failure := range failures {
				fmt.Fprintf(o.stderr, "gen: passed over %s\n", failure)
			}
			return nil
		}
		failures = append(failures, fmt.Sprintf("%s: %v", address, err))
	}
	return fmt.Errorf("kubectl would not work from this computer, so no file is written:\n  %s\nOpen the port of the API for this "+
		"computer, or name an address that it reaches with -server HOST:PORT", strings.Join(failures, "\n  "))
}
