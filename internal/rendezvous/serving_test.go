package rendezvous_test

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

const (
	w1Address = "192.0.2.21"
	w2Address = "192.0.2.22"
)

// servingRequest is a kubelet's request for a serving certificate, with the template from which ask makes its PEM.
type servingRequest struct {
	rendezvous.ServingRequest
	template x509.CertificateRequest
}

func newServingRequest(node, address string) *servingRequest {
	return &servingRequest{
		ServingRequest: rendezvous.ServingRequest{
			Name: "csr-" + node, Signer: "kubernetes.io/kubelet-serving", User: "system:node:" + node,
			Groups: []string{"system:nodes", "system:authenticated"}, Usages: []string{"digital signature", "server auth"},
		},
		template: x509.CertificateRequest{
			Subject:  pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}},
			DNSNames: []string{node}, IPAddresses: []net.IP{net.ParseIP(address)},
		},
	}
}

func (r *servingRequest) ask(t *testing.T, s *scene) {
	t.Helper()
	if r.PEM == nil {
		var key crypto.Signer
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		der, err := x509.CreateCertificateRequest(rand.Reader, &r.template, key)
		if err != nil {
			t.Fatal(err)
		}
		r.PEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
	}
	s.k.AskServing(r.ServingRequest)
}

// answered runs the service for a while, and returns the names of the approved requests, and the log.
func answered(t *testing.T, s *scene, while time.Duration) (approved []string, log string) {
	t.Helper()
	var text bytes.Buffer
	s.Log = slog.New(slog.NewTextHandler(&text, nil))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), while)
		defer cancel()
		s.AnswerServingRequests(ctx)
	})
	approved, _ = s.k.Serving()
	return approved, text.String()
}

// withWorkers returns a scene with the workers w1 and w2 in the cluster. w1 enrolled from its address. The spec has
// that of w2.
func withWorkers(t *testing.T) *scene {
	s := committed(t)
	s.k.SetAPI(rendezvous.APIServerHosts{
		Names: []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.k8s.local", "cp0",
			"API.k8s.muster.", "*.apps.muster", "kube-apiserver"},
		Addresses: []netip.Addr{netip.MustParseAddr("10.96.0.1"), host("cp0"), netip.MustParseAddr("192.0.2.200"),
			netip.MustParseAddr("fd00::10")},
	})
	s.Addresses = func() map[string]netip.Addr {
		return map[string]netip.Addr{"cp0": host("cp0"), "cp1": host("cp1"), "w2": netip.MustParseAddr(w2Address)}
	}
	s.join(from("w1", w1Address), "w1", claim1)
	s.join(from("w2", "198.51.100.1"), "w2", rendezvous.Claim{Machine: machine2})
	return s
}

// from returns the identity of a worker that sends its requests from this address.
func from(name, address string) rendezvous.Identity {
	id := worker(name)
	id.Addresses = []netip.Addr{netip.MustParseAddr(address)}
	return id
}

