package kubernetes

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

func (c *Cluster) readEtcdStatus(ctx context.Context) (health rendezvous.EtcdHealth, gateway string, err error) {
	var status struct {
		Header struct {
			Cluster uint64 `json:"cluster_id,string"`
		} `json:"header"`
		Version string   `json:"version"`
		Size    int64    `json:"dbSize,string"`
		InUse   int64    `json:"dbSizeInUse,string"`
		Quota   int64    `json:"dbSizeQuota,string"`
		Leader  uint64   `json:"leader,string"`
		Errors  []string `json:"errors"` // such as "memberID:1 alarm:NOSPACE "
	}
	for _, gateway = range gateways {
		if err = c.etcd(ctx, gateway+"/maintenance/status", map[string]any{}, &status); !isStatus(err, http.StatusNotFound) {
			break
		}
	}
	if err != nil {
		return health, "", fmt.Errorf("%s: %w", rendezvous.EtcdUnreachablePrefix, err)
	}
	health = rendezvous.EtcdHealth{Version: status.Version, Size: status.Size, Quota: status.Quota, HasLeader: status.Leader != 0,
		InUse: status.InUse, ClusterID: fmt.Sprintf("%x", status.Header.Cluster)}
	for _, text := range status.Errors {
		if _, alarm, found := strings.Cut(text, "alarm:"); found {
			health.Alarms = append(health.Alarms, strings.TrimSpace(alarm))
		}
	}
	return health, gateway, nil
}

// snapshotIdleTimeout is how long etcd may send nothing of a snapshot. The whole one may take as long as it needs.
const snapshotIdleTimeout = time.Minute

// Snapshot is a snapshot of etcd while it arrives. Its bytes are those of the file of etcdctl snapshot save.
type Snapshot struct {
	// Size is in bytes, and Etcd is what the member said just before.
	Size int64
	Etcd rendezvous.EtcdHealth

	body      io.Closer
	parts     *json.Decoder
	idleTimer *time.Timer
	rest      []byte
}

// OpenSnapshot begins a snapshot of this machine's member of etcd. The caller has to close it.
func (c *Cluster) OpenSnapshot(ctx context.Context) (*Snapshot, error) {
	health, gateway, err := c.readEtcdStatus(ctx)
	if err != nil {
		return nil, err
	}
	client, address, err := c.etcdClient()
	if err != nil {
		return nil, err
	}
	client.Timeout = 0
	ctx, cancel := context.WithCancelCause(ctx)
	s := &Snapshot{Etcd: health, idleTimer: time.AfterFunc(snapshotIdleTimeout, func() { cancel(errors.New("etcd has stopped sending")) })}
	response, err := send(ctx, client, http.MethodPost, address+gateway+"/maintenance/snapshot", plainJSON, map[string]any{})
	if err != nil {
		return nil, fmt.Errorf("etcd's snapshot: %w", err)
	}
	s.body, s.parts = response.Body, json.NewDecoder(response.Body)
	remaining, err := s.readChunk()
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.Size = int64(len(s.rest)) + remaining + sha256.Size // etcd does not count the digest that it sends last
	return s, nil
}

// readChunk reads one part, and returns the number of bytes that etcd has still to send.
func (s *Snapshot) readChunk() (remaining int64, err error) {
	var part struct {
		Result *struct {
			Blob      []byte `json:"blob"`
			Remaining int64  `json:"remaining_bytes,string"`
		} `json:"result"`
	}
	s.idleTimer.Reset(snapshotIdleTimeout)
	defer s.idleTimer.Stop()
	switch err := s.parts.Decode(&part); {
	case err == io.EOF:
		return 0, err
	case err != nil:
		return 0, fmt.Errorf("etcd's snapshot broke off: %w", err)
	case part.Result == nil:
		return 0, errors.New("etcd's snapshot broke off: its log says why")
	}
	s.rest = part.Result.Blob
	return part.Result.Remaining, nil
}

func (s *Snapshot) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		if _, err := s.readChunk(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// Close ends the snapshot. It does no harm to etcd if the snapshot was not read to its end.
func (s *Snapshot) Close() error { return s.body.Close() }
