package local

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/operate/kubeconfig"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// UpConfig is what Up needs from its caller.
type UpConfig struct {
	Project *project.Project
	// Start has the user's choices. Up adds what follows from the spec and its secrets.
	Start vm.UpOptions
	// RealStorage keeps backup.command and network mounts in the boot configs of new machines, and lets all machines
	// reach storage servers.
	RealStorage bool
	// NoHostProxy keeps the proxy of the environment from new machines.
	NoHostProxy bool
	// Backup is a file from which the cluster is made, or empty. Signer is as for operate.Cluster.OpenBackup.
	Backup, Signer string
	// Options say how messages name commands.
	Options operate.Options
	// FindCluster returns the machines of the cluster with a name.
	FindCluster func(name string) (*vm.Cluster, error)
	// Report calls render, and shows the problems of the spec.
	Report func(render func(*problem.List) (*generate.Result, error)) (*generate.Result, error)
	// OnNewSecrets is called if the spec had no secrets yet or asked for their fingerprint, and Stored when boot configs
	// were written into a folder.
	OnNewSecrets         func(project.SecretsInfo)
	OnBootConfigsWritten func(result *generate.Result, dir string)
	// CheckNewMachines is called before new machines are made, if it is set. Its error ends Up.
	CheckNewMachines func(context.Context, NewMachines) error
	// WaitOptions says how the machines are followed.
	WaitOptions func(emulated bool) operate.WaitOptions
}

// UpResult describes a cluster whose nodes are all Ready.
type UpResult struct {
	Name  string
	Nodes int
	// Kubeconfig is the file, and Saved its entry for the cluster.
	Kubeconfig string
	Saved      kubeconfig.SaveResult
	// Version is that of Kubernetes. Kubectl works by SSH on KubectlNode, unless that is empty.
	Version, KubectlNode, Kubectl string
}

// upRun is one call of Up.
type upRun struct {
	UpConfig
	cluster  *spec.Cluster
	machines *vm.Cluster
	// bundle has the spec's secrets, which are those of the real cluster.
	bundle *secrets.Bundle
	// realAddresses are those in the output folder.
	realAddresses []netip.Addr
}

// renderedSpec is the spec as virtual machines.
type renderedSpec struct {
	result  *generate.Result
	request *vm.Request
	// file is the name of the spec in problems.
	file string
}

// Up renders the spec for virtual machines, starts them, waits until all are Ready, and writes a kubeconfig. Of the
// real cluster's files it only reads the output folder, and makes the secrets if there are none.
func Up(ctx context.Context, config UpConfig) (UpResult, error) {
	r := &upRun{UpConfig: config}
	ordinary, err := r.render(ctx, nil)
	if err != nil {
		return UpResult{}, err
	}
	r.bundle, err = r.Project.LoadClusterSecrets(r.cluster)
	if err != nil {
		return UpResult{}, err
	}
	if err := r.machines.Load(r.bundle.Fingerprint()); err != nil {
		return UpResult{}, err
	}
	WarnIfSecretsShared(r.machines)
	if err := r.checkNewMachines(ctx, ordinary); err != nil {
		return UpResult{}, err
	}
	if err := r.restoreIfRequested(ctx); err != nil {
		return UpResult{}, err
	}
	waiting, err := r.startMachines(ctx, ordinary, vm.RestoreInfo{})
	if err != nil {
		return UpResult{}, err
	}
	cluster, err := Connect(r.cluster, r.bundle, r.machines, r.Options)
	if err != nil {
		return UpResult{}, err
	}
	defer cluster.Close()
	entry, err := cluster.WaitForLocalCluster(ctx, waiting, vm.KubeconfigUser)
	if err != nil {
		return UpResult{}, fmt.Errorf("%w\nThe machines keep running: %s shows one, and %s stops them", err,
			r.machines.Command("console", "NODE"), r.machines.Command("down"))
	}
	ready := UpResult{Name: r.machines.Name, Nodes: len(r.cluster.Spec.Nodes.Items), Kubeconfig: r.machines.KubeconfigPath()}
	ready.Version = r.cluster.Spec.Kubernetes.Version.V
	ready.KubectlNode, ready.Kubectl = ordinary.request.FindKubectlNode()
	merge := errors.Is(kubeconfig.CheckCanSave(ready.Kubeconfig, entry.Name, false), kubeconfig.ErrHasOtherEntries)
	ready.Saved, err = kubeconfig.Save(ready.Kubeconfig, entry, merge)
	return ready, err
}