func TestServingCertificates(t *testing.T) {
	uri, err := url.Parse("spiffe://k8s/w1")
	if err != nil {
		t.Fatal(err)
	}
	for what, c := range map[string]struct {
		change func(s *scene, r *servingRequest)
		want   string // a part of the log, empty if the request is approved
	}{
		"by the address that it enrolled from": {func(*scene, *servingRequest) {}, ""},
		"with the usages of an RSA key": {func(_ *scene, r *servingRequest) {
			r.Usages = []string{"key encipherment", "digital signature", "server auth"}
		}, ""},
		"by the spec's address": {func(_ *scene, r *servingRequest) { *r = *newServingRequest("w2", w2Address) }, ""},
		"of a control plane":    {func(_ *scene, r *servingRequest) { *r = *newServingRequest("cp0", host("cp0").String()) }, ""},

		"another signer":      {func(_ *scene, r *servingRequest) { r.Signer = "example.com/own" }, "it is for the signer"},
		"no node":             {func(_ *scene, r *servingRequest) { r.User = "w1" }, "is not a node"},
		"no name":             {func(_ *scene, r *servingRequest) { r.User = "system:node:" }, "is not a node"},
		"not among nodes":     {func(_ *scene, r *servingRequest) { r.Groups = r.Groups[1:] }, "is not a node"},
		"not authenticated":   {func(_ *scene, r *servingRequest) { r.Groups = r.Groups[:1] }, "is not a node"},
		"another node":        {func(_ *scene, r *servingRequest) { r.User = "system:node:w2" }, "its subject is"},
		"another common name": {func(_ *scene, r *servingRequest) { r.template.Subject.CommonName = "system:node:w2" }, "its subject is"},
		"a second common name": {func(_ *scene, r *servingRequest) {
			commonName := asn1.ObjectIdentifier{2, 5, 4, 3}
			r.template.Subject.ExtraNames = []pkix.AttributeTypeAndValue{{Type: commonName, Value: "kubernetes"},
				{Type: commonName, Value: "system:node:w1"}}
		}, "its subject is"},
		"another organisation": {func(_ *scene, r *servingRequest) { r.template.Subject.Organization = []string{"system:masters"} },
			"its subject is"},
		"a second organisation": {func(_ *scene, r *servingRequest) {
			r.template.Subject.Organization = []string{"system:nodes", "system:masters"}
		}, "its subject is"},
		"no usages":         {func(_ *scene, r *servingRequest) { r.Usages = nil }, "its usages are"},
		"client auth":       {func(_ *scene, r *servingRequest) { r.Usages[1] = "client auth" }, "its usages are"},
		"one usage more":    {func(_ *scene, r *servingRequest) { r.Usages = append(r.Usages, "client auth") }, "its usages are"},
		"an email":          {func(_ *scene, r *servingRequest) { r.template.EmailAddresses = []string{"a@b.c"} }, "more than DNS names"},
		"a URI":             {func(_ *scene, r *servingRequest) { r.template.URIs = []*url.URL{uri} }, "more than DNS names"},
		"another DNS name":  {func(_ *scene, r *servingRequest) { r.template.DNSNames = []string{"kubernetes"} }, "the DNS names"},
		"a second DNS name": {func(_ *scene, r *servingRequest) { r.template.DNSNames = []string{"w1", "kubernetes"} }, "the DNS names"},
		"no DNS name":       {func(_ *scene, r *servingRequest) { r.template.DNSNames = nil }, "the DNS names"},
		"no address":        {func(_ *scene, r *servingRequest) { r.template.IPAddresses = nil }, "no IP address"},
		"another node's address": {func(_ *scene, r *servingRequest) { r.template.IPAddresses = []net.IP{net.ParseIP(w2Address)} },
			"belongs to w2"},
		"a second address": {func(_ *scene, r *servingRequest) {
			r.template.IPAddresses = append(r.template.IPAddresses, host("cp0").AsSlice())
		}, "belongs to cp0"},
		"an address of the API": {func(s *scene, r *servingRequest) {
			s.join(from("w4", "192.0.2.200"), "w4", rendezvous.Claim{Machine: strings.Repeat("4", 32)})
			*r = *newServingRequest("w4", "192.0.2.200")
		}, "belongs to the API"},
		"an IPv6 address of the API": {func(s *scene, r *servingRequest) {
			s.join(from("w4", "fd00:0::10"), "w4", rendezvous.Claim{Machine: strings.Repeat("4", 32)})
			*r = *newServingRequest("w4", "FD00:0:0::0010")
		}, "belongs to the API"},
		"another kind of name": {func(_ *scene, r *servingRequest) {
			r.template.DNSNames, r.template.IPAddresses = nil, nil
			r.template.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 17}, Value: slices.Concat(
				[]byte{0x30, 0x0d, 0x82, 2, 'w', '1', 0x87, 4, 192, 0, 2, 21}, []byte{0x88, 1, 42})}} // a registered id
		}, "more than DNS names"},
		"another extension": {func(_ *scene, r *servingRequest) {
			isCA := []byte{0x30, 3, 1, 1, 0xff}
			r.template.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Value: isCA}}
		}, "more than DNS names"},
		"an unknown machine's": {func(_ *scene, r *servingRequest) { *r = *newServingRequest("w3", "192.0.2.23") },
			"not known to be its address"},
		"a machine's of before": {func(s *scene, _ *servingRequest) {
			s.k.SetNode("w1", rendezvous.NodeObject{})
			if err := s.Reopen(t.Context(), operator, "w1", false); err != nil {
				t.Fatal(err)
			}
		}, "no machine has enrolled since"},
		"revoked": {func(s *scene, _ *servingRequest) {
			if err := s.RevokeNode(t.Context(), operator, "w1"); err != nil {
				t.Fatal(err)
			}
		}, "the credential of w1 is revoked"},
		"no PEM":      {func(_ *scene, r *servingRequest) { r.PEM = []byte("a request") }, "no PEM block"},
		"another PEM": {func(_ *scene, r *servingRequest) { r.PEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE"}) }, "no PEM block"},
		"damaged": {func(_ *scene, r *servingRequest) {
			r.PEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: []byte("0")})
		}, "cannot be read"},
	} {
		t.Run(what, func(t *testing.T) {
			s := withWorkers(t)
			r := newServingRequest("w1", w1Address)
			c.change(s, r)
			r.ask(t, s)
			approved, log := answered(t, s, time.Minute)
			switch {
			case c.want == "" && !slices.Equal(approved, []string{r.Name}):
				t.Errorf("it was not approved:\n%s", log)
			case c.want != "" && len(approved) > 0:
				t.Error("it was approved")
			case c.want != "" && strings.Count(log, c.want) != 1:
				t.Errorf("%q is not there once in\n%s", c.want, log)
			}
		})
	}
}

