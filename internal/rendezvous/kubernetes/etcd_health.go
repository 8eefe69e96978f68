package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"

	"muster/internal/rendezvous"
)

// defaultEtcdQuota is etcd's storage quota in bytes if --quota-backend-bytes is not set.
const defaultEtcdQuota = 2 << 30

var (
	quotaFlagPattern       = regexp.MustCompile(`--quota-backend-bytes=(-?\d+)`)
	dataDirFlagPattern     = regexp.MustCompile(`--data-dir=([^\s"',\]]+)`)
	etcdServersFlagPattern = regexp.MustCompile(`--etcd-servers=(\S+)`)
	loopbackURLPattern     = regexp.MustCompile(`//(127\.0\.0\.1|\[::1\]|localhost):`)
)

// EtcdHealth returns the status of the local etcd member, with its quota and free disk space. It works even if etcd
// has no leader.
func (c *Cluster) EtcdHealth(ctx context.Context) (rendezvous.EtcdHealth, error) {
	manifest, err := c.readStaticPodManifest("etcd")
	if errors.Is(err, fs.ErrNotExist) && c.usesExternalEtcd() {
		return rendezvous.EtcdHealth{External: true}, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return rendezvous.EtcdHealth{}, fmt.Errorf("etcd's manifest: %w", err)
	}
	health, _, err := c.readEtcdStatus(ctx)
	// Check the disk even if etcd is down, because a full disk may be the cause.
	if dir := lastFlagValue(dataDirFlagPattern, manifest); dir != "" {
		health.DiskFree, health.DiskSize = diskSpace(dir) // kubeadm mounts the directory at the same path in the container
	}
	if err != nil {
		return health, err
	}
	quota, _ := strconv.ParseInt(lastFlagValue(quotaFlagPattern, manifest), 10, 64) // 0 if the flag is not set
	health.Quota = max(0, cmp.Or(health.Quota, quota, defaultEtcdQuota))            // a negative quota means no limit
	if !health.HasLeader {
		return health, nil // without a leader, the member list may be stale
	}
	members, _, err := c.etcdList(ctx)
	if err != nil {
		return health, fmt.Errorf("etcd does not list its members: %w", err)
	}
	for _, m := range members {
		health.Members = append(health.Members, rendezvous.EtcdMemberHealth{Name: m.Name, Learner: m.IsLearner})
	}
	return health, nil
}

// usesExternalEtcd reports whether the API server is configured to use etcd on other machines.
func (c *Cluster) usesExternalEtcd() bool {
	manifest, _ := c.readStaticPodManifest("kube-apiserver") // Without the manifest, etcd is assumed to be local.
	servers := lastFlagValue(etcdServersFlagPattern, manifest)
	return servers != "" && !loopbackURLPattern.MatchString(servers)
}

// readStaticPodManifest returns the manifest of a static pod, with comments removed.
func (c *Cluster) readStaticPodManifest(name string) (string, error) {
	data, err := readFile(filepath.Join(filepath.Dir(c.AdminConf), "manifests", name+".yaml"))
	return yamlCommentPattern.ReplaceAllString(string(data), ""), err
}

// lastFlagValue returns the value of a flag in a manifest, or "". If the flag is repeated, the last value wins.
func lastFlagValue(flag *regexp.Regexp, manifest string) string {
	matches := flag.FindAllStringSubmatch(manifest, -1)
	if matches == nil {
		return ""
	}
	return matches[len(matches)-1][1]
}
