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

// RestoreOptions holds the backup and the callbacks for a restore.
type RestoreOptions struct {
	WaitOptions
	Backup Backup
	// ExistingMarker is the restore marker found in the output directory. If the marker belongs to this backup, the
	// interrupted restore resumes.
	ExistingMarker backup.RestoreMarker
	// Write writes the output directory, with the same contract as project.Project.WriteRestore.
	Write func(ctx context.Context, mark *backup.RestoreMarker, check func(*generate.Result) error) (*generate.Result, error)
	// OnReadyToBoot is called when the boot configs are written, and the control planes can be booted.
	OnReadyToBoot func(*generate.Result)
	// RevokeOld revokes the old credentials in a backup from before a rotation of the secrets. It is nil for any other
	// backup.
	RevokeOld func(context.Context) error
	// Print prints a line for the user.
	Print func(line string)
}

// restoreRun is the state of one call of Restore.
type restoreRun struct {
	*Cluster
	RestoreOptions
	marker backup.RestoreMarker
	// backupSent is true once a machine has received the backup. From then on, a cluster that answers is assumed to be
	// the restored cluster.
	backupSent bool
	printed    map[string]bool
}

// Restore restores the cluster on blank control planes, and returns the remaining manual steps. It refuses to run
// while the old cluster answers. After an interruption, Restore can be called again. If only the revocation of old
// credentials fails, Restore returns both the steps and the error.
func (c *Cluster) Restore(ctx context.Context, with RestoreOptions) (leftToDo []string, err error) {
	r, err := c.newRestoreRun(with)
	if err != nil {
		return nil, err
	}
	if err := r.checkOldClusterIsDown(ctx, c.queryAllHealth(ctx)); err != nil {
		return nil, err
	}
	result, err := r.Write(ctx, &r.marker, r.checkEncryption)
	if err != nil {
		return nil, err
	}
	r.warnBeforeBoot(result)
	r.OnReadyToBoot(result)
	view, err := c.watchUntilReady(ctx, r.WaitOptions, c.controlPlaneNames(), nil,
		func(answers []healthResponse) error { return r.sendBackup(ctx, answers) })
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
	return r.nextSteps(view), failure
}

func (r *restoreRun) revokeOldAccess(ctx context.Context) error {
	if r.RevokeOld == nil {
		return nil
	}
	err := r.RevokeOld(ctx)
	if err == nil {
		return nil
	}
	if r.Backup.ReplacesCAs() && ctx.Err() == nil { // the new CAs have invalidated the kubeconfigs
		r.Print(fmt.Sprintf("warning: the backup's join tokens may still work, and its secrets are not recorded as retired: %v", err))
		return nil
	}
	fix := "run this, with -server HOST:PORT if the API has another address:\n  " +
		r.options.Hints.Command("apply", "-old-secrets", r.originalBackup().owner.options.Secrets)
	// The error is ignored, because spec validation has checked the version's syntax.
	if version, _ := kube.Parse(r.Spec.Kubernetes.Version.V); !version.SupportsGenApply() {
		fix = "run kubeadm token list and kubeadm token delete on a control plane"
	}
	return fmt.Errorf("the backup's join tokens may still work: %w\nTo revoke them, %s", err, fix)
}

// newRestoreRun checks the spec against the backup, and creates or reuses the restore marker.
func (c *Cluster) newRestoreRun(with RestoreOptions) (*restoreRun, error) {
	r := &restoreRun{Cluster: c, RestoreOptions: with, printed: map[string]bool{}}
	if err := r.checkSpecAgainstBackup(); err != nil {
		return nil, err
	}
	r.marker = backup.RestoreMarker{SHA256: r.Backup.sha256, Size: r.Backup.size, Began: c.options.Now().Unix()}
	if r.ExistingMarker.SHA256 == r.marker.SHA256 {
		r.marker = r.ExistingMarker
	}
	r.marker.Encryption = backup.Encryption{Flag: r.Backup.Encryption.Flag} // package plan adds the file's path on each machine
	return r, nil
}