// No request is approved while the store cannot say who is revoked. A refused request does not block later ones.
func TestServingCertificatesAfterTrouble(t *testing.T) {
	s := withWorkers(t)
	newServingRequest("stranger", "192.0.2.99").ask(t, s)
	newServingRequest("w1", w1Address).ask(t, s)
	s.Trouble("the store is damaged")
	if approved, log := answered(t, s, time.Minute); len(approved) > 0 || strings.Count(log, "the store is damaged") != 1 {
		t.Errorf("approved are %v, and the log is\n%s", approved, log)
	}
	s.Trouble("")
	s.k.Fail(errors.New("no API server"))
	if approved, log := answered(t, s, time.Minute); len(approved) > 0 || strings.Count(log, "no API server") != 1 {
		t.Errorf("approved are %v, and the log is\n%s", approved, log)
	}
	s.k.Fail(nil)
	if approved, log := answered(t, s, time.Second); !slices.Equal(approved, []string{"csr-w1"}) {
		t.Errorf("approved are %v, and the log is\n%s", approved, log)
	}
}

// A machine that enrols from the address of another node does not get that address. A pod on the other node may have
// sent the request, or both may be behind one gateway. The address is free when the other node has left the cluster. If
// the other node only enrolled from there too, it may have got another address since, so it does not get it either.
func TestAddressOfAnotherNode(t *testing.T) {
	for what, c := range map[string]struct {
		owner, address string
		free           bool // after its Node is gone
		doubt          bool
	}{
		"a control plane":                   {"cp1", host("cp1").String(), false, false},
		"a worker with an address":          {"w2", w2Address, true, false},
		"a worker that enrolled from there": {"w1", w1Address, true, true},
	} {
		for _, gone := range []bool{false, true} {
			s := withWorkers(t)
			if gone {
				s.k.SetNode(c.owner, rendezvous.NodeObject{})
			}
			pool := from("pool", c.address)
			pool.Pool = &credential.Pool{MaxNodes: 1}
			s.join(pool, "p1", rendezvous.Claim{Name: "p1", Machine: strings.Repeat("3", 32)})
			newServingRequest("p1", c.address).ask(t, s)
			approved, log := answered(t, s, time.Minute)
			if want := gone && c.free; (len(approved) == 1) != want {
				t.Errorf("%s, gone %v: approved is %v, want %v\n%s", what, gone, approved, want, log)
			}
			newServingRequest(c.owner, c.address).ask(t, s)
			if approved, log := answered(t, s, time.Minute); slices.Contains(approved, "csr-"+c.owner) == ((gone && c.free) || c.doubt) {
				t.Errorf("%s, gone %v: approved is %v\n%s", what, gone, approved, log)
			}
		}
	}
}