// render makes the boot configs in memory. With a mark the control planes wait for that backup.
func (r *upRun) render(ctx context.Context, mark *backup.RestoreMarker) (made renderedSpec, err error) {
	local := project.LocalOptions{Edit: r.adaptSpec, Emulated: r.needsEmulationSettings, Secrets: r.resolveSecrets, Restore: mark,
		NewCluster: r.Backup == ""}
	var kept project.SecretsInfo
	made.result, err = r.Report(func(problems *problem.List) (result *generate.Result, err error) {
		result, kept, err = r.Project.RenderLocal(ctx, local, problems)
		made.file = problems.File
		if err == nil {
			made.request = vm.NewRequest(result, problems)
		}
		return result, err
	})
	if kept.Fingerprint != "" {
		r.OnNewSecrets(kept)
	}
	return made, err
}

func (r *upRun) adaptSpec(cluster *spec.Cluster, problems *problem.List) {
	r.cluster = cluster
	vm.AddClockSyncService(cluster)
	vm.AdaptDiskSelectors(cluster, problems)
	var err error
	r.realAddresses, err = r.Project.RealClusterAddresses(cluster.Metadata.Name.V)
	if err != nil {
		problems.Noticef(problem.At{}, "the virtual machines may reach real ones that this spec does not list, because %v", err)
	}
	if !r.NoHostProxy {
		r.Start.Proxy = vm.HostProxy(cluster, r.realAddresses...)
	}
	vm.AddProxyToSpec(cluster, r.existingMachines(), r.Start.Proxy)
	if !r.RealStorage {
		vm.RemoveRealStorage(cluster, problems)
	}
}

func (r *upRun) needsEmulationSettings(cluster *spec.Cluster) bool {
	return vm.NeedsEmulationSettings(cluster, r.existingMachines(), r.Start.Host)
}

// existingMachines returns the machines that exist. Up reads them again before it changes anything, and reports errors then.
func (r *upRun) existingMachines() []vm.Machine {
	machines, err := r.FindCluster(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil
	}
	made, _ := machines.Machines()
	return made
}

// resolveSecrets finds the machines, because a node that is added to those of an earlier release needs their secrets.
func (r *upRun) resolveSecrets(bundle *secrets.Bundle) (_ *secrets.Bundle, err error) {
	r.machines, err = r.FindCluster(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil, err
	}
	_ = r.machines.Load(bundle.Fingerprint()) // Up loads them again, after the spec has had its say about the secrets
	r.Start.SharedSecrets = r.machines.SharesSecrets()
	return SecretsForVMs(r.machines, bundle), nil
}

// startMachines makes and starts what is missing, and does not wait for it.
func (r *upRun) startMachines(ctx context.Context, made renderedSpec, restoring vm.RestoreInfo) (operate.WaitOptions, error) {
	start := r.Start
	start.SecretsFingerprint = r.bundle.Fingerprint()
	start.RealAddresses = append(start.RealAddresses, r.realAddresses...)
	start.RealStorage = r.RealStorage
	start.Restoring = restoring
	start.WriteBootConfigs = func(dir string) error {
		if err := r.Project.StoreLocal(ctx, made.result, dir); err != nil {
			return err
		}
		r.OnBootConfigsWritten(made.result, dir)
		return nil
	}
	emulated, err := r.machines.Up(ctx, made.request, start)
	return r.WaitOptions(emulated), err
}
