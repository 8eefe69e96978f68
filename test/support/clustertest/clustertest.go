// Package clustertest has a Kubernetes cluster in memory, for tests of the rendezvous: Node objects, bootstrap tokens,
// requests for certificates and members of etcd. Only tests may import it.
package clustertest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// Kubernetes is one cluster. All its methods may be called from many goroutines.
type Kubernetes struct {
	mu      sync.Mutex
	up      bool
	id      string
	counter int
	nodes   map[string]rendezvous.NodeObject
	roles   map[string]rendezvous.Role
	tokens  map[string]Token
	etcd    []rendezvous.EtcdMember
	fail    error
	labels  map[string]map[string]string // by the node's name
	serving []rendezvous.ServingRequest  // requests for serving certificates that nobody has answered
	// approved and denied are the names of the answered requests.
	approved, denied []string
	services         map[string][]string // the namespaces of each Service
	api              rendezvous.APIServerHosts
	// Minted counts the tokens that were made.
	Minted int
	// Gateway is the prefix of etcd's JSON gateway, /v3 if empty. Set it before Handler is called.
	Gateway string
}

// Token is a bootstrap token that exists.
type Token struct {
	Secret string
	Node   string
	TTL    time.Duration
}

// New returns a cluster that does not run until Init is called. Its certificates are just its id.
func New(id string) *Kubernetes {
	return &Kubernetes{id: id, nodes: map[string]rendezvous.NodeObject{}, roles: map[string]rendezvous.Role{}, tokens: map[string]Token{},
		api: rendezvous.APIServerHosts{Names: []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc",
			"kubernetes.default.svc.cluster.local"}, Addresses: []netip.Addr{netip.MustParseAddr("10.96.0.1")}}}
}

// Init does what kubeadm init does on a node. It makes a new cluster, without the nodes, tokens and members of the old
// one.
func (k *Kubernetes) Init(node string, hosts ...netip.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.up, k.etcd = true, nil
	k.nodes = map[string]rendezvous.NodeObject{}
	k.roles = map[string]rendezvous.Role{}
	k.tokens = map[string]Token{}
	k.add(node, credential.ControlPlane)
	k.addMember(node, hosts, false)
}

func (k *Kubernetes) add(node string, role rendezvous.Role) {
	k.counter++
	k.nodes[node] = rendezvous.NodeObject{UID: fmt.Sprintf("uid-%d", k.counter), BootID: fmt.Sprintf("boot-%d", k.counter), Ready: true}
	k.roles[node] = role
	delete(k.labels, node)
}

func (k *Kubernetes) addMember(node string, hosts []netip.Addr, learner bool) string {
	k.counter++
	id := fmt.Sprint(1000 + k.counter)
	k.etcd = append(k.etcd, rendezvous.EtcdMember{ID: id, Name: node, PeerHosts: hosts, Learner: learner})
	return id
}

// JoinWorker does what kubeadm join does on a worker. The token has to exist.
func (k *Kubernetes) JoinWorker(node, tokenID, secret string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if live, ok := k.tokens[tokenID]; !ok || live.Secret != secret {
		return fmt.Errorf("there is no such token for %s", node)
	}
	k.add(node, credential.Worker)
	return nil
}

// AddLearner does the first part of a control plane's join. A power cut after it leaves a learner. Like etcd, it
// allows only one learner.
func (k *Kubernetes) AddLearner(node string, hosts ...netip.Addr) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, m := range k.etcd {
		if m.Learner || m.Name == "" {
			return "", fmt.Errorf("too many learners: %s (%s) is one already", m.ID, m.Name)
		}
		if m.Name == node {
			return "", fmt.Errorf("%s is a member already", node)
		}
	}
	return k.addMember("", hosts, true), nil
}

// StartLearner gives a learner its name, as when its process starts.
func (k *Kubernetes) StartLearner(id, node string) error {
	return k.member(id, func(m *rendezvous.EtcdMember) { m.Name = node })
}

