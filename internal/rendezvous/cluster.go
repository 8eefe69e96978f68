package rendezvous

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"time"

	"muster/internal/secrets/credential"
)

// Cluster has the calls to the Kubernetes cluster that this machine is a control plane of. If it is not a control
// plane yet, they return an error that wraps ErrNoCluster.
type Cluster interface {
	// Discovery returns the kubeconfig with which a node finds the cluster. It has the server, its CA and the token.
	Discovery(ctx context.Context, token Token) ([]byte, error)
	// CreateToken makes a bootstrap token for a node. It ends after ttl. It also ends the policy RemovalPolicyName for that name.
	CreateToken(ctx context.Context, token Token, ttl time.Duration, node string) error
	// DeleteToken deletes the token with this id, if there is one.
	DeleteToken(ctx context.Context, id string) error
	// Node returns the Node object with this name, or the zero value if there is none.
	Node(ctx context.Context, name string) (NodeObject, error)
	// Nodes returns the names of all Node objects, each with the role that its labels say.
	Nodes(ctx context.Context) (map[string]Role, error)
	// NodeCount returns the number of Node objects, without transferring them.
	NodeCount(ctx context.Context) (int, error)
	// Marks returns the marks of all Node objects, by name. A Node without any is in the map too.
	Marks(ctx context.Context) (map[string]NodeMarks, error)
	// Label gives a Node object labels that a kubelet may not set. Its error may be ErrRefused.
	Label(ctx context.Context, node string, labels map[string]string) error
	// APIServer returns the names and addresses of the API, from the present certificate of this machine's API server.
	APIServer() (APIServerHosts, error)
	// ServiceNamespaces returns the namespaces that have a Service with this name.
	ServiceNamespaces(ctx context.Context, name string) ([]string, error)
	// ServingRequests calls answer for each request for a serving certificate that nobody has answered: those that
	// exist, and those that come within half a minute. It ends early if answer returns an error.
	ServingRequests(ctx context.Context, answer func(ServingRequest) error) error
	// AnswerServing approves a request, or denies it if there is a refusal. It changes nothing and returns false if the
	// request is not the one that r.Object shows, or was answered meanwhile.
	AnswerServing(ctx context.Context, r ServingRequest, refusal error) (bool, error)
	// DenyServing denies all requests for serving certificates of a node that nobody has answered.
	DenyServing(ctx context.Context, node string, refusal error) error
	// DeleteNode deletes the Node object with this name, if it has this UID.
	DeleteNode(ctx context.Context, name, uid string) error
	// EtcdMembers returns the members of the cluster's etcd.
	EtcdMembers(ctx context.Context) ([]EtcdMember, error)
	// RemoveEtcdMember removes the member with this id, if there is one. etcd never uses an id twice.
	RemoveEtcdMember(ctx context.Context, id string) error
	// Certificates writes the shared certificates and keys of the cluster as one stream.
	Certificates(ctx context.Context, w io.Writer) error
	// Encryption describes the file with which this machine's API server encrypts, unless Certificates sends that file.
	Encryption(ctx context.Context) (Encryption, error)
}

// ErrNoCluster says that this machine is not, or not yet, a control plane of a running cluster.
var ErrNoCluster = errors.New("this machine is no control plane of a running cluster yet")

// ErrRefused says that the Kubernetes API refuses a call, and that trying again cannot help.
var ErrRefused = errors.New("the Kubernetes API refuses this")

// EtcdMember is a member of etcd.
type EtcdMember struct {
	ID   string
	Name string // empty until the member has started
	// PeerHosts are the addresses of its peer URLs.
	PeerHosts []netip.Addr
	Learner   bool
}

// unfinished reports whether the member never started, or never got a vote.
func (m EtcdMember) unfinished() bool { return m.Name == "" || m.Learner }

// hasAddress reports whether the member has one of the addresses. Before it has started, only its address says whose
// it is.
func (m EtcdMember) hasAddress(addresses []netip.Addr) bool {
	return slices.ContainsFunc(m.PeerHosts, func(a netip.Addr) bool { return slices.Contains(addresses, a) })
}

// Members are the members of the replicated store.
type Members interface {
	// CanRemove returns an error if another control plane has to remove this node.
	CanRemove(node string) error
	// CheckQuorum returns an error if the members that answer would have no quorum without this node.
	CheckQuorum(ctx context.Context, node string) error
	// Remove removes a node from the members, if it is one.
	Remove(ctx context.Context, node string) error
}

// Token is a kubeadm bootstrap token. If it is printed, only its id is shown.
type Token struct {
	ID     string
	secret credential.Secret
}

// The alphabet and lengths are those of kubeadm's tokens: [a-z0-9]{6}.[a-z0-9]{16}.
const (
	tokenAlphabet     = "abcdefghijklmnopqrstuvwxyz0123456789"
	tokenIDLength     = 6
	tokenSecretLength = 16
)

// NewToken draws a token from random.
func NewToken(random io.Reader) (Token, error) {
	text := make([]byte, 0, tokenIDLength+tokenSecretLength)
	// 252 is the largest multiple of 36, the size of the alphabet, in a byte. Larger bytes are skipped, because they
	// would make some letters more likely than others.
	buffer := make([]byte, 1)
	for len(text) < cap(text) {
		if _, err := io.ReadFull(random, buffer); err != nil {
			return Token{}, fmt.Errorf("no randomness for a token: %w", err)
		}
		if buffer[0] < 252 {
			text = append(text, tokenAlphabet[int(buffer[0])%len(tokenAlphabet)])
		}
	}
	return Token{ID: string(text[:tokenIDLength]), secret: credential.NewSecret(text[tokenIDLength:])}, nil
}

func newToken() (Token, error) { return NewToken(rand.Reader) }

// Secret returns the secret part.
func (t Token) Secret() string { return string(t.secret.Reveal()) }

// Reveal returns the whole token, as kubeadm expects it.
func (t Token) Reveal() string { return t.ID + "." + t.Secret() }

// String redacts the secret.
func (t Token) String() string { return t.ID + ".[redacted]" }

// GoString redacts the secret.
func (t Token) GoString() string { return "rendezvous.Token{" + t.String() + "}" }

// Format redacts the secret, whatever the verb.
func (t Token) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, t.String()) }

// MarshalJSON redacts the secret.
func (t Token) MarshalJSON() ([]byte, error) { return []byte(`"` + t.String() + `"`), nil }
