// Package local keeps the virtual cluster of gen up separate from the real cluster of the same spec. It gives the
// virtual machines their own secrets, brings them up until their Nodes are Ready, and decides which of the two
// clusters a command operates on. Start reading at Up and SelectCluster.
package local

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"muster/internal/operate"
	"muster/internal/provision/vm"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// ClusterKind selects one of a spec's two clusters: the virtual cluster of gen up, or the real cluster.
type ClusterKind int

// The values of ClusterKind.
const (
	Unspecified ClusterKind = iota
	Virtual
	Real
)

// ErrAmbiguousCluster means that a command could apply to either the virtual or the real cluster.
var ErrAmbiguousCluster = errors.New("this spec has virtual machines of gen up, and may have real ones too")

// SelectCluster returns the cluster that a command operates on, and loads the machines. The last argument is the
// user's explicit choice, which is required if the spec has virtual machines and may also have real ones. The result
// does not depend on whether the machines are running.
func SelectCluster(cluster *spec.Cluster, bundle *secrets.Bundle, machines *vm.Cluster, named ClusterKind) (ClusterKind, error) {
	if named == Real {
		return Real, nil
	}
	err := machines.Load(bundle.Fingerprint())
	switch {
	case named == Virtual:
		return Virtual, err
	case errors.Is(err, vm.ErrOtherSecrets), err == nil && !machines.Exists():
		return Real, nil
	case hasOnlyExampleAddresses(cluster):
		return Virtual, err
	}
	return Unspecified, ErrAmbiguousCluster
}

// hasOnlyExampleAddresses reports whether all control planes have example IP addresses, as in a spec from gen init.
// Such a spec cannot have a real cluster.
func hasOnlyExampleAddresses(cluster *spec.Cluster) bool {
	return !slices.ContainsFunc(cluster.ControlPlanes(), func(n *spec.Node) bool { return !spec.IsExampleAddress(n.Address.V.Parsed) })
}

// HasMachines reports whether the host may have virtual machines of the named cluster.
func HasMachines(name string) bool {
	machines, err := vm.FindCluster(name)
	if err != nil {
		return false
	}
	nodes, err := machines.NodeNames()
	return err != nil || len(nodes) > 0
}

// SecretsForVMs returns the secrets of the loaded machines, or, if there are none, the secrets that gen up would use.
func SecretsForVMs(machines *vm.Cluster, bundle *secrets.Bundle) *secrets.Bundle {
	if machines.SharesSecrets() {
		return bundle
	}
	return bundle.DeriveForLocalVMs()
}

// Connect returns a client for the cluster of the loaded machines. It fails if the machines are off.
func Connect(cluster *spec.Cluster, bundle *secrets.Bundle, machines *vm.Cluster, options operate.Options) (*operate.Cluster, error) {
	if !machines.Exists() {
		return nil, fmt.Errorf("%s has no virtual machines on this computer: %s creates them", machines.Name, machines.Command("up"))
	}
	if !machines.IsNetworkRunning() {
		return nil, fmt.Errorf("the virtual machines of %s are off: %s starts them. For the real cluster add -real", machines.Name,
			machines.Command("up"))
	}
	options.Local = machines
	return operate.Connect(cluster, SecretsForVMs(machines, bundle), options)
}

// WarnIfSecretsShared warns if the machines are from an earlier release, and so share credentials and storage with the
// real cluster.
func WarnIfSecretsShared(machines *vm.Cluster) {
	if !machines.SharesSecrets() {
		return
	}
	machines.Print(fmt.Sprintf("warning: an older gen created these virtual machines with the real cluster's credentials. Their boot "+
		"configs and backups are valid there, and they use its backup.command and network mounts. For a separate cluster, delete them "+
		"with their disks and start again: %s && %s", machines.Command("down", "-delete"), machines.Command("up")))
}

// FindBackupOwner returns the cluster whose key decrypts a backup, or Unspecified if neither key does.
func FindBackupOwner(path string, cluster *spec.Cluster, bundle *secrets.Bundle) ClusterKind {
	for target, secrets := range map[ClusterKind]*secrets.Bundle{Real: bundle, Virtual: bundle.DeriveForLocalVMs()} {
		if canDecryptBackup(path, cluster.Metadata.Name.V, secrets) {
			return target
		}
	}
	return Unspecified
}

func canDecryptBackup(path, cluster string, bundle *secrets.Bundle) bool {
	authority, err := bundle.Authority(cluster)
	if err != nil {
		return false
	}
	identity, err := backup.ParseIdentity(authority.BackupKey())
	if err != nil {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	_, err = backup.ExtractFileKey(file, identity)
	return err == nil
}
