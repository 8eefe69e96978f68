package online

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/internal/spec"
)

// maxLockSize limits the lock and the package lists that the check reads from the server of spec.mirror.
const maxLockSize = 256 << 20

// servedLock is a Store that looks items up in the lock of a running mirror.
type servedLock struct {
	*machineCheck
	lock *snapshot.Lock
}

var errNotInLock = errors.New("the mirror's lock does not list it")

func (s servedLock) Require(_ context.Context, item Item) error {
	file, has := s.lock.Files[item.Key]
	switch {
	case has && (item.Digest == "" || item.Digest == file.Digest):
		return nil
	case item.Optional && s.lock.Absent[item.Key]:
		return ErrAbsent
	}
	return errNotInLock
}

func (s servedLock) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	data, err := s.fetchFile(ctx, s.route, joinURL(s.result.Cluster.Spec.Mirror.URL(), escapePackagePath(key)), maxLockSize)
	return io.NopCloser(bytes.NewReader(data)), err
}

// DescribeCluster returns the record of a cluster in a mirror's lock.
func DescribeCluster(cluster *spec.Cluster) snapshot.Cluster {
	c := snapshot.Cluster{Name: cluster.Metadata.Name.V, Address: cluster.Spec.Mirror.HostPort()}
	for _, t := range cluster.Targets() {
		c.Architectures = append(c.Architectures, t.Architecture.V)
		if t.IsControlPlane() && t.Node != nil && t.Node.Address.Set {
			c.ControlPlanes = append(c.ControlPlanes, t.Node.Address.V.Parsed.String())
		}
	}
	slices.Sort(c.Architectures)
	c.Architectures = slices.Compact(c.Architectures)
	return c
}

// checkMirrorLock compares the lock of spec.mirror's server with the spec, including dependencies and layers. It
// reports whether the mirror lacks something, which the other checks would only repeat.
func (r *checkRun) checkMirrorLock(ctx context.Context) (lacks bool) {
	m := r.controlPlane
	server := r.result.Cluster.Spec.Mirror
	g := finding{server.At, impactDegraded, "the mirror's lock", "run gen mirror -serve on " + server.Address.V.Parsed.String()}
	data, err := r.fetchFile(ctx, m.route, joinURL(server.URL(), download.MirrorLockName), maxLockSize)
	if err != nil {
		m.reportFailure(g, err)
		return false
	}
	lock, err := snapshot.Parse(data)
	if err != nil {
		m.reportFailure(g, err)
		return false
	}
	missing := r.TakeInventory(ctx, r.result, Inventory{Store: servedLock{m, lock}, Skipped: lock.Skipped}).Missing
	if i := slices.IndexFunc(lock.Clusters, DescribeCluster(r.result.Cluster).IsSame); i >= 0 {
		for _, name := range lock.Clusters[i].Unavailable { // only the fill knows the images of charts
			missing[name] = errNotInLock
		}
	}
	for _, upload := range r.result.Uploads() {
		if key, mirrored := m.urlMirror().Path(upload.URL); mirrored && lock.Files[string(key)].Digest == "" {
			missing[string(key)] = errNotInLock
		}
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if isInconclusive(missing[name]) {
			m.reportFailure(finding{at: server.At, subject: name}, missing[name])
			continue
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		m.reportFinding(finding{server.At, impactFatal, "the mirror lacks " + problem.Names(names),
			"on a computer with internet access, run " + r.problems.Hints.Command("mirror", "-update") +
				", and copy its directory to the server again"})
	}
	return len(names) > 0
}
