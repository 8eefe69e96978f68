package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/node"
	"muster/internal/operate/status"
	"muster/internal/plan"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/client"
	"muster/internal/spec"
)

// Restoring is what a restore needs from its caller.
type Restoring struct {
	Waiting
	Backup Backup
	// Begun is the mark in the output folder. If it is that of this backup, the restore goes on.
	Begun backup.RestoreMarker
	// Write writes the output folder as project.Project.WriteRestore does.
	Write func(ctx context.Context, mark *backup.RestoreMarker, check func(*generate.Result) error) (*generate.Result, error)
	// Boot is called when the control planes can be booted with what was written.
	Boot func(*generate.Result)
	// RevokeOld revokes the credentials of a backup that has earlier secrets. It is nil for any other backup.
	RevokeOld func(context.Context) error
	// Say shows a line to people.
	Say func(line string)
}

// restoration is one run of Restore.
type restoration struct {
	*Cluster
	Restoring
	mark backup.RestoreMarker
	// sent is true when a machine has the backup. From then on the cluster that answers is the restored one.
	sent bool
	said map[string]bool
}

// Restore brings the cluster back on blank control planes, and returns what people have still to do. It refuses while the
// old cluster answers. If it is interrupted, it can be called again. If only the revocation fails, it returns both
// the list and the error.
func (c *Cluster) Restore(ctx context.Context, with Restoring) (leftToDo []string, err error) {
	r, err := c.newRestoration(with)
	if err != nil {
		return nil, err
	}
	if err := r.refuseRunning(ctx, c.askAll(ctx)); err != nil {
		return nil, err
	}
	result, err := r.Write(ctx, &r.mark, r.checkEncryption)
	if err != nil {
		return nil, err
	}
	r.warn(result)
	r.Boot(result)
	view, err := c.follow(ctx, r.Waiting, c.planeNames(), nil, func(answers []answer) error { return r.send(ctx, answers) })
	if err != nil {
		return nil, fmt.Errorf("%w\nThe restore is not finished. Run the same command to resume it", err)
	}
	failure := r.revokeOldAccess(ctx)
	if failure != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("%w\nThe restore is not finished. Run the same command to resume it", context.Cause(ctx))
	}
	if _, err := r.Write(ctx, nil, nil); err != nil {
		return nil, errors.Join(err, failure)
	}
	return r.leftToDo(view), failure
}

func (r *restoration) revokeOldAccess(ctx context.Context) error {
	if r.RevokeOld == nil {
		return nil
	}
	err := r.RevokeOld(ctx)
	if err == nil {
		return nil
	}
	if r.Backup.ReplacesCAs() && ctx.Err() == nil { // the new CAs have invalidated the kubeconfigs
		r.Say(fmt.Sprintf("warning: the backup's join tokens may still work, and its secrets are not recorded as retired: %v", err))
		return nil
	}
	fix := "run this, with -server HOST:PORT if the API has another address:\n  " +
		r.options.Hints.Command("apply", "-old-secrets", r.original().owner.options.Secrets)
	if version, _ := kube.Parse(r.Spec.Kubernetes.Version.V); !version.SupportsGenApply() { // the rules refuse other texts
		fix = "run this on a control plane, and see kubeadm token list:\n  kubectl --kubeconfig /etc/kubernetes/admin.conf " +
			"delete clusterrolebindings -l app.kubernetes.io/managed-by=muster"
	}
	return fmt.Errorf("the backup's kubeconfigs and join tokens may still work: %w\nTo revoke them, %s", err, fix)
}

// newRestoration checks the spec against the backup, and chooses the mark.
func (c *Cluster) newRestoration(with Restoring) (*restoration, error) {
	r := &restoration{Cluster: c, Restoring: with, said: map[string]bool{}}
	if err := r.checkSpec(); err != nil {
		return nil, err
	}
	r.mark = backup.RestoreMarker{SHA256: r.Backup.sha256, Size: r.Backup.size, Began: c.options.Now().Unix()}
	if r.Begun.SHA256 == r.mark.SHA256 {
		r.mark = r.Begun
	}
	r.mark.Encryption = backup.Encryption{Flag: r.Backup.Encryption.Flag} // the plan adds each machine's path
	return r, nil
}