// A machine of a pool chooses its name itself. It cannot enrol with one that means the API, a Service or each machine
// itself. Such a node that joined earlier gets no certificate. Neither does one whose name a wildcard of the API
// server's certificate covers, or that is called like a Service.
func TestNamesOfOthers(t *testing.T) {
	for name, want := range map[string]struct{ enrols, approved bool }{
		"kubernetes": {}, "kubernetes.default": {}, "kubernetes.default.svc": {}, "kubernetes.default.svc.k8s.local": {},
		"api.k8s.muster": {}, "kube-apiserver": {}, "localhost": {}, "localhost.localdomain": {}, "a.localhost": {}, "ip6-localhost": {},
		"dns.kube-system.svc": {}, "dns.kube-system.svc.k8s.local": {}, "10-0-0-1.default.pod.k8s.local": {}, "cp2": {}, "10.96.0.1": {},
		"db.apps.muster": {true, false}, "dns": {true, false}, "dns.kube-system": {true, false}, "192.0.2.101": {true, false},
		"p1": {true, true}, "dns.lan": {true, true}, "a.db.apps.muster": {true, true}, "db.svc.k8s.muster": {true, true},
		"192.0.2.50": {true, true},
	} {
		s := withWorkers(t)
		s.k.AddService("kube-system", "dns")
		pool := from("burst", "192.0.2.50")
		pool.Pool = &credential.Pool{MaxNodes: 1}
		claim := rendezvous.Claim{Name: name, Machine: strings.Repeat("3", 32)}
		_, err := s.Enrol(t.Context(), pool, claim, nil)
		if (err == nil) != want.enrols || (err != nil && rendezvous.CodeOf(err) != rendezvous.CodeForbidden) {
			t.Errorf("%s enrols: %v", name, err)
		}
		for key, value := range map[string]string{ // what the release of commit 9495d7a0 wrote, which checked less
			"node/" + name:       `{"name":"` + name + `","role":"worker","pool":"burst","machine":"` + claim.Machine + `"}`,
			"address/192.0.2.50": `{"node":"` + name + `","machine":"` + claim.Machine + `"}`,
		} {
			if record, _ := s.Store.Get(t.Context(), key); record.Version == 0 {
				if _, err := s.Store.Put(t.Context(), key, []byte(value), 0); err != nil {
					t.Fatal(err)
				}
			}
		}
		newServingRequest(name, "192.0.2.50").ask(t, s)
		if approved, log := answered(t, s, time.Second); (len(approved) == 1) != want.approved {
			t.Errorf("%s: approved is %v, and the log is\n%s", name, approved, log)
		}
	}
}

// The spec gives a new control plane the address from which a worker enrolled, or the name that a machine of a pool
// has. Only the control plane gets the certificate, also if the file with the workers' addresses is old.
func TestLaterControlPlane(t *testing.T) {
	for _, address := range []string{w1Address, w2Address} {
		s := withWorkers(t)
		pool := from("burst", "192.0.2.50")
		pool.Pool = &credential.Pool{MaxNodes: 1}
		s.join(pool, "cp4", rendezvous.Claim{Name: "cp4", Machine: strings.Repeat("5", 32)})
		before := s.Addresses()
		s.Service.ControlPlanes = func() rendezvous.ControlPlanes { return rendezvous.ControlPlanes{"cp0", "cp1", "cp2", "cp3", "cp4"} }
		s.Addresses = func() map[string]netip.Addr {
			before["cp3"], before["cp4"] = netip.MustParseAddr(address), netip.MustParseAddr("192.0.2.50")
			return before
		}
		claim := rendezvous.Claim{Machine: strings.Repeat("4", 32)}
		lease := s.must(s.AcquireJoin(t.Context(), plane("cp3"), ask(claim.Machine, run2, 1)))
		id := plane("cp3")
		id.Addresses = []netip.Addr{netip.MustParseAddr(address)}
		if _, err := s.Enrol(t.Context(), id, claim, &rendezvous.Held{Run: run2, Epoch: lease.Epoch}); err != nil {
			t.Fatal(err)
		}
		for node, at := range map[string]string{"w1": address, "w2": address, "cp3": address, "cp4": "192.0.2.50"} {
			newServingRequest(node, at).ask(t, s)
		}
		if approved, log := answered(t, s, time.Minute); !slices.Equal(approved, []string{"csr-cp3"}) {
			t.Errorf("approved are %v, and the log is\n%s", approved, log)
		}
	}
}

