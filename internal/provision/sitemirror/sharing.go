package sitemirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/download/snapshot"
	"muster/internal/inspect/online"
	"muster/internal/spec"
)

// ErrOtherCluster is returned for a fill that would break another cluster of the same directory.
var ErrOtherCluster = errors.New("the directory also serves the cluster")

// CheckSharing returns the ErrOtherCluster that Fill would return. Call it before EnsureCertificate, which ties the
// cluster to the directory.
func (f Filler) CheckSharing(cluster *spec.Cluster) error {
	lock, err := snapshot.Read(f.Dir)
	if err != nil {
		return err
	}
	isWithdrawn := func(c snapshot.Cluster) bool { return slices.Contains(f.Withdraw, clusterPrefix+c.Name) }
	lock.Clusters = slices.DeleteFunc(lock.Clusters, isWithdrawn)
	return checkSharing(lock, online.DescribeCluster(cluster))
}

// checkSharing demands one address, because the server has one certificate, and the same architectures, because an
// update renews an index or a tag for all architectures, and its parts only for those of the spec.
func checkSharing(lock *snapshot.Lock, own snapshot.Cluster) error {
	for _, other := range lock.Clusters {
		var difference string
		switch {
		case other.IsSame(own):
			continue
		case other.Address != own.Address:
			difference = "expects the mirror at " + other.Address
		case !slices.Equal(other.Architectures, own.Architectures):
			difference = "has machines for " + strings.Join(other.Architectures, " and ")
		default:
			continue
		}
		return fmt.Errorf("%w %s, which %s: name another directory with -dir, or add -withdraw %s if that cluster no longer needs "+
			"this one", ErrOtherCluster, other.Name, difference, clusterPrefix+other.Name)
	}
	return nil
}

func recordCluster(lock *snapshot.Lock, own snapshot.Cluster) {
	lock.Address = own.Address
	if i := slices.IndexFunc(lock.Clusters, own.IsSame); i >= 0 {
		lock.Clusters[i] = own
		return
	}
	lock.Clusters = append(lock.Clusters, own)
}