// Promote does the second part of the join: the learner gets its vote, and the node its Node object. It fails if the
// learner was removed.
func (k *Kubernetes) Promote(id, node string) error {
	if err := k.member(id, func(m *rendezvous.EtcdMember) { m.Name, m.Learner = node, false }); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.add(node, credential.ControlPlane)
	return nil
}

func (k *Kubernetes) member(id string, change func(*rendezvous.EtcdMember)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.IndexFunc(k.etcd, func(m rendezvous.EtcdMember) bool { return m.ID == id })
	if i < 0 {
		return fmt.Errorf("etcd member %s was removed", id)
	}
	change(&k.etcd[i])
	return nil
}

// SetNode sets a Node object, or removes it if the new one is zero.
func (k *Kubernetes) SetNode(name string, object rendezvous.NodeObject) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if object.UID == "" {
		delete(k.nodes, name)
		return
	}
	k.nodes[name] = object
}

// Fail makes every call of the rendezvous fail with err. Fail(nil) ends that.
func (k *Kubernetes) Fail(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.fail = err
}

// Tokens returns the existing tokens by id.
func (k *Kubernetes) Tokens() map[string]Token {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.tokens)
}

// Members returns the members of etcd.
func (k *Kubernetes) Members() []rendezvous.EtcdMember {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.etcd)
}

// NodeNames returns the names of all Node objects.
func (k *Kubernetes) NodeNames() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.nodes))
}

// View is the rendezvous.Cluster of one machine.
type View struct {
	// In returns the cluster that the machine is a control plane of, or nil.
	In func() *Kubernetes
}

// Certain returns the View of a machine that is always in the cluster.
func Certain(k *Kubernetes) View { return View{In: func() *Kubernetes { return k }} }

func (v View) enter(ctx context.Context) (*Kubernetes, error) {
	k := v.In()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if k == nil {
		return nil, rendezvous.ErrNoCluster
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.up {
		return nil, rendezvous.ErrNoCluster
	}
	return k, k.fail
}

// Discovery implements rendezvous.Cluster.
func (v View) Discovery(ctx context.Context, token rendezvous.Token) ([]byte, error) {
	if _, err := v.enter(ctx); err != nil {
		return nil, err
	}
	return []byte("token: " + token.Reveal() + "\n"), nil
}

// CreateToken implements rendezvous.Cluster.
func (v View) CreateToken(ctx context.Context, token rendezvous.Token, ttl time.Duration, node string) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.Minted++
	k.tokens[token.ID] = Token{Secret: token.Secret(), Node: node, TTL: ttl}
	return nil
}

// DeleteToken implements rendezvous.Cluster.
func (v View) DeleteToken(ctx context.Context, id string) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.tokens, id)
	return nil
}

// Node implements rendezvous.Cluster.
func (v View) Node(ctx context.Context, name string) (rendezvous.NodeObject, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return rendezvous.NodeObject{}, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[name], nil
}

// Nodes implements rendezvous.Cluster.
func (v View) Nodes(ctx context.Context) (map[string]rendezvous.Role, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.roles), nil
}

// NodeCount implements rendezvous.Cluster.
func (v View) NodeCount(ctx context.Context) (int, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return 0, err
	}
	return len(k.NodeNames()), nil
}

// Marks implements rendezvous.Cluster.
func (v View) Marks(ctx context.Context) (map[string]rendezvous.NodeMarks, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	marks := map[string]rendezvous.NodeMarks{}
	for name := range k.nodes {
		marks[name] = rendezvous.NodeMarks{Pool: k.labels[name][rendezvous.PoolLabel]}
	}
	return marks, nil
}

// Label implements rendezvous.Cluster.
func (v View) Label(ctx context.Context, name string, labels map[string]string) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	k.label(name, labels)
	return nil
}

func (k *Kubernetes) label(name string, labels map[string]string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.labels == nil {
		k.labels = map[string]map[string]string{}
	}
	merged := map[string]string{}
	maps.Copy(merged, k.labels[name])
	maps.Copy(merged, labels)
	k.labels[name] = merged
}

// Labels returns the labels that the rendezvous gave a node.
func (k *Kubernetes) Labels(name string) map[string]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.labels[name]
}

