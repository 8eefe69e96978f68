package operate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"muster/internal/backup"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/kubeconfig"
	"muster/internal/node"
	"muster/internal/rendezvous"
	"muster/internal/spec"
	"muster/internal/status"
)

// Restoring is what a restore needs from its caller.
type Restoring struct {
	Waiting
	Backup Backup
	// Begun is the mark in the output folder. If it is that of this backup, the restore goes on.
	Begun backup.Mark
	// Write writes the output folder as project.Project.WriteRestore does.
	Write func(ctx context.Context, mark *backup.Mark, check func(*generate.Result) error) (*generate.Result, error)
	// Boot is called when the control planes can be booted with what was written.
	Boot func(*generate.Result)
	// Say shows a line to people.
	Say func(line string)
}

// restoration is one run of Restore.
type restoration struct {
	*Cluster
	Restoring
	mark backup.Mark
	// sent is true when a machine has the backup. From then on the cluster that answers is the restored one.
	sent bool
	said map[string]bool
}

// Restore brings the cluster back on blank control planes, and returns what people have still to do. It refuses while the
// old cluster answers. If it is interrupted, it can be called again.
func (c *Cluster) Restore(ctx context.Context, with Restoring) (leftToDo []string, err error) {
	r := &restoration{Cluster: c, Restoring: with, said: map[string]bool{}}
	if err := r.checkSpec(); err != nil {
		return nil, err
	}
	r.mark = backup.Mark{SHA256: r.Backup.sha256, Size: r.Backup.size, Began: c.options.Now().Unix()}
	if r.Begun.SHA256 == r.mark.SHA256 {
		r.mark = r.Begun
	}
	if err := r.refuseRunning(ctx, c.askAll(ctx)); err != nil {
		return nil, err
	}
	result, err := r.Write(ctx, &r.mark, r.checkEncryption)
	if err != nil {
		return nil, err
	}
	r.Boot(result)
	view, err := c.follow(ctx, r.Waiting, c.planeNames(), func(answers []answer) error { return r.send(ctx, answers) })
	if err != nil {
		return nil, fmt.Errorf("%w\nThe restore is not finished. The same command goes on with it", err)
	}
	if _, err := r.Write(ctx, nil, nil); err != nil {
		return nil, err
	}
	return r.leftToDo(view), nil
}

func (r *restoration) checkSpec() error {
	k := r.Spec.Kubernetes
	is, _ := kube.Parse(k.Version.V) // the rules refuse other texts
	if !strings.HasPrefix(r.Backup.Kubernetes, "v"+is.MinorNumber()+".") {
		return fmt.Errorf("the backup is of Kubernetes %s, and the spec has %s: write kubernetes: {version: %[1]s}, and upgrade when the "+
			"cluster is back", r.Backup.Kubernetes, is)
	}
	if k.DryRun.V {
		return errors.New("with kubernetes.dryRun no machine restores anything: leave it out")
	}
	return nil
}

// checkEncryption refuses documents whose API server could not read the Secrets of the backup. The control planes take the
// file itself from the backup.
func (r *restoration) checkEncryption(result *generate.Result) error {
	e := r.Backup.Encryption
	extract := fmt.Sprintf("%s | age -d -i - %s | tar -xz encryption.yaml", r.options.Command("backup", "-key"), r.Backup.Path)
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
			return f.Path == e.Path && !bytes.Equal(f.Contents, r.Backup.EncryptionFile.Reveal())
		}) {
			r.Say(fmt.Sprintf("the spec has another %s than the backup. The restored control planes take that of the backup. "+
				"Put it into the spec before you add further ones:\n  %s", e.Path, extract))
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
	_, port, _ := net.SplitHostPort(r.Backup.Endpoint)
	for _, old := range r.Backup.Addresses {
		if address := net.JoinHostPort(old, port); len(r.options.Via) == 0 && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	silence := make([]error, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { _, silence[i] = kubeconfig.Reach(ctx, address, r.Backup.PKI["ca.crt"].Reveal()) })
	}
	asking.Wait()
	if i := slices.Index(silence, nil); i >= 0 {
		return fmt.Errorf("the API of the cluster answers at %s. %s", addresses[i], advice)
	}
	return nil
}

// send gives the backup to each machine that waits for it. Any of them can then restore it, and the others join.
func (r *restoration) send(ctx context.Context, answers []answer) error {
	sayOnce := func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); !r.said[line] {
			r.said[line] = true
			r.Say(line)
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
		key, err := backup.FileKey(r.Backup.reader(), identity)
		if err != nil {
			return err
		}
		switch err := a.Restore(ctx, key, r.Backup.reader()); {
		case err == nil:
			r.sent = true
			r.Say(a.health.Node + " has the backup")
		case rendezvous.CodeOf(err) == rendezvous.CodeUnavailable:
			sayOnce("sending the backup is tried again: %v", err)
		default:
			return err
		}
	}
	return nil
}

func (r *restoration) leftToDo(view status.View) []string {
	lines := []string{
		"see the workers come back: " + r.options.Command("status", "-wait"),
		"for each worker that was lost too, before it boots blank: " + r.options.Command("reopen", "NAME"),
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
		if address := n.Address.V.String(); !slices.Contains(r.Backup.Addresses, address) {
			added = append(added, address)
		}
	}
	switch {
	case k.ControlPlaneEndpoint.V != r.Backup.Endpoint:
		lines = append(lines,
			fmt.Sprintf("workers and kube-proxy still look for the API at %s: let that lead to the new control planes, or "+
				"change it in /etc/kubernetes/kubelet.conf and in the ConfigMap kube-proxy", r.Backup.Endpoint))
	case host == spec.OwnEndpointHost(k.ClusterName.V) && len(added) > 0:
		lines = append(lines, fmt.Sprintf("workers know only the old addresses: in /etc/hosts of each, let %s be %s, and then run "+
			"kubectl -n kube-system rollout restart daemonset kube-proxy", host, strings.Join(added, " and ")))
	}
	return lines
}
