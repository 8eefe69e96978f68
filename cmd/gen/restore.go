package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"muster/internal/backup"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/kubeconfig"
	"muster/internal/node"
	"muster/internal/rendezvous"
	"muster/internal/spec"
	"muster/internal/status"
)

func (o *options) restore() *cobra.Command {
	c := &cobra.Command{
		Use:   "restore -spec cluster.yaml -out out/ FILE",
		Short: "Bring a cluster back from a backup, when all its control planes are lost",
		Long: `restore checks the backup in FILE, and writes documents with which blank control planes wait for it. It says which
machines to boot, sends them the backup, and follows them until they are Ready. Then it writes the ordinary documents
again. Workers that survived come back by themselves. Everything that changed after the backup is lost.

It refuses while a control plane of the cluster answers, and a backup of another cluster or minor version. If it is
interrupted, run it again: it goes on.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 it refused, nothing changed for the time of -timeout, or
anything else.`,
		Args: arguments(1, 1, "one backup"),
		RunE: func(c *cobra.Command, args []string) error {
			if o.spec == standardInput {
				return wrongUsage("restore reads the spec several times: name its file")
			}
			r, err := o.connect()
			if err != nil {
				return err
			}
			defer r.close()
			o.reportedOnce = true
			b, err := o.openBackup(r, args[0])
			if err != nil {
				return err
			}
			defer b.file.Close()
			return (&restoration{o: o, running: r, backup: b, said: map[string]bool{}}).run(c.Context())
		},
	}
	o.clusterFlags(c)
	o.timeoutFlag(c)
	c.Flags().StringVar(&o.out, "out", usualOut, "folder to write")
	return c
}

// restoration is one run of gen restore.
type restoration struct {
	*running
	o      *options
	backup checkedBackup
	mark   backup.Mark
	// sent is true when a machine has the backup. From then on the cluster that answers is the restored one.
	sent bool
	said map[string]bool
}

func (r *restoration) run(ctx context.Context) error {
	o := r.o
	if err := r.checkSpec(); err != nil {
		return err
	}
	r.mark = backup.Mark{SHA256: r.backup.sha256, Size: r.backup.size, Began: o.now().Unix()}
	if begun := o.project().Mark(); begun.SHA256 == r.mark.SHA256 {
		r.mark = begun
	}
	if err := r.refuseRunning(ctx, r.askAll(ctx)); err != nil {
		return err
	}
	result, err := o.writeRestore(ctx, &r.mark, r.checkEncryption)
	if err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: wrote %s. Keep the old control planes off for good. Boot these with blank disks, in any order:\n", o.out)
	for _, m := range result.Machines {
		if m.Target.IsControlPlane() {
			fmt.Fprintf(o.stderr, "  %s (%s) gets %s\n", m.Config.Name, m.Target.Node.Address.V, o.documentOf(m))
		}
	}
	view, err := o.follow(ctx, r.running, r.planeNames(), func(w *status.Watch, answers []answer) error { return r.send(ctx, w, answers) })
	if err != nil {
		return fmt.Errorf("%w\nThe restore is not finished. The same command goes on with it", err)
	}
	if _, err := o.writeRestore(ctx, nil, nil); err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: %s is back, and %s has the ordinary documents again. What is left to do:\n", r.Metadata.Name.V, o.out)
	for _, line := range r.leftToDo(view) {
		fmt.Fprintf(o.stderr, "  - %s\n", line)
	}
	return nil
}

func (r *restoration) checkSpec() error {
	k := r.Spec.Kubernetes
	is, _ := kube.Parse(k.Version.V) // the rules refuse other texts
	if !strings.HasPrefix(r.backup.Kubernetes, "v"+is.MinorNumber()+".") {
		return fmt.Errorf("the backup is of Kubernetes %s, and the spec has %s: write kubernetes: {version: %[1]s}, and upgrade when the "+
			"cluster is back", r.backup.Kubernetes, is)
	}
	if k.DryRun.V {
		return errors.New("with kubernetes.dryRun no machine restores anything: leave it out")
	}
	return nil
}

// checkEncryption refuses documents whose API server could not read the Secrets of the backup. The control planes take the
// file itself from the backup.
func (r *restoration) checkEncryption(result *generate.Result) error {
	e := r.backup.Encryption
	extract := fmt.Sprintf("%s | age -d -i - %s | tar -xz encryption.yaml", r.o.command("backup", "-key"), r.backup.file.Name())
	for _, m := range result.Machines {
		if e.Flag == "" || !m.Target.IsControlPlane() {
			continue
		}
		if !slices.ContainsFunc(m.Config.Files, func(f node.File) bool {
			return bytes.Contains(f.Contents, []byte("encryption-provider-config")) && bytes.Contains(f.Contents, []byte(e.Flag))
		}) {
			return fmt.Errorf("the backup's Secrets are encrypted at rest with %s, and the spec does not tell the API server of that "+
				"file: add it as docs/recipes.md says under \"Secrets encrypted at rest\". This takes the file out of the backup:\n  %s",
				e.Flag, extract)
		}
		if slices.ContainsFunc(m.Config.Files, func(f node.File) bool {
			return f.Path == e.Path && !bytes.Equal(f.Contents, r.backup.EncryptionFile.Reveal())
		}) {
			fmt.Fprintf(r.o.stderr, "gen: the spec has another %s than the backup. The restored control planes take that of the backup. "+
				"Put it into the spec before you add further ones:\n  %s\n", e.Path, extract)
			break
		}
	}
	return nil
}

