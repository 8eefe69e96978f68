// Package local keeps the cluster of gen up apart from the real cluster of the same spec. It gives the virtual machines
// secrets of their own, takes them from the spec to Ready, and decides which of the two clusters a command is about.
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

// ClusterKind is one of the two clusters of a spec.
type ClusterKind int

// The targets.
const (
	Unspecified ClusterKind = iota
	Virtual
	Real
)

// ErrAmbiguousCluster says that a command may be about either cluster.
var ErrAmbiguousCluster = errors.New("this spec has virtual machines of gen up, and may have real ones too")

// SelectCluster returns the cluster that a command is about, and loads the machines. named is what the user has said. They
// have to say it if the spec has virtual machines and may have real ones. Whether the machines run never matters.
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

// hasOnlyExampleAddresses reports whether a spec can have no real cluster, as that of gen init.
func hasOnlyExampleAddresses(cluster *spec.Cluster) bool {
	return !slices.ContainsFunc(cluster.ControlPlanes(), func(n *spec.Node) bool { return !spec.IsExampleAddress(n.Address.V.Parsed) })
}

// HasMachines reports whether this computer may have virtual machines of a cluster with a name.
func HasMachines(name string) bool {
	machines, err := vm.FindCluster(name)
	if err != nil {
		return false
	}
	nodes, err := machines.NodeNames()
	return err != nil || len(nodes) > 0
}

// SecretsForVMs returns the secrets of machines that were loaded, or of those that gen up would make.
func SecretsForVMs(machines *vm.Cluster, bundle *secrets.Bundle) *secrets.Bundle {
	if machines.SharesSecrets() {
		return bundle
	}
	return bundle.DeriveForLocalVMs()
}

// Connect returns the cluster of machines that were loaded. It refuses while they are off.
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

// WarnIfSecretsShared says what machines of an earlier release have in common with the real cluster.
func WarnIfSecretsShared(machines *vm.Cluster) {
	if !machines.SharesSecrets() {
		return
	}
	machines.Print(fmt.Sprintf("warning: an older gen created these virtual machines with the real cluster's credentials. Their boot "+
		"configs and backups are valid there, and they use its backup.command and network mounts. For a separate cluster, delete them "+
		"with their disks and start again: %s && %s", machines.Command("down", "-delete"), machines.Command("up")))
}

// FindBackupOwner returns the cluster whose key opens a backup, or Unnamed if it is neither's.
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