func (r *restoreRun) checkSpecAgainstBackup() error {
	k := r.Spec.Kubernetes
	is, _ := kube.Parse(k.Version.V) // spec validation has checked the syntax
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
	for _, name := range r.controlPlaneNames() {
		if slices.Contains(revoked, name) {
			return fmt.Errorf("the control plane %s was revoked, and would get the same credential again: remove it from the spec, or "+
				"rename it", name)
		}
	}
	return nil
}

// warnBeforeBoot warns of a newer backup, of network settings that differ from the backup's, and of commands that will
// run again. Different network settings are not an error, because patches may override them.
func (r *restoreRun) warnBeforeBoot(result *generate.Result) {
	original := r.originalBackup()
	if path, made := original.owner.findLatestBackupInDir(original.Backup); path != original.Path {
		r.Print(fmt.Sprintf("warning: %s is a later backup, of %s. If you meant that one, run this again with it before the machines boot",
			terminal.Masked(path), formatLocalTime(made)))
	}
	was, is := r.Backup.Networks, r.Spec.Kubernetes.Networking
	for _, n := range [][3]string{
		{"podSubnet", was.PodSubnet, strings.Join(is.PodSubnet.V.Parts(), ",")},
		{"serviceSubnet", was.ServiceSubnet, strings.Join(is.ServiceSubnet.V.Parts(), ",")},
		{"dnsDomain", was.DNSDomain, is.DNSDomain.V},
	} {
		if n[1] != "" && n[1] != n[2] {
			r.Print(fmt.Sprintf("warning: kubernetes.networking.%s is %s in the backup and %s in the spec, so the control planes will not "+
				"match the restored objects: set the backup's value, and run this again before they boot", n[0], n[1], n[2]))
		}
	}
	if slices.ContainsFunc(result.Machines, func(m plan.Machine) bool {
		return m.Target.IsControlPlane() && len(m.Target.Commands.After.Items) > 0
	}) {
		r.Print("commands.after run again on the control planes, with MUSTER_RESTORED=true")
	}
}

// checkEncryption rejects boot configs whose API server flags would leave the backup's Secrets unreadable. The boot
// configs need not contain the encryption configuration file, because the control planes take it from the backup.
func (r *restoreRun) checkEncryption(result *generate.Result) error {
	e := r.Backup.Encryption
	// tar -k does not overwrite an existing encryption.yaml, which may be the user's only copy of another key.
	extract := fmt.Sprintf("%s | age -d -i - %s | tar -xzk encryption.yaml", r.backupKeyCommand(),
		shell.QuoteIfNeeded(r.originalBackup().Path))
	for _, m := range result.Machines {
		if e.Flag == "" || !m.Target.IsControlPlane() {
			continue
		}
		var own backup.RestoreMarker
		if err := json.Unmarshal(machineFileContents(m, backup.RestoreMarkerPath), &own); err != nil {
			return fmt.Errorf("the mark of %s: %w", m.Config.Name, err)
		}
		if own.Encryption.Path == "" {
			return fmt.Errorf("the backup's Secrets are encrypted at rest with %s, and the spec does not pass that file to the API "+
				"server: add it (see \"Secrets encrypted at rest\" in docs/configure/recipes.md). "+
				"To extract the file from the backup, run:\n  %s",
				terminal.Masked(e.Flag), extract)
		}
		if given := machineFileContents(m, own.Encryption.Path); given != nil && !bytes.Equal(given, r.Backup.EncryptionFile.Reveal()) {
			r.printOnce("the spec has another %s than the backup. The restored control planes use the backup's. Copy it into the spec "+
				"before you add more control planes: %s", own.Encryption.Path, extract)
		}
	}
	return nil
}