// The requests of a machine that was revoked, reopened or replaced are denied. They would fit its successor, which
// enrols from the same address.
func TestRequestsOfTheMachineBefore(t *testing.T) {
	for what, replace := range map[string]func(s *scene) error{
		"revoked": func(s *scene) error { return s.RevokeNode(t.Context(), operator, "w1") },
		"revoked and reopened": func(s *scene) error {
			return errors.Join(s.RevokeNode(t.Context(), operator, "w1"), s.Reopen(t.Context(), operator, "w1", true))
		},
		"reopened": func(s *scene) error { return s.Reopen(t.Context(), operator, "w1", true) },
		"reopened before it asked": func(s *scene) error {
			err := s.Reopen(t.Context(), operator, "w1", true)
			newServingRequest("w1", w1Address).ask(t, s)
			s.join(from("w1", w1Address), "w1", rendezvous.Claim{Machine: strings.Repeat("5", 32)})
			return err
		},
	} {
		s := withWorkers(t)
		newServingRequest("w1", w1Address).ask(t, s)
		if err := replace(s); err != nil {
			t.Fatal(err)
		}
		approved, log := answered(t, s, time.Minute)
		if _, denied := s.k.Serving(); len(approved) > 0 || !slices.Contains(denied, "csr-w1") {
			t.Errorf("%s: approved are %v and denied %v\n%s", what, approved, denied, log)
		}
	}
}

// exchanged is a cluster in which a request is made anew while it is checked.
type exchanged struct {
	rendezvous.Cluster
	exchange func()
}

func (e exchanged) APIServer() (rendezvous.APIServerHosts, error) {
	e.exchange()
	return e.Cluster.APIServer()
}

// An approval counts only for the request that was checked, not for another one with the same name.
func TestRequestMadeAnewWhileItIsChecked(t *testing.T) {
	s := withWorkers(t)
	newServingRequest("w1", w1Address).ask(t, s)
	again := newServingRequest("w1", w2Address)
	s.Cluster = exchanged{s.Cluster, func() { again.ask(t, s) }}
	if approved, log := answered(t, s, time.Second); len(approved) > 0 {
		t.Errorf("%v was approved, with the address of w2:\n%s", approved, log)
	}
}

// counted counts the reads of a store.
type counted struct {
	rendezvous.Store
	reads int
}

func (c *counted) Get(ctx context.Context, key string) (rendezvous.Record, error) {
	c.reads++
	return c.Store.Get(ctx, key)
}

// Refused requests are not looked at in every round. A reason is logged once for a node. The metrics show how many
// requests wait, and whether they are looked at.
func TestManyRefusedRequests(t *testing.T) {
	s := withWorkers(t)
	store := &counted{Store: s.Store}
	s.Store = store
	r := newServingRequest("w1", "192.0.2.77")
	for i := range 50 {
		r.Name = fmt.Sprint("csr-", i)
		r.ask(t, s)
	}
	if s.ServingApprovalState() != nil {
		t.Error("there is a state of the approvals before they run")
	}
	if approved, log := answered(t, s, 4*time.Minute); len(approved) > 0 || strings.Count(log, "not approved") != 1 {
		t.Errorf("approved are %v, and the log is\n%s", approved, log)
	}
	if store.reads > 50*8 {
		t.Errorf("%d reads for 50 requests in 48 rounds", store.reads)
	}
	if state := s.ServingApprovalState(); state == nil || state.Waiting != 50 || state.Checked.IsZero() {
		t.Errorf("the state is %+v", state)
	}
}
