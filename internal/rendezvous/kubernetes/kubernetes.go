// Package kubernetes calls the Kubernetes API and etcd on a control plane, with the credentials that kubeadm left on
// the disk. It uses plain HTTPS and JSON, because client-go and etcd's client would double the size of a program that
// has to fit into documents. It decides nothing.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

const (
	callTimeout = 15 * time.Second
	// dialTimeout is short, because the API server and etcd are on this machine or behind a load balancer near it.
	dialTimeout = 3 * time.Second
	// maxAnswer is the largest answer that is read, in bytes. The metadata of several thousand Node objects fits.
	maxAnswer = 32 << 20
	// maxFile is the largest certificate or kubeconfig that is read, in bytes.
	maxFile = 1 << 20
)

// Cluster implements rendezvous.Cluster with kubeadm's files on this machine. It reads them for every call, because
// kubeadm renews them.
type Cluster struct {
	// AdminConf is kubeadm's admin.conf, and PKI its folder of certificates.
	AdminConf, PKI string
	// Joined reports whether this machine is in the cluster. The files alone do not show that: an unfinished init
	// leaves them too.
	Joined func() bool
	// Etcd is the client URL of this machine's etcd. The default is https://127.0.0.1:2379.
	Etcd string

	mu    sync.Mutex
	clock apiClock
}

// apiClock is the time in an answer of the API server, and the time on this machine when the answer came.
type apiClock struct{ date, seen time.Time }

// now returns the API server's time. The server decides by its own clock when a token has ended, and this machine's
// clock may be wrong. If there was no answer yet, now asks the server for its version.
func (c *Cluster) now(ctx context.Context) (time.Time, error) {
	for range 2 {
		c.mu.Lock()
		clock := c.clock
		c.mu.Unlock()
		if !clock.date.IsZero() {
			return clock.date.Add(time.Since(clock.seen)), nil
		}
		if err := c.api(ctx, http.MethodGet, "/version", plainJSON, nil, nil); err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, errors.New("the API server's answers have no date")
}

// noteTime remembers the time in the header of an answer.
func (c *Cluster) noteTime(header http.Header) {
	date, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		return // now returns an error if no answer has a date
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock = apiClock{date: date, seen: time.Now()}
}

// kubeconfig holds the values of a kubeconfig that this package needs, by their keys.
type kubeconfig map[string]string

const (
	keyServer      = "server"
	keyCA          = "certificate-authority-data"
	keyCertificate = "client-certificate-data"
	keyKey         = "client-key-data"
)

// parseKubeconfig reads a kubeconfig as kubeadm writes it: with one cluster and one user, and each value on the line
// of its key, without quotes. It refuses all others. There is no YAML parser here, because it would make the program
// larger by a thirtieth, and the program has to fit into documents.
func parseKubeconfig(data []byte) (kubeconfig, error) {
	config := kubeconfig{keyServer: "", keyCA: "", keyCertificate: "", keyKey: ""}
	for line := range strings.Lines(string(data)) {
		key, value, found := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "- "), ": ")
		have, wanted := config[key]
		if !found || !wanted {
			continue
		}
		if have != "" || value == "" || strings.ContainsAny(value, " \"'#&*!|>%@`{}[],") {
			return nil, fmt.Errorf("%s: the key is there twice, or its value is not a plain text", key)
		}
		config[key] = value
	}
	for key, value := range config {
		if value == "" {
			return nil, fmt.Errorf("%s is missing", key)
		}
	}
	return config, nil
}

// access has the values of admin.conf, and a client that uses them.
type access struct {
	server string
	ca     []byte
	own    *x509.Certificate
	http   *http.Client
}