// ours reports whether a machine has booted with a document of this restore.
func (r *restoration) ours(a answer) bool {
	return a.err == nil && a.health.Restore.Began == r.mark.Began
}

// foreign reports whether a control plane runs that does not belong to this restore.
func (r *restoration) foreign(a answer) bool {
	return a.err == nil && !r.ours(a) || rendezvous.LacksCall(a.err)
}

// refuseRunning returns an error if a cluster answers before any machine has the backup. It also asks at the addresses
// that the control planes had at the time of the backup.
func (r *restoration) refuseRunning(ctx context.Context, answers []answer) error {
	if r.sent = r.sent || slices.ContainsFunc(answers, func(a answer) bool { return r.ours(a) && !a.health.Restore.Waits }); r.sent {
		return nil
	}
	const advice = "A restore is for a cluster whose control planes are all lost, and a second cluster would fight with the first. If " +
		"you want to go back to the backup, switch all control planes off first. docs/repair.md says what to do if only some are lost"
	if i := slices.IndexFunc(answers, r.foreign); i >= 0 {
		return fmt.Errorf("%s answers, and has not booted with a document of this restore. %s", answers[i].plane, advice)
	}
	addresses := r.apiAddresses()
	_, port, _ := net.SplitHostPort(r.backup.Endpoint)
	for _, old := range r.backup.Addresses {
		if address := net.JoinHostPort(old, port); len(r.o.via) == 0 && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	silence := make([]error, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { _, silence[i] = kubeconfig.Reach(ctx, address, r.backup.PKI["ca.crt"].Reveal()) })
	}
	asking.Wait()
	if i := slices.Index(silence, nil); i >= 0 {
		return fmt.Errorf("the API of the cluster answers at %s. %s", addresses[i], advice)
	}
	return nil
}

// send gives the backup to each machine that waits for it. Any of them can then restore it, and the others join.
func (r *restoration) send(ctx context.Context, w *status.Watch, answers []answer) error {
	sayOnce := func(format string, args ...any) {
		if line := "gen: " + fmt.Sprintf(format, args...); !r.said[line] {
			r.said[line] = true
			w.Say(r.o.stderr, line)
		}
	}
	for _, a := range answers {
		if r.foreign(a) {
			sayOnce("the machine at %s has an ordinary document or an old disk: switch it off, and boot it blank with its new document",
				a.host)
		}
		if !r.ours(a) || !a.health.Restore.Waits {
			continue
		}
		if err := r.refuseRunning(ctx, answers); err != nil {
			return err
		}
		identity, err := backup.Identity(r.authority.BackupKey())
		if err != nil {
			return err
		}
		key, err := backup.FileKey(r.backup.reader(), identity)
		if err != nil {
			return err
		}
		switch err := a.Restore(ctx, key, r.backup.reader()); {
		case err == nil:
			r.sent = true
			w.Say(r.o.stderr, "gen: "+a.health.Node+" has the backup")
		case rendezvous.CodeOf(err) == rendezvous.CodeUnavailable:
			sayOnce("sending the backup is tried again: %v", err)
		default:
			return err
		}
	}
	return nil
}

func (r *restoration) leftToDo(view status.View) []string {
	o := r.o
	lines := []string{
		"see the workers come back: " + o.command("status", "-wait"),
		"for each worker that was lost too, before it boots blank: " + o.command("reopen", "NAME"),
		"repeat every gen revoke, and take back again the rights and tokens that were taken back after the backup",
	}
	var gone []string
	for _, n := range view.Nodes {
		if n.Role == spec.ControlPlane && !slices.Contains(r.planeNames(), n.Name) {
			gone = append(gone, n.Name)
		}
	}
	if len(gone) > 0 {
		lines = append(lines, "remove the control planes that are no longer in the spec: kubectl delete node "+strings.Join(gone, " "))
	}
	k := r.Spec.Kubernetes
	host, _, _ := net.SplitHostPort(k.ControlPlaneEndpoint.V)
	var added []string
	for _, n := range r.ControlPlanes() {
		if address := n.Address.V.String(); !slices.Contains(r.backup.Addresses, address) {
			added = append(added, address)
		}
	}
	switch {
	case k.ControlPlaneEndpoint.V != r.backup.Endpoint:
		lines = append(lines,
			fmt.Sprintf("workers and kube-proxy still look for the API at %s: let that lead to the new control planes, or "+
				"change it in /etc/kubernetes/kubelet.conf and in the ConfigMap kube-proxy", r.backup.Endpoint))
	case host == spec.OwnEndpointHost(k.ClusterName.V) && len(added) > 0:
		lines = append(lines, fmt.Sprintf("workers know only the old addresses: in /etc/hosts of each, let %s be %s, and then run "+
			"kubectl -n kube-system rollout restart daemonset kube-proxy", host, strings.Join(added, " and ")))
	}
	return lines
}