func (r *restoration) checkSpec() error {
	k := r.Spec.Kubernetes
	is, _ := kube.Parse(k.Version.V) // the rules refuse other texts
	if !strings.HasPrefix(r.Backup.Kubernetes, "v"+is.MinorNumber()+".") {
		return fmt.Errorf("the backup is from Kubernetes %s, and the spec has %s: set kubernetes: {version: %[1]s}, and upgrade when the "+
			"cluster is back", r.Backup.Kubernetes, is)
	}
	if k.DryRun.V {
		return errors.New("with kubernetes.dryRun no machine restores anything: remove that field")
	}
	revoked := r.Revocations().Nodes
	if r.Backup.Revoked != nil {
		revoked = append(revoked, r.Backup.Revoked.Nodes...)
	}
	for _, name := range r.planeNames() {
		if slices.Contains(revoked, name) {
			return fmt.Errorf("the control plane %s was revoked, and would get the same credential again: remove it from the spec, or "+
				"rename it", name)
		}
	}
	return nil
}

// warn says what people should know before the machines boot. The networks are no reason to refuse, because patches may
// change them.
func (r *restoration) warn(result *generate.Result) {
	original := r.original()
	if path, made := original.owner.latestNextTo(original.Backup); path != original.Path {
		r.Say(fmt.Sprintf("warning: %s is a later backup, of %s. If you meant that one, run this again with it before the machines boot",
			terminal.Masked(path), moment(made)))
	}
	was, is := r.Backup.Networks, r.Spec.Kubernetes.Networking
	for _, n := range [][3]string{
		{"podSubnet", was.PodSubnet, strings.Join(is.PodSubnet.V.Parts(), ",")},
		{"serviceSubnet", was.ServiceSubnet, strings.Join(is.ServiceSubnet.V.Parts(), ",")},
		{"dnsDomain", was.DNSDomain, is.DNSDomain.V},
	} {
		if n[1] != "" && n[1] != n[2] {
			r.Say(fmt.Sprintf("warning: kubernetes.networking.%s is %s in the backup and %s in the spec, so the control planes will not "+
				"match the restored objects: set the backup's value, and run this again before they boot", n[0], n[1], n[2]))
		}
	}
	if slices.ContainsFunc(result.Machines, func(m plan.Machine) bool {
		return m.Target.IsControlPlane() && len(m.Target.Commands.After.Items) > 0
	}) {
		r.Say("commands.after run again on the control planes, with MUSTER_RESTORED=true")
	}
}

// checkEncryption refuses user-data whose API server could not read the Secrets of the backup. The control planes take the
// file itself from the backup.
func (r *restoration) checkEncryption(result *generate.Result) error {
	e := r.Backup.Encryption
	// With -k, tar leaves a file of that name, which may be the user's only copy of another key.
	extract := fmt.Sprintf("%s | age -d -i - %s | tar -xzk encryption.yaml", r.keyCommand(), shell.QuoteIfNeeded(r.original().Path))
	for _, m := range result.Machines {
		if e.Flag == "" || !m.Target.IsControlPlane() {
			continue
		}
		var own backup.RestoreMarker
		if err := json.Unmarshal(contentsOf(m, backup.RestoreMarkerPath), &own); err != nil {
			return fmt.Errorf("the mark of %s: %w", m.Config.Name, err)
		}
		if own.Encryption.Path == "" {
			return fmt.Errorf("the backup's Secrets are encrypted at rest with %s, and the spec does not pass that file to the API "+
				"server: add it (see \"Secrets encrypted at rest\" in docs/recipes.md). To extract the file from the backup, run:\n  %s",
				terminal.Masked(e.Flag), extract)
		}
		if given := contentsOf(m, own.Encryption.Path); given != nil && !bytes.Equal(given, r.Backup.EncryptionFile.Reveal()) {
			r.sayOnce("the spec has another %s than the backup. The restored control planes use the backup's. Copy it into the spec "+
				"before you add more control planes: %s", own.Encryption.Path, extract)
		}
	}
	return nil
}

// contentsOf returns one of a machine's files, or nil.
func contentsOf(m plan.Machine, path string) []byte {
	if i := slices.IndexFunc(m.Config.Files, func(f node.File) bool { return f.Path == path }); i >= 0 {
		return m.Config.Files[i].Contents
	}
	return nil
}

func (r *restoration) sayOnce(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !r.said[line] {
		r.said[line] = true
		r.Say(line)
	}
}

// ours reports whether a machine has booted with the user-data of this restore.
func (r *restoration) ours(a answer) bool {
	return a.err == nil && a.health.Restore.Began == r.mark.Began
}

