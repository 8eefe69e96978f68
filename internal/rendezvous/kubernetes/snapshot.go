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

// snapshotIdleTimeout is how long etcd may stall while it sends a snapshot. The total duration is not limited.
const snapshotIdleTimeout = time.Minute

// Snapshot streams an etcd snapshot. The bytes are the same as in a file from "etcdctl snapshot save".
type Snapshot struct {
	// Size is in bytes. Etcd is the member's status just before the snapshot.
	Size int64
	Etcd rendezvous.EtcdHealth

	body      io.Closer
	parts     *json.Decoder
	idleTimer *time.Timer
	rest      []byte
}

// OpenSnapshot starts a snapshot of the local etcd member. The caller must close the snapshot.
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
	s.Size = int64(len(s.rest)) + remaining + sha256.Size // etcd's byte count excludes the trailing SHA-256
	return s, nil
}

// readChunk reads the next chunk of the snapshot, and returns the number of bytes that remain.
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

// Close stops the transfer. Closing a partly read snapshot does not harm etcd.
func (s *Snapshot) Close() error { return s.body.Close() }