// machineFileContents returns the contents of a planned file on a machine, or nil.
func machineFileContents(m plan.Machine, path string) []byte {
	if i := slices.IndexFunc(m.Config.Files, func(f node.File) bool { return f.Path == path }); i >= 0 {
		return m.Config.Files[i].Contents
	}
	return nil
}

func (r *restoreRun) printOnce(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !r.printed[line] {
		r.printed[line] = true
		r.Print(line)
	}
}

// belongsToRestore reports whether a machine has booted with the boot config of this restore.
func (r *restoreRun) belongsToRestore(a healthResponse) bool {
	return a.err == nil && a.health.Restore.Began == r.marker.Began
}

// isOutsideRestore reports whether a control plane is running, but has not booted with the boot config of this
// restore.
func (r *restoreRun) isOutsideRestore(a healthResponse) bool {
	return (a.err == nil && !r.belongsToRestore(a)) || rendezvous.IsUnknownCall(a.err)
}

const secondClusterAdvice = "A restore is for a cluster whose control planes are all lost, " +
	"and a second cluster would conflict with the first. " +
	"To roll back to the backup, power off all control planes first. If only some are lost, see " +
	`docs/operate/backup.md, "Recover from lost etcd quorum"`

// checkOldClusterIsDown returns an error if this computer can reach a running control plane outside this restore, or
// the old cluster's API. The check is skipped once a machine has received the backup.
func (r *restoreRun) checkOldClusterIsDown(ctx context.Context, answers []healthResponse) error {
	if r.backupSent = r.backupSent || slices.ContainsFunc(answers,
		func(a healthResponse) bool { return r.belongsToRestore(a) && !a.health.Restore.WaitsForBackup }); r.backupSent {
		return nil
	}
	if i := slices.IndexFunc(answers, r.isOutsideRestore); i >= 0 {
		return fmt.Errorf("%s answers, and has not booted with the user-data of this restore. %s", answers[i].controlPlaneClient,
			secondClusterAdvice)
	}
	lost := r.oldClusterProbeRequest()
	if found := client.FindAPIServer(ctx, append(r.APIAddresses(), lost.Addresses...), []byte(lost.CA)); found != "" {
		return fmt.Errorf("the API of the cluster answers at %s. %s", found, secondClusterAdvice)
	}
	return nil
}

