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

// UpConfig holds the options and callbacks for Up.
type UpConfig struct {
	Project *project.Project
	// Start holds the user's options. Up fills in the fields that depend on the spec and its secrets.
	Start vm.UpOptions
	// RealStorage keeps backup.command and network mounts in the boot configs of new machines, and lets all machines
	// reach storage servers.
	RealStorage bool
	// NoHostProxy prevents new machines from using the proxy in the host's environment.
	NoHostProxy bool
	// Backup is the path of a backup to create the cluster from, or empty. Signer is passed to
	// operate.Cluster.OpenBackup.
	Backup, Signer string
	// Options configure the cluster client, including how messages format suggested commands.
	Options operate.Options
	// FindCluster returns the virtual machines of the named cluster.
	FindCluster func(name string) (*vm.Cluster, error)
	// Report calls render, and prints the problems found in the spec.
	Report func(render func(*problem.List) (*generate.Result, error)) (*generate.Result, error)
	// OnNewSecrets is called if the spec had no secrets yet, or asked for their fingerprint. OnBootConfigsWritten is
	// called after the boot configs are written to a directory.
	OnNewSecrets         func(project.SecretsInfo)
	OnBootConfigsWritten func(result *generate.Result, dir string)
	// CheckNewMachines, if set, is called before new machines are created. An error aborts Up.
	CheckNewMachines func(context.Context, NewMachines) error
	// WaitOptions returns the options for waiting until the machines are Ready.
	WaitOptions func(emulated bool) operate.WaitOptions
}

// UpResult describes a virtual cluster whose nodes are all Ready.
type UpResult struct {
	Name  string
	Nodes int
	// Kubeconfig is the path of the kubeconfig file. Saved describes the cluster's entry in that file.
	Kubeconfig string
	Saved      kubeconfig.SaveResult
	// Version is the Kubernetes version. Kubectl is the command that runs kubectl over SSH on KubectlNode; both may be
	// empty.
	Version, KubectlNode, Kubectl string
}

// upRun holds the state of one call of Up.
type upRun struct {
	UpConfig
	cluster  *spec.Cluster
	machines *vm.Cluster
	// bundle holds the spec's secrets, which belong to the real cluster.
	bundle *secrets.Bundle
	// realAddresses are the IP addresses of the real machines, read from the output directory.
	realAddresses []netip.Addr
}

// renderedSpec is the spec as rendered for virtual machines.
type renderedSpec struct {
	result  *generate.Result
	request *vm.Request
	// file is the spec's file name, for use in problems.
	file string
}

// Up renders the spec for virtual machines, starts them, waits until all Nodes are Ready, and writes a kubeconfig. It
// does not modify the real cluster's output directory, but creates the secrets file if it is missing.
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
	if !r.allowsHostNetwork() {
		if err := checkHostNetworkAddons(r.Project, ordinary.result, r.machines); err != nil {
			return UpResult{}, err
		}
	}
	if err := r.checkPrivateCommands(ordinary.result); err != nil {
		return UpResult{}, err
	}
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

// render renders the boot configs in memory. If mark is not nil, the control planes wait for that backup.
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

// existingMachines returns the existing machines, and ignores errors. Up reads the machines again before it changes
// anything, and reports errors then.
func (r *upRun) existingMachines() []vm.Machine {
	machines, err := r.FindCluster(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil
	}
	made, _ := machines.Machines()
	return made
}

// resolveSecrets returns the secrets to render with. It loads the machines first, because a node that is added to
// machines from an earlier release must use their secrets.
func (r *upRun) resolveSecrets(bundle *secrets.Bundle) (_ *secrets.Bundle, err error) {
	r.machines, err = r.FindCluster(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil, err
	}
	_ = r.machines.Load(bundle.Fingerprint()) // Up loads the machines again, after the spec's secretsFingerprint has been checked
	r.Start.SharedSecrets = r.machines.SharesSecrets()
	return SecretsForVMs(r.machines, bundle), nil
}

// startMachines creates the missing machines and starts the stopped ones, but does not wait for them to boot.
func (r *upRun) startMachines(ctx context.Context, made renderedSpec, restoring vm.RestoreInfo) (operate.WaitOptions, error) {
	start := r.Start
	start.SecretsFingerprint = r.bundle.Fingerprint()
	start.RealAddresses = append(start.RealAddresses, r.realAddresses...)
	start.RealStorage = r.RealStorage
	start.PrivateAddons = r.Project.PrivateAddonSource(made.result) != ""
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
