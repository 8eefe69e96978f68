package kubernetes_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/rendezvous"
	"muster/test/support/clustertest"
)

// event returns one line of a watch. rest is added to the request's spec.
func event(kind, version, name, rest, conditions string) string {
	return fmt.Sprintf(`{"type":%q,"object":{"apiVersion":"certificates.k8s.io/%s","kind":"CertificateSigningRequest",`+
		`"metadata":{"name":%q,"uid":"u","resourceVersion":"7","labels":{"a":"b"}},"spec":{"request":"eA==","username":"system:node:w1",`+
		`"groups":["system:nodes"]%s},"status":{%s}}}`+"\n", kind, version, name, rest, conditions)
}

const (
	serving   = `,"usages":["digital signature","server auth"]`
	client    = `,"usages":["digital signature","client auth"]`
	forSigner = `,"signerName":"kubernetes.io/kubelet-serving"`
	approved  = `"conditions":[{"type":"Approved","status":"True"}]`
	denied    = `"conditions":[{"type":"Denied","status":"True"}]`
)

// serve answers the calls for certificates, and returns the bodies of approvals by their path.
func (s *scene) serve(t *testing.T, version, events string, status int) map[string]string {
	t.Helper()
	path, bodies := "/apis/certificates.k8s.io/"+version+"/certificatesigningrequests", map[string]string{}
	s.server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch selector := r.URL.Query().Get("fieldSelector"); {
		case !strings.HasPrefix(r.URL.Path, path):
			w.WriteHeader(http.StatusNotFound)
		case r.Method == http.MethodPut:
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			bodies[strings.TrimPrefix(r.URL.Path, path)] = string(body)
			w.WriteHeader(status)
		case (selector == "spec.signerName=kubernetes.io/kubelet-serving") != (version == "v1"):
			w.WriteHeader(http.StatusBadRequest) // as servers before 1.18 do
		default:
			_, _ = io.WriteString(w, events)
		}
	})
	return bodies
}

// ServingRequests passes on only pending requests of kubelets for serving certificates. Before Kubernetes 1.19 there
// is only the API v1beta1, and before 1.18 its requests name no signer.
func TestServingRequests(t *testing.T) {
	for version, lines := range map[string][]string{
		"v1": {
			event("ADDED", "v1", "a", serving+forSigner, ""), event("ADDED", "v1", "b", serving+forSigner, approved),
			event("MODIFIED", "v1", "c", serving+forSigner, denied), event("DELETED", "v1", "d", serving+forSigner, ""),
			event("ADDED", "v1", "e", serving+forSigner, `"conditions":[]`),
		},
		"v1beta1": {
			event("ADDED", "v1beta1", "a", serving, ""), event("ADDED", "v1beta1", "b", client, ""),
			event("ADDED", "v1beta1", "c", serving+`,"signerName":"example.com/own"`, ""),
			event("ADDED", "v1beta1", "e", serving+forSigner, ""),
			event("ADDED", "v1beta1", "f", serving+`,"username":"a person"`, ""),
		},
	} {
		s := open(t)
		bodies := s.serve(t, version, strings.Join(lines, ""), http.StatusOK)
		var names []string
		if err := s.cluster.ServingRequests(t.Context(), func(r rendezvous.ServingRequest) error {
			names = append(names, r.Name)
			if r.Signer != rendezvous.ServingSigner || r.User != "system:node:w1" || !slices.Equal(r.Groups, []string{"system:nodes"}) ||
				len(r.Usages) != 2 || string(r.PEM) != "x" || r.UID != "u" {
				t.Errorf("%s: %s is %+v", version, r.Name, r)
			}
			done, err := s.cluster.AnswerServing(t.Context(), r, nil)
			if !done {
				t.Errorf("%s: %s was not approved: %v", version, r.Name, err)
			}
			return err
		}); err != nil || !slices.Equal(names, []string{"a", "e"}) {
			t.Errorf("%s: the requests are %v, %v", version, names, err)
		}
		var object struct {
			APIVersion string
			Metadata   struct {
				UID, ResourceVersion string
				Labels               map[string]string
			}
			Status struct {
				Conditions []struct{ Type, Status string }
			}
		}
		if err := json.Unmarshal([]byte(bodies["/a/approval"]), &object); err != nil ||
			object.APIVersion != "certificates.k8s.io/"+version ||
			object.Metadata.ResourceVersion != "7" || object.Metadata.UID != "u" || object.Metadata.Labels["a"] != "b" ||
			len(object.Status.Conditions) != 1 ||
			object.Status.Conditions[0].Type != "Approved" || object.Status.Conditions[0].Status != "True" {
			t.Errorf("%s: the approval is %s, %v", version, bodies["/a/approval"], err)
		}
	}
}