// foreign reports whether a control plane runs that does not belong to this restore.
func (r *restoration) foreign(a answer) bool {
	return (a.err == nil && !r.ours(a)) || rendezvous.IsUnknownCall(a.err)
}

const secondCluster = "A restore is for a cluster whose control planes are all lost, and a second cluster would conflict with the first. " +
	"To roll back to the backup, power off all control planes first. If only some are lost, see " +
	`docs/lost-quorum.md`

// refuseRunning returns an error if a cluster answers this computer before any machine has the backup.
func (r *restoration) refuseRunning(ctx context.Context, answers []answer) error {
	if r.sent = r.sent || slices.ContainsFunc(answers,
		func(a answer) bool { return r.ours(a) && !a.health.Restore.WaitsForBackup }); r.sent {
		return nil
	}
	if i := slices.IndexFunc(answers, r.foreign); i >= 0 {
		return fmt.Errorf("%s answers, and has not booted with the user-data of this restore. %s", answers[i].plane, secondCluster)
	}
	lost := r.lostCluster()
	if found := client.FindAPIServer(ctx, append(r.APIAddresses(), lost.Addresses...), []byte(lost.CA)); found != "" {
		return fmt.Errorf("the API of the cluster answers at %s. %s", found, secondCluster)
	}
	return nil
}

// lostCluster says how the API of the backup's cluster is known, and where it was.
func (r *restoration) lostCluster() rendezvous.ProbeRequest {
	lost := rendezvous.ProbeRequest{CA: string(r.original().PKI["ca.crt"].Reveal())}
	host, endpointPort, _ := net.SplitHostPort(r.Backup.Endpoint)
	if port, err := strconv.Atoi(endpointPort); err == nil {
		lost.Ports = append(lost.Ports, port)
		if host != spec.OwnEndpointHost(r.Spec.Kubernetes.ClusterName.V) {
			lost.Addresses = append(lost.Addresses, r.Backup.Endpoint)
		}
	}
	for _, t := range r.Targets() {
		if port := t.Kubernetes.APIServer.BindPort.V; t.IsControlPlane() && !slices.Contains(lost.Ports, port) {
			lost.Ports = append(lost.Ports, port)
		}
	}
	for _, address := range r.Backup.Addresses {
		for _, port := range lost.Ports {
			lost.Addresses = append(lost.Addresses, net.JoinHostPort(address, strconv.Itoa(port)))
		}
	}
	return lost
}

// refuseHeard returns an error if a machine that waits hears the lost cluster. Behind a forwarded port or a firewall this
// computer cannot.
func (r *restoration) refuseHeard(ctx context.Context, a answer) error {
	if r.sent {
		return nil
	}
	probe, err := a.Probe(ctx, r.lostCluster())
	switch {
	case rendezvous.IsUnknownCall(err):
		r.sayOnce("%s has the rendezvous of an earlier release, so only this computer has looked for the old cluster", a.health.Node)
		return nil
	case probe.Found != "":
		return fmt.Errorf("the API of the cluster answers %s at %s. %s", a.health.Node, terminal.Masked(probe.Found), secondCluster)
	}
	return err
}

// send gives the backup to each machine that waits for it. Any of them can then restore it, and the others join.
func (r *restoration) send(ctx context.Context, answers []answer) error {
	for _, a := range answers {
		if r.foreign(a) {
			r.sayOnce("the machine at %s has ordinary user-data or an old disk: power it off, and boot it with a blank disk and its new "+
				"user-data", a.host)
		}
		if !r.ours(a) || !a.health.Restore.WaitsForBackup {
			continue
		}
		if err := r.refuseRunning(ctx, answers); err != nil {
			return err
		}
		identity, err := backup.ParseIdentity(r.authority.BackupKey())
		if err != nil {
			return err
		}
		key, err := backup.ExtractFileKey(r.Backup.reader(), identity)
		if err != nil {
			return err
		}
		send := func() error {
			if err := r.refuseHeard(ctx, a); err != nil {
				return err
			}
			return a.Restore(ctx, key, r.Backup.reader())
		}
		switch err := send(); {
		case err == nil:
			r.sent = true
			r.Say(a.health.Node + " has the backup")
		case rendezvous.CodeOf(err) == rendezvous.CodeUnavailable:
			r.sayOnce("sending the backup is tried again: %v", err)
		default:
			return err
		}
	}
	return nil
}