// AskServing adds a kubelet's request for a serving certificate. A request with the same name is replaced.
func (k *Kubernetes) AskServing(r rendezvous.ServingRequest) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counter++
	r.UID = fmt.Sprintf("uid-%d", k.counter)
	r.Object = []byte(r.UID)
	k.serving = slices.DeleteFunc(k.serving, func(old rendezvous.ServingRequest) bool { return old.Name == r.Name })
	k.serving = append(k.serving, r)
}

// Serving returns the names of the approved and of the denied requests for serving certificates.
func (k *Kubernetes) Serving() (approved, denied []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.approved), slices.Clone(k.denied)
}

func (k *Kubernetes) pendingServing() []rendezvous.ServingRequest {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.serving)
}

// answerServing answers the request with this name and UID. It returns false if there is none.
func (k *Kubernetes) answerServing(name, uid string, approve bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := len(k.serving)
	k.serving = slices.DeleteFunc(k.serving, func(r rendezvous.ServingRequest) bool { return r.Name == name && r.UID == uid })
	if len(k.serving) == before {
		return false
	}
	if approve {
		k.approved = append(k.approved, name)
	} else {
		k.denied = append(k.denied, name)
	}
	return true
}

// SetAPI sets the names and addresses of the API server's certificate.
func (k *Kubernetes) SetAPI(api rendezvous.APIServerHosts) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.api = api
}

// AddService adds a Service.
func (k *Kubernetes) AddService(namespace, name string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.services == nil {
		k.services = map[string][]string{}
	}
	k.services[name] = append(k.services[name], namespace)
}

// APIServer implements rendezvous.Cluster.
func (v View) APIServer() (rendezvous.APIServerHosts, error) {
	k, err := v.enter(context.Background())
	if err != nil {
		return rendezvous.APIServerHosts{}, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.api, nil
}

// ServiceNamespaces implements rendezvous.Cluster.
func (v View) ServiceNamespaces(ctx context.Context, name string) ([]string, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.services[name]), nil
}

// ServingRequests implements rendezvous.Cluster. It does not wait for more.
func (v View) ServingRequests(ctx context.Context, answer func(rendezvous.ServingRequest) error) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	for _, r := range k.pendingServing() {
		if err := answer(r); err != nil {
			return err
		}
	}
	return nil
}

// AnswerServing implements rendezvous.Cluster.
func (v View) AnswerServing(ctx context.Context, r rendezvous.ServingRequest, refusal error) (bool, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return false, err
	}
	return k.answerServing(r.Name, string(r.Object), refusal == nil), nil
}

// DenyServing implements rendezvous.Cluster.
func (v View) DenyServing(ctx context.Context, node string, _ error) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	for _, r := range k.pendingServing() {
		if r.User == "system:node:"+node {
			k.answerServing(r.Name, r.UID, false)
		}
	}
	return nil
}

// DeleteNode implements rendezvous.Cluster.
func (v View) DeleteNode(ctx context.Context, name, uid string) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.nodes[name].UID == uid {
		delete(k.nodes, name)
		delete(k.roles, name)
	}
	return nil
}

// EtcdMembers implements rendezvous.Cluster.
func (v View) EtcdMembers(ctx context.Context) ([]rendezvous.EtcdMember, error) {
	k, err := v.enter(ctx)
	if err != nil {
		return nil, err
	}
	return k.Members(), nil
}

// RemoveEtcdMember implements rendezvous.Cluster.
func (v View) RemoveEtcdMember(ctx context.Context, id string) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.etcd = slices.DeleteFunc(k.etcd, func(m rendezvous.EtcdMember) bool { return m.ID == id })
	return nil
}

// Certificates implements rendezvous.Cluster.
func (v View) Certificates(ctx context.Context, w io.Writer) error {
	k, err := v.enter(ctx)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, k.id)
	return err
}

// Encryption implements rendezvous.Cluster.
func (v View) Encryption(ctx context.Context) (rendezvous.Encryption, error) {
	_, err := v.enter(ctx)
	return rendezvous.Encryption{}, err
}