// oldClusterProbeRequest returns the CA that identifies the old cluster's API, and the addresses and ports at which
// that API may still answer.
func (r *restoreRun) oldClusterProbeRequest() rendezvous.ProbeRequest {
	lost := rendezvous.ProbeRequest{CA: string(r.originalBackup().PKI["ca.crt"].Reveal())}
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

// checkOldClusterFromMachine returns an error if a machine that waits for the backup can reach the old cluster's API.
// This computer may be unable to detect the old cluster through a forwarded port or a firewall.
func (r *restoreRun) checkOldClusterFromMachine(ctx context.Context, a healthResponse) error {
	if r.backupSent {
		return nil
	}
	probe, err := a.Probe(ctx, r.oldClusterProbeRequest())
	switch {
	case rendezvous.IsUnknownCall(err):
		return errors.New(r.rendezvousUpdateHint(a.controlPlaneClient))
	case probe.Found != "":
		return fmt.Errorf("the API of the cluster answers %s at %s. %s", a.health.Node, terminal.Masked(probe.Found), secondClusterAdvice)
	}
	return err
}

// sendBackup uploads the backup to each machine that waits for it. Any of these machines can then restore the backup,
// and the others join.
func (r *restoreRun) sendBackup(ctx context.Context, answers []healthResponse) error {
	for _, a := range answers {
		if r.isOutsideRestore(a) {
			r.printOnce("the machine at %s has ordinary user-data or an old disk: power it off, and boot it with a blank disk and its new "+
				"user-data", a.host)
		}
		if !r.belongsToRestore(a) || !a.health.Restore.WaitsForBackup {
			continue
		}
		if err := r.checkOldClusterIsDown(ctx, answers); err != nil {
			return err
		}
		identity, err := backup.ParseIdentity(r.authority.BackupKey())
		if err != nil {
			return err
		}
		key, err := backup.ExtractFileKey(r.Backup.newReader(), identity)
		if err != nil {
			return err
		}
		send := func() error {
			if err := r.checkOldClusterFromMachine(ctx, a); err != nil {
				return err
			}
			return a.Restore(ctx, key, r.Backup.newReader())
		}
		switch err := send(); {
		case err == nil:
			r.backupSent = true
			r.Print(a.health.Node + " has the backup")
		case rendezvous.CodeOf(err) == rendezvous.CodeUnavailable:
			r.printOnce("sending the backup is tried again: %v", err)
		default:
			return err
		}
	}
	return nil
}

// nodesRemovedSinceBackup returns the restored Nodes that are not in the spec. Restored records do not name their
// pool, so if the spec has pools, a worker is included only if it is revoked.
func (r *restoreRun) nodesRemovedSinceBackup(view status.ClusterView) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(view.NodeReadiness())) {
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

// workersAddedSinceBackup returns the spec's workers that have no Node in the restored cluster. Such a worker needs a
// reboot: a kubelet registers its Node only at startup, and the new Node gets a different pod subnet.
func (r *restoreRun) workersAddedSinceBackup(view status.ClusterView) (names []string) {
	nodes := view.NodeReadiness()
	for _, n := range r.Spec.Nodes.Items {
		if _, has := nodes[n.Name.V]; !has && n.Role.V != spec.ControlPlane {
			names = append(names, n.Name.V)
		}
	}
	return names
}

// nextStepsWithSameCAs lists the manual steps after a restore that keeps the CAs, and so still accepts the old workers
// and kubeconfigs.
func (r *restoreRun) nextStepsWithSameCAs(view status.ClusterView, replaceCommand string) (lines []string) {
	lines = append(lines, "the backup's kubeconfigs are revoked; issue new ones for everybody who stays: "+
		r.options.Hints.Command("kubeconfig"))
	for _, name := range r.workersAddedSinceBackup(view) {
		lines = append(lines, name+" is not in the backup; if it has joined since, reboot it")
	}
	if !r.Spec.CNI.UsesFlannel() {
		lines = append(lines, "reboot each worker that was replaced since the backup, because its pod subnet may have changed")
	}
	return append(lines,
		"see the workers come back: "+r.options.Hints.Command("status", "-wait"),
		"for each worker that was lost too, before it boots blank: "+replaceCommand)
}

func (r *restoreRun) nextSteps(view status.ClusterView) []string {
	version, _ := kube.Parse(r.Spec.Kubernetes.Version.V) // spec validation has checked the syntax
	replace, admit := r.options.Hints.Command("reopen", "NAME"), r.options.Hints.Command("reopen", "NAME")
	if version.SupportsGenApply() {
		replace, admit = r.options.Hints.Command("remove", "-off", "NAME"), r.options.Hints.Command("apply")
	}
	lines := r.nextStepsWithSameCAs(view, replace)
	if r.Backup.ReplacesCAs() {
		lines = r.nextStepsWithNewCAs()
	}
	for _, name := range r.nodesRemovedSinceBackup(view) {
		removal := "kubectl delete node " + name
		if version.SupportsGenApply() {
			removal = r.options.Hints.Command("remove", "-off", name)
		}
		lines = append(lines, name+" is in the backup, but no longer in the spec; if it will not return, run: "+removal)
	}
	lines = append(lines,
		"when the workers are back, apply the spec to them and the add-ons: "+r.options.Hints.Command("apply"),
		"then try new pods on every node: "+r.options.Hints.Command("status", "-check", "-pods"),
		"revoke again your own role bindings and tokens that were revoked after "+formatLocalTime(r.Backup.Time)+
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
