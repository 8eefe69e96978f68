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

// Config is what Up needs from its caller.
type Config struct {
	Project *project.Project
	// Start has the user's choices. Up adds what follows from the spec and its secrets.
	Start vm.Start
	// RealStorage keeps backup.command and network mounts in the boot configs of new machines, and lets all machines
	// reach storage servers.
	RealStorage bool
	// NoHostProxy keeps the proxy of the environment from new machines.
	NoHostProxy bool
	// Backup is a file from which the cluster is made, or empty. Signer is as for operate.Cluster.OpenBackup.
	Backup, Signer string
	// Options say how messages name commands.
	Options operate.Options
	// Find returns the machines of the cluster with a name.
	Find func(name string) (*vm.Cluster, error)
	// Report calls render, and shows the problems of the spec.
	Report func(render func(*problem.List) (*generate.Result, error)) (*generate.Result, error)
	// NewSecrets is called if the spec had no secrets yet or asked for their fingerprint, and Stored when boot configs
	// were written into a folder.
	NewSecrets func(project.SecretsInfo)
	Stored     func(result *generate.Result, folder string)
	// Ask is called before new machines are made, if it is set. Its error ends Up.
	Ask func(context.Context, Fresh) error
	// Waiting says how the machines are followed.
	Waiting func(emulated bool) operate.Waiting
}

// Ready describes a cluster whose nodes are all Ready.
type Ready struct {
	Name  string
	Nodes int
	// Kubeconfig is the file, and Saved its entry for the cluster.
	Kubeconfig string
	Saved      kubeconfig.Saved
	// Version is that of Kubernetes. Kubectl works by SSH on KubectlNode, unless that is empty.
	Version, KubectlNode, Kubectl string
}

// run is one call of Up.
type run struct {
	Config
	cluster  *spec.Cluster
	machines *vm.Cluster
	// bundle has the spec's secrets, which are those of the real cluster.
	bundle *secrets.Bundle
	// realAddresses are those in the output folder.
	realAddresses []netip.Addr
}

// rendering is the spec as virtual machines.
type rendering struct {
	result *generate.Result
	wish   *vm.Request
	// file is the name of the spec in problems.
	file string
}

// Up renders the spec for virtual machines, starts them, waits until all are Ready, and writes a kubeconfig. Of the
// real cluster's files it only reads the output folder, and makes the secrets if there are none.
func Up(ctx context.Context, config Config) (Ready, error) {
	r := &run{Config: config}
	ordinary, err := r.render(ctx, nil)
	if err != nil {
		return Ready{}, err
	}
	r.bundle, err = r.Project.Bundle(r.cluster)
	if err != nil {
		return Ready{}, err
	}
	if err := r.machines.Load(r.bundle.Fingerprint()); err != nil {
		return Ready{}, err
	}
	WarnIfShared(r.machines)
	if err := r.askForFresh(ctx, ordinary); err != nil {
		return Ready{}, err
	}
	if err := r.restoreIfAsked(ctx); err != nil {
		return Ready{}, err
	}
	waiting, err := r.start(ctx, ordinary, vm.Restore{})
	if err != nil {
		return Ready{}, err
	}
	cluster, err := Connect(r.cluster, r.bundle, r.machines, r.Options)
	if err != nil {
		return Ready{}, err
	}
	defer cluster.Close()
	entry, err := cluster.WaitUsable(ctx, waiting, vm.KubeconfigUser)
	if err != nil {
		return Ready{}, fmt.Errorf("%w\nThe machines keep running: %s shows one, and %s stops them", err,
			r.machines.Command("console", "NODE"), r.machines.Command("down"))
	}
	ready := Ready{Name: r.machines.Name, Nodes: len(r.cluster.Spec.Nodes.Items), Kubeconfig: r.machines.Kubeconfig()}
	ready.Version = r.cluster.Spec.Kubernetes.Version.V
	ready.KubectlNode, ready.Kubectl = ordinary.wish.Kubectl()
	merge := errors.Is(kubeconfig.Check(ready.Kubeconfig, entry.Name, false), kubeconfig.ErrOthers)
	ready.Saved, err = kubeconfig.Save(ready.Kubeconfig, entry, merge)
	return ready, err
}

// render makes the boot configs in memory. With a mark the control planes wait for that backup.
func (r *run) render(ctx context.Context, mark *backup.RestoreMarker) (made rendering, err error) {
	local := project.LocalOptions{Edit: r.edit, Emulated: r.emulated, Secrets: r.secrets, Restore: mark, NewCluster: r.Backup == ""}
	var kept project.SecretsInfo
	made.result, err = r.Report(func(problems *problem.List) (result *generate.Result, err error) {
		result, kept, err = r.Project.RenderLocal(ctx, local, problems)
		made.file = problems.File
		if err == nil {
			made.wish = vm.Fit(result, problems)
		}
		return result, err
	})
	if kept.Fingerprint != "" {
		r.NewSecrets(kept)
	}
	return made, err
}

func (r *run) edit(cluster *spec.Cluster, problems *problem.List) {
	r.cluster = cluster
	vm.FollowHostClock(cluster)
	vm.FitSelectors(cluster, problems)
	var err error
	r.realAddresses, err = r.Project.RealClusterAddresses(cluster.Metadata.Name.V)
	if err != nil {
		problems.Noticef(problem.At{}, "the virtual machines may reach real ones that this spec does not list, because %v", err)
	}
	if !r.NoHostProxy {
		r.Start.Proxy = vm.HostProxy(cluster, r.realAddresses...)
	}
	vm.PassProxyOn(cluster, r.made(), r.Start.Proxy)
	if !r.RealStorage {
		vm.LeaveOutStorage(cluster, problems)
	}
}

func (r *run) emulated(cluster *spec.Cluster) bool {
	return vm.Emulated(cluster, r.made(), r.Start.Host)
}

// made returns the machines that exist. Up reads them again before it changes anything, and reports errors then.
func (r *run) made() []vm.Machine {
	machines, err := r.Find(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil
	}
	made, _ := machines.Machines()
	return made
}

// secrets finds the machines, because a node that is added to those of an earlier release needs their secrets.
func (r *run) secrets(bundle *secrets.Bundle) (_ *secrets.Bundle, err error) {
	r.machines, err = r.Find(r.cluster.Metadata.Name.V)
	if err != nil {
		return nil, err
	}
	_ = r.machines.Load(bundle.Fingerprint()) // Up loads them again, after the spec has had its say about the secrets
	r.Start.SharedSecrets = r.machines.SharesSecrets()
	return Secrets(r.machines, bundle), nil
}

// start makes and starts what is missing, and does not wait for it.
func (r *run) start(ctx context.Context, made rendering, restoring vm.Restore) (operate.Waiting, error) {
	start := r.Start
	start.Secrets = r.bundle.Fingerprint()
	start.RealAddresses = append(start.RealAddresses, r.realAddresses...)
	start.RealStorage = r.RealStorage
	start.Restoring = restoring
	start.Store = func(folder string) error {
		if err := r.Project.StoreLocal(ctx, made.result, folder); err != nil {
			return err
		}
		r.Stored(made.result, folder)
		return nil
	}
	emulated, err := r.machines.Up(ctx, made.wish, start)
	return r.Waiting(emulated), err
}
