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

// defaultEtcdQuota is etcd's if no flag names one.
const defaultEtcdQuota = 2 << 30

var (
	quotaFlagPattern       = regexp.MustCompile(`--quota-backend-bytes=(-?\d+)`)
	dataDirFlagPattern     = regexp.MustCompile(`--data-dir=([^\s"',\]]+)`)
	etcdServersFlagPattern = regexp.MustCompile(`--etcd-servers=(\S+)`)
	loopbackURLPattern     = regexp.MustCompile(`//(127\.0\.0\.1|\[::1\]|localhost):`)
)

// EtcdHealth asks this machine's member of etcd about itself, and adds what its manifest and its disk say. It answers
// also without a leader.
func (c *Cluster) EtcdHealth(ctx context.Context) (rendezvous.EtcdHealth, error) {
	manifest, err := c.readStaticPodManifest("etcd")
	if errors.Is(err, fs.ErrNotExist) && c.usesExternalEtcd() {
		return rendezvous.EtcdHealth{External: true}, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return rendezvous.EtcdHealth{}, fmt.Errorf("etcd's manifest: %w", err)
	}
	health, _, err := c.readEtcdStatus(ctx)
	if dir := lastFlagValue(dataDirFlagPattern, manifest); dir != "" { // also if etcd is down, which a full disk may be the cause of
		health.DiskFree, health.DiskSize = diskSpace(dir) // kubeadm mounts the folder at the same path
	}
	if err != nil {
		return health, err
	}
	quota, _ := strconv.ParseInt(lastFlagValue(quotaFlagPattern, manifest), 10, 64) // 0 without the flag
	health.Quota = max(0, cmp.Or(health.Quota, quota, defaultEtcdQuota))            // a negative one is no limit
	if !health.HasLeader {
		return health, nil // the list may be old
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

// usesExternalEtcd reports whether people have pointed the API server at an etcd on other machines.
func (c *Cluster) usesExternalEtcd() bool {
	manifest, _ := c.readStaticPodManifest("kube-apiserver") // without it, etcd is looked for on this machine
	servers := lastFlagValue(etcdServersFlagPattern, manifest)
	return servers != "" && !loopbackURLPattern.MatchString(servers)
}

// readStaticPodManifest returns a manifest without its comments.
func (c *Cluster) readStaticPodManifest(name string) (string, error) {
	data, err := readFile(filepath.Join(filepath.Dir(c.AdminConf), "manifests", name+".yaml"))
	return yamlCommentPattern.ReplaceAllString(string(data), ""), err
}

// lastFlagValue returns the value of a flag, or "". Of several, the last one applies.
func lastFlagValue(flag *regexp.Regexp, manifest string) string {
	matches := flag.FindAllStringSubmatch(manifest, -1)
	if matches == nil {
		return ""
	}
	return matches[len(matches)-1][1]
}