// An approval that comes too late is no error. One that the API server refuses is an error.
func TestFailedApproval(t *testing.T) {
	for status, wrong := range map[int]bool{http.StatusConflict: false, http.StatusNotFound: false, http.StatusForbidden: true} {
		s := open(t)
		s.serve(t, "v1", event("ADDED", "v1", "a", serving+forSigner, ""), status)
		if err := s.cluster.ServingRequests(t.Context(), func(r rendezvous.ServingRequest) error {
			done, err := s.cluster.AnswerServing(t.Context(), r, nil)
			if done || (err != nil) != wrong {
				t.Errorf("status %d: approved %v, %v", status, done, err)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	}
}

// A watch may end at any time, also in the middle of an event. Wrong events are errors.
func TestEndOfWatch(t *testing.T) {
	whole := event("ADDED", "v1", "a", serving+forSigner, "")
	for events, wrong := range map[string]bool{
		"": false, whole + whole[:20]: false, "no JSON": true,
		`{"type":"ERROR","object":{"kind":"Status","code":410}}`: true,
	} {
		s := open(t)
		s.serve(t, "v1", events, http.StatusOK)
		if err := s.cluster.ServingRequests(t.Context(), func(rendezvous.ServingRequest) error { return nil }); (err != nil) != wrong {
			t.Errorf("%q: %v", events, err)
		}
	}
}

// An answer needs the version of what was checked. Without one the API server would take the answer for any request with
// that name.
func TestAnswerWithoutVersion(t *testing.T) {
	s := open(t)
	bodies := s.serve(t, "v1", "", http.StatusOK)
	for _, object := range []string{"", `{"metadata":{"name":"a","uid":"u"}}`, `{"metadata":{"name":"a","resourceVersion":"7"}}`} {
		r := rendezvous.ServingRequest{Name: "a", Object: []byte(object)}
		if done, err := s.cluster.AnswerServing(t.Context(), r, nil); done || err == nil {
			t.Errorf("%s: approved %v, %v", object, done, err)
		}
	}
	if len(bodies) > 0 {
		t.Errorf("the API server got %v", bodies)
	}
}

// DenyServing denies what waits of one node, from all pages of the list. Only v1beta1 has no signer.
func TestDenyServing(t *testing.T) {
	for version, signer := range map[string]string{"v1": forSigner, "v1beta1": ""} {
		s := open(t)
		bodies := s.serve(t, version, "", http.StatusOK)
		inner := s.server.Config.Handler
		s.server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet || !strings.Contains(r.URL.Path, "/"+version+"/") {
				inner.ServeHTTP(w, r)
				return
			}
			name, next := "a", "more"
			if r.URL.Query().Get("continue") == "more" {
				name, next = "b", ""
			}
			var items []json.RawMessage
			for _, line := range []string{event("", version, name, serving+signer, ""),
				event("", version, name+"-approved", serving+signer, approved),
				event("", version, name+"-other", serving+signer+`,"username":"system:node:w11"`, "")} {
				var e struct{ Object map[string]any }
				if err := json.Unmarshal([]byte(line), &e); err != nil {
					t.Error(err)
				}
				delete(e.Object, "apiVersion") // as in real lists
				delete(e.Object, "kind")
				item, err := json.Marshal(e.Object)
				if err != nil {
					t.Error(err)
				}
				items = append(items, item)
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "certificates.k8s.io/" + version, "items": items,
				"metadata": map[string]string{"continue": next}})
		})
		if err := s.cluster.DenyServing(t.Context(), "w1", errors.New("w1 is another machine now")); err != nil {
			t.Fatal(err)
		}
		if len(bodies) != 2 || !strings.Contains(bodies["/a/approval"], `"Denied"`) ||
			!strings.Contains(bodies["/b/approval"], "another machine now") {
			t.Errorf("%s: the answers are %v", version, bodies)
		}
	}
}

// The names of the API come from the certificate that the API server has now, and from admin.conf.
func TestAPIServer(t *testing.T) {
	s := open(t)
	for _, address := range []string{"192.0.2.7", "FD00::0010"} {
		certs, err := clustertest.NewCertificates(net.ParseIP(address), net.ParseIP("::ffff:192.0.2.8"))
		if err != nil {
			t.Fatal(err)
		}
		if err := certs.WritePKI(s.cluster.PKI); err != nil {
			t.Fatal(err)
		}
		api, err := s.cluster.APIServer()
		if err != nil || !slices.Contains(api.Names, "kubernetes.default.svc.cluster.local") || !slices.Equal(api.Addresses,
			[]netip.Addr{netip.MustParseAddr(address), netip.MustParseAddr("192.0.2.8"), netip.MustParseAddr("127.0.0.1")}) {
			t.Errorf("%s: the API is %+v, %v", address, api, err)
		}
	}
	if err := os.Remove(filepath.Join(s.cluster.PKI, "apiserver.crt")); err != nil {
		t.Fatal(err)
	}
	if api, err := s.cluster.APIServer(); err == nil {
		t.Errorf("without a certificate the API is %+v", api)
	}
}

func TestServiceNamespaces(t *testing.T) {
	s := open(t)
	s.k.AddService("kube-system", "dns")
	for name, want := range map[string][]string{"dns": {"kube-system"}, "web": nil} {
		if got, err := s.cluster.ServiceNamespaces(t.Context(), name); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s is in %v, %v", name, got, err)
		}
	}
}