// access reads kubeadm's admin.conf. It returns ErrNoCluster if this machine is not in the cluster yet.
func (c *Cluster) access() (access, error) {
	if !c.Joined() {
		return access{}, rendezvous.ErrNoCluster
	}
	data, err := readFile(c.AdminConf)
	if errors.Is(err, fs.ErrNotExist) {
		return access{}, rendezvous.ErrNoCluster
	}
	if err != nil {
		return access{}, err
	}
	config, err := parseKubeconfig(data)
	if err != nil {
		return access{}, fmt.Errorf("%s: a kubeconfig as kubeadm writes it is expected: %w", c.AdminConf, err)
	}
	decode := func(key string) []byte {
		data, _ := base64.StdEncoding.DecodeString(config[key]) // a wrong text is refused below, because it is no certificate or key
		return data
	}
	pair, err := tls.X509KeyPair(decode(keyCertificate), decode(keyKey))
	if err != nil {
		return access{}, fmt.Errorf("%s: the client certificate and key do not fit", c.AdminConf)
	}
	ca := decode(keyCA)
	client, err := httpClient(ca, pair)
	if err != nil {
		return access{}, fmt.Errorf("%s: %w", c.AdminConf, err)
	}
	return access{server: config[keyServer], ca: ca, own: pair.Leaf, http: client}, nil
}

func httpClient(ca []byte, pair tls.Certificate) (*http.Client, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, errors.New("no CA certificate in PEM")
	}
	return &http.Client{Timeout: callTimeout, Transport: &http.Transport{
		TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool, Certificates: []tls.Certificate{pair}},
		DialContext:       (&net.Dialer{Timeout: dialTimeout}).DialContext,
		DisableKeepAlives: true, // calls are rare, and kubeadm may renew the files between them
	}}, nil
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, maxFile)
	}
	return data, nil
}

// status is the error for an answer whose HTTP status is not 2xx.
type status struct {
	what string
	code int
}

func (s *status) Error() string {
	return fmt.Sprintf("%s: status %d %s", s.what, s.code, http.StatusText(s.code))
}

// Is implements errors.Is for rendezvous.ErrRefused.
func (s *status) Is(target error) bool {
	return target == rendezvous.ErrRefused && slices.Contains([]int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound,
		http.StatusUnprocessableEntity}, s.code)
}

func isStatus(err error, code int) bool {
	var s *status
	return errors.As(err, &s) && s.code == code
}

// send makes one call. If the answer is not a success, the error has its status but not its text. Otherwise the caller
// has to close the body.
func send(ctx context.Context, c *http.Client, method, address, accept string, body any) (*http.Response, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	what := method + " " + u.Path
	var data []byte
	if body != nil {
		if data, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("%s: the body cannot be encoded: %w", what, err)
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	request.Header.Set("Accept", accept)
	response, err := c.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	if response.StatusCode/100 != 2 {
		_ = response.Body.Close() // the body is not read, so an error means nothing
		return response, &status{what, response.StatusCode}
	}
	return response, nil
}

// call makes one call, and decodes the answer into out unless out is nil. Errors never contain the answer.
func call(ctx context.Context, c *http.Client, method, address, accept string, body, out any) (http.Header, error) {
	response, err := send(ctx, c, method, address, accept, body)
	switch {
	case response == nil:
		return nil, err
	case err != nil:
		return response.Header, err
	}
	what := method + " " + response.Request.URL.Path
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	if out == nil {
		return response.Header, nil
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return nil, fmt.Errorf("%s: the answer cannot be read: %w", what, err)
	}
	return response.Header, nil
}

const plainJSON = "application/json"

// api calls the Kubernetes API.
func (c *Cluster) api(ctx context.Context, method, path, accept string, body, out any) error {
	a, err := c.access()
	if err != nil {
		return err
	}
	header, err := call(ctx, a.http, method, a.server+path, accept, body, out)
	c.noteTime(header)
	return err
}

// Discovery implements rendezvous.Cluster. It returns JSON, which kubeadm reads because JSON is YAML.
func (c *Cluster) Discovery(_ context.Context, token rendezvous.Token) ([]byte, error) {
	a, err := c.access()
	if err != nil {
		return nil, err
	}
	type object = map[string]any
	return json.Marshal(object{
		"apiVersion": "v1", "kind": "Config", "current-context": "muster",
		"clusters": []object{{"name": "muster", "cluster": object{"server": a.server, "certificate-authority-data": a.ca}}},
		"users":    []object{{"name": "muster", "user": object{"token": token.Reveal()}}},
		"contexts": []object{{"name": "muster", "context": object{"cluster": "muster", "user": "muster"}}},
	})
}

const tokenNamespace = "/api/v1/namespaces/kube-system/secrets"

// CreateToken implements rendezvous.Cluster. It makes a Secret in the form that Kubernetes' bootstrap token
// authentication expects.
func (c *Cluster) CreateToken(ctx context.Context, token rendezvous.Token, ttl time.Duration, node string) error {
	if err := c.readmit(ctx, node); err != nil {
		return err
	}
	now, err := c.now(ctx)
	if err != nil {
		return err
	}
	return c.api(ctx, http.MethodPost, tokenNamespace, plainJSON, map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": "bootstrap.kubernetes.io/token",
		"metadata": map[string]string{"name": "bootstrap-token-" + token.ID, "namespace": "kube-system"},
		"stringData": map[string]string{
			"token-id": token.ID, "token-secret": token.Secret(), "description": "muster, for " + node,
			"expiration":                     now.Add(ttl).UTC().Format(time.RFC3339),
			"usage-bootstrap-authentication": "true", "usage-bootstrap-signing": "true",
			"auth-extra-groups": "system:bootstrappers:kubeadm:default-node-token",
		},
	}, nil)
}