// removedSince returns the Nodes that the spec lacks. A restored record names no pool, so with pools a worker counts only
// if it is revoked.
func (r *restoration) removedSince(view status.ClusterView) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(view.Ready())) {
		inSpec := slices.ContainsFunc(r.Spec.Nodes.Items, func(n spec.Node) bool { return n.Name.V == name })
		inNoPool := slices.ContainsFunc(view.Nodes, func(n rendezvous.Node) bool {
			return n.Name == name && (n.Role == spec.ControlPlane || n.Revoked)
		})
		if !inSpec && (inNoPool || len(r.Spec.Pools.Items) == 0) {
			names = append(names, name)
		}
	}
	return names
}

// addedSince returns the spec's workers that have no Node. A kubelet registers its Node only when it starts, and
// that Node gets another pod subnet.
func (r *restoration) addedSince(view status.ClusterView) (names []string) {
	nodes := view.Ready()
	for _, n := range r.Spec.Nodes.Items {
		if _, has := nodes[n.Name.V]; !has && n.Role.V != spec.ControlPlane {
			names = append(names, n.Name.V)
		}
	}
	return names
}

// afterSameCAs lists what the user has to do about the workers and kubeconfigs that a restored cluster still accepts.
func (r *restoration) afterSameCAs(view status.ClusterView, replaceCommand string) (lines []string) {
	if r.original().owner != r.Cluster {
		lines = append(lines, "issue new kubeconfigs for everybody who stays: "+r.options.Hints.Command("kubeconfig"))
	}
	for _, name := range r.addedSince(view) {
		lines = append(lines, name+" is not in the backup; if it has joined since, reboot it")
	}
	if !r.Spec.CNI.UsesFlannel() {
		lines = append(lines, "reboot each worker that was replaced since the backup, because its pod subnet may have changed")
	}
	return append(lines,
		"see the workers come back: "+r.options.Hints.Command("status", "-wait"),
		"for each worker that was lost too, before it boots blank: "+replaceCommand)
}

func (r *restoration) leftToDo(view status.ClusterView) []string {
	version, _ := kube.Parse(r.Spec.Kubernetes.Version.V) // the rules refuse other texts
	replace, admit := r.options.Hints.Command("reopen", "NAME"), r.options.Hints.Command("reopen", "NAME")
	if version.SupportsGenApply() {
		replace, admit = r.options.Hints.Command("remove", "-off", "NAME"), r.options.Hints.Command("apply")
	}
	lines := r.afterSameCAs(view, replace)
	if r.Backup.ReplacesCAs() {
		lines = r.afterNewCAs()
	}
	for _, name := range r.removedSince(view) {
		removal := "kubectl delete node " + name
		if version.SupportsGenApply() {
			removal = r.options.Hints.Command("remove", "-off", name)
		}
		lines = append(lines, name+" is in the backup, but no longer in the spec; if it will not return, run: "+removal)
	}
	lines = append(lines,
		"when the workers are back, apply the spec to them and the add-ons: "+r.options.Hints.Command("apply"),
		"then try new pods on every node: "+r.options.Hints.Command("status", "-check", "-pods"),
		"revoke again the rights and tokens that were revoked after "+moment(r.Backup.Time)+
			", and the nodes and pools that neither the backup nor the spec lists as revoked",
		"before a control plane that you add from now on boots: "+admit)
	k := r.Spec.Kubernetes
	host, port, _ := net.SplitHostPort(k.ControlPlaneEndpoint.V)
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
		if r.Spec.CNI.UsesFlannel() {
			lines = append(lines, "if you change it, tell flannel too: kubectl -n kube-flannel set env daemonset/kube-flannel-ds "+
				"KUBERNETES_SERVICE_HOST="+host+" KUBERNETES_SERVICE_PORT="+port)
		}
	case host == spec.OwnEndpointHost(k.ClusterName.V) && len(added) > 0:
		lines = append(lines, fmt.Sprintf("workers know only the old addresses: in /etc/hosts of each, let %s be %s, and then run "+
			"kubectl -n kube-system rollout restart daemonset kube-proxy", host, strings.Join(added, " and ")))
		if r.Spec.CNI.UsesFlannel() {
			lines = append(lines, "restart flannel too: kubectl -n kube-flannel rollout restart daemonset kube-flannel-ds")
		}
	}
	return lines
}