// readmit deletes the policy that keeps a removed machine out. Mostly there is none.
func (c *Cluster) readmit(ctx context.Context, node string) error {
	for _, collection := range []string{rendezvous.AdmissionPolicyBindingsPath, rendezvous.AdmissionPoliciesPath} {
		err := c.api(ctx, http.MethodDelete, collection+"/"+url.PathEscape(rendezvous.RemovalPolicyName(node)), plainJSON, nil, nil)
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return err
		}
	}
	return nil
}

// DeleteToken implements rendezvous.Cluster.
func (c *Cluster) DeleteToken(ctx context.Context, id string) error {
	err := c.api(ctx, http.MethodDelete, tokenNamespace+"/bootstrap-token-"+url.PathEscape(id), plainJSON, nil, nil)
	if isStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// node has the fields of a Node object that are used here.
type node struct {
	Metadata struct {
		Name        string            `json:"name"`
		UID         string            `json:"uid"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Status struct {
		NodeInfo struct {
			BootID string `json:"bootID"`
		} `json:"nodeInfo"`
		Conditions []struct{ Type, Status string } `json:"conditions"`
	} `json:"status"`
}

// Node implements rendezvous.Cluster.
func (c *Cluster) Node(ctx context.Context, name string) (rendezvous.NodeObject, error) {
	var n node
	err := c.api(ctx, http.MethodGet, "/api/v1/nodes/"+url.PathEscape(name), plainJSON, nil, &n)
	if isStatus(err, http.StatusNotFound) {
		return rendezvous.NodeObject{}, nil
	}
	object := rendezvous.NodeObject{UID: n.Metadata.UID, BootID: n.Status.NodeInfo.BootID}
	for _, condition := range n.Status.Conditions {
		object.Ready = object.Ready || (condition.Type == "Ready" && condition.Status == "True")
		object.IsFailing = object.IsFailing || (condition.Type == "Ready" && condition.Status == "False")
	}
	return object, err
}

// The labels with which kubeadm marks control planes. The second one is used until Kubernetes 1.23.
var controlPlaneLabels = []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"}

// listNodes asks only for metadata, because full objects also list all images of each node.
func (c *Cluster) listNodes(ctx context.Context) ([]node, error) {
	var list struct {
		Items []node `json:"items"`
	}
	err := c.api(ctx, http.MethodGet, "/api/v1/nodes", metadataList, nil, &list)
	return list.Items, err
}

// metadataList is the media type of a list whose items have only their metadata.
const metadataList = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"

// NodeCount implements rendezvous.Cluster.
func (c *Cluster) NodeCount(ctx context.Context) (int, error) {
	var page struct {
		Metadata struct {
			RemainingItemCount int `json:"remainingItemCount"`
		} `json:"metadata"`
		Items []struct{} `json:"items"`
	}
	err := c.api(ctx, http.MethodGet, "/api/v1/nodes?limit=1", metadataList, nil, &page)
	return len(page.Items) + page.Metadata.RemainingItemCount, err
}

// Marks implements rendezvous.Cluster.
func (c *Cluster) Marks(ctx context.Context) (map[string]rendezvous.NodeMarks, error) {
	nodes, err := c.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	marks := map[string]rendezvous.NodeMarks{}
	for _, n := range nodes {
		maintenance, err := c.readMaintenance(ctx, n)
		if err != nil {
			return nil, err
		}
		marks[n.Metadata.Name] = rendezvous.NodeMarks{
			Pool: n.Metadata.Labels[rendezvous.PoolLabel], BootConfig: n.Metadata.Annotations[rendezvous.BootConfigAnnotation],
			Cordoned: n.Metadata.Annotations[rendezvous.CordonAnnotation] != "", Maintenance: maintenance,
		}
	}
	return marks, nil
}

// readMaintenance returns a Node's rendezvous.MaintenanceAnnotation, if that applies. n has only metadata.
func (c *Cluster) readMaintenance(ctx context.Context, n node) (string, error) {
	note := n.Metadata.Annotations[rendezvous.MaintenanceAnnotation]
	if note == "" || n.Metadata.Annotations[rendezvous.CordonAnnotation] != "" {
		return "", nil
	}
	var whole struct{ Spec struct{ Unschedulable bool } }
	err := c.api(ctx, http.MethodGet, "/api/v1/nodes/"+url.PathEscape(n.Metadata.Name), plainJSON, nil, &whole)
	if err != nil || !whole.Spec.Unschedulable {
		return "", err
	}
	return note, nil
}

// Nodes implements rendezvous.Cluster.
func (c *Cluster) Nodes(ctx context.Context) (map[string]rendezvous.Role, error) {
	nodes, err := c.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	roles := map[string]rendezvous.Role{}
	for _, n := range nodes {
		roles[n.Metadata.Name] = credential.Worker
		for _, label := range controlPlaneLabels {
			if _, ok := n.Metadata.Labels[label]; ok {
				roles[n.Metadata.Name] = credential.ControlPlane
			}
		}
	}
	return roles, nil
}

// Label implements rendezvous.Cluster.
func (c *Cluster) Label(ctx context.Context, name string, labels map[string]string) error {
	return c.api(ctx, http.MethodPatch, "/api/v1/nodes/"+url.PathEscape(name), plainJSON, map[string]any{
		"metadata": map[string]any{"labels": labels},
	}, nil)
}

// DeleteNode implements rendezvous.Cluster. The precondition protects a Node object that was made anew meanwhile.
func (c *Cluster) DeleteNode(ctx context.Context, name, uid string) error {
	err := c.api(ctx, http.MethodDelete, "/api/v1/nodes/"+url.PathEscape(name), plainJSON, map[string]any{
		"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": map[string]string{"uid": uid},
	}, nil)
	if isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}

// gateways are the prefixes of etcd's JSON gateway. etcd 3.4 and later have the first one. etcd 3.3, which kubeadm
// uses until Kubernetes 1.16, has only the second one.
var gateways = []string{"/v3", "/v3beta"}

// etcd calls etcd's JSON gateway.
func (c *Cluster) etcd(ctx context.Context, path string, body, out any) error {
	client, address, err := c.etcdClient()
	if err != nil {
		return err
	}
	_, err = call(ctx, client, http.MethodPost, address+path, plainJSON, body, out)
	return err
}

// etcdClient returns a client with kubeadm's certificate for health checks, and the URL of this machine's etcd.
func (c *Cluster) etcdClient() (*http.Client, string, error) {
	if !c.Joined() {
		return nil, "", rendezvous.ErrNoCluster
	}
	folder := filepath.Join(c.PKI, "etcd")
	ca, err := readFile(filepath.Join(folder, "ca.crt"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", rendezvous.ErrNoCluster
	}
	if err != nil {
		return nil, "", err
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(folder, "healthcheck-client.crt"), filepath.Join(folder, "healthcheck-client.key"))
	if err != nil {
		return nil, "", fmt.Errorf("etcd's client certificate: %w", err)
	}
	client, err := httpClient(ca, pair)
	return client, cmp.Or(c.Etcd, "https://127.0.0.1:2379"), err
}

type etcdMember struct {
	ID        string   `json:"ID"` // a 64-bit number, which the gateway writes as text
	Name      string   `json:"name"`
	PeerURLs  []string `json:"peerURLs"`
	IsLearner bool     `json:"isLearner"`
}

// etcdList returns the members, and the prefix of etcd's gateway. The prefix is looked up each time, because an
// upgrade of etcd may change it.
func (c *Cluster) etcdList(ctx context.Context) (members []etcdMember, gateway string, err error) {
	var list struct {
		Members []etcdMember `json:"members"`
	}
	for _, gateway = range gateways {
		err = c.etcd(ctx, gateway+"/cluster/member/list", map[string]any{}, &list)
		if !isStatus(err, http.StatusNotFound) {
			break
		}
	}
	return list.Members, gateway, err
}

// EtcdMembers implements rendezvous.Cluster.
func (c *Cluster) EtcdMembers(ctx context.Context) ([]rendezvous.EtcdMember, error) {
	list, _, err := c.etcdList(ctx)
	if err != nil {
		return nil, err
	}
	var members []rendezvous.EtcdMember
	for _, e := range list {
		member := rendezvous.EtcdMember{ID: e.ID, Name: e.Name, Learner: e.IsLearner}
		for _, text := range e.PeerURLs {
			if u, err := url.Parse(text); err == nil {
				if address, err := netip.ParseAddr(u.Hostname()); err == nil {
					member.PeerHosts = append(member.PeerHosts, address.Unmap())
				}
			}
		}
		members = append(members, member)
	}
	return members, nil
}

// RemoveEtcdMember implements rendezvous.Cluster. It first lists the members to find the gateway: etcd answers 404 for
// an unknown member, but also for a wrong prefix.
func (c *Cluster) RemoveEtcdMember(ctx context.Context, id string) error {
	_, gateway, err := c.etcdList(ctx)
	if err != nil {
		return err
	}
	err = c.etcd(ctx, gateway+"/cluster/member/remove", map[string]string{"ID": id}, nil)
	if isStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// Shared are the files in the PKI folder that are the same on all control planes of a cluster.
var Shared = []string{
	"ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt", "etcd/ca.key",
}

// Certificates implements rendezvous.Cluster. The stream is one JSON object with the names and contents of the files.
func (c *Cluster) Certificates(_ context.Context, w io.Writer) error {
	files, err := c.SharedFiles()
	if err != nil {
		return err
	}
	if key, err := os.ReadFile(filepath.Join(c.PKI, EncryptionFile)); err == nil {
		files[EncryptionFile] = key
	} else if !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the key of encryption at rest: %w", err)
	}
	return json.NewEncoder(w).Encode(files)
}

// SharedFiles returns the contents of the Shared files.
func (c *Cluster) SharedFiles() (map[string][]byte, error) {
	if !c.Joined() {
		return nil, rendezvous.ErrNoCluster
	}
	files := map[string][]byte{}
	for _, name := range Shared {
		data, err := readFile(filepath.Join(c.PKI, filepath.FromSlash(name)))
		if err != nil {
			return nil, fmt.Errorf("the shared certificates: %w", err)
		}
		files[name] = data
	}
	return files, nil
}

// Unpack reads the stream of Certificates, and calls save for each file. It refuses a stream that does not have
// exactly the shared files, with or without EncryptionFile. It calls save only after it has read everything, so a
// stream that was cut leaves no files.
func Unpack(r io.Reader, save func(name string, data []byte) error) error {
	var files map[string][]byte
	if err := json.NewDecoder(io.LimitReader(r, maxAnswer)).Decode(&files); err != nil {
		return errors.New("the shared certificates: the stream is not complete") // the decoder's error may quote a key
	}
	for _, name := range Shared {
		if len(files[name]) == 0 {
			return fmt.Errorf("the shared certificates: %s is missing", name)
		}
	}
	names := Shared
	if len(files[EncryptionFile]) > 0 {
		names = append([]string{EncryptionFile}, Shared...)
	}
	if len(files) != len(names) {
		return errors.New("the shared certificates: the stream has other files too")
	}
	for _, name := range names {
		if err := save(name, files[name]); err != nil {
			return err
		}
	}
	return nil
}
