package clustertest

import (
	"cmp"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// Handler serves the calls of the Kubernetes API and of etcd's JSON gateway that the rendezvous makes. Their paths
// begin with prefix. The answers have the same statuses and fields as the real ones.
func (k *Kubernetes) Handler(prefix string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+prefix+"/version", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, object{"major": "1"})
	})
	mux.HandleFunc("POST "+prefix+"/api/v1/namespaces/kube-system/secrets", k.createSecret)
	mux.HandleFunc("DELETE "+prefix+"/api/v1/namespaces/kube-system/secrets/{name}", k.deleteSecret)
	mux.HandleFunc("GET "+prefix+"/api/v1/nodes", k.listNodes)
	mux.HandleFunc("GET "+prefix+"/api/v1/nodes/{name}", k.getNode)
	mux.HandleFunc("PATCH "+prefix+"/api/v1/nodes/{name}", k.patchNode)
	mux.HandleFunc("DELETE "+prefix+"/api/v1/nodes/{name}", k.deleteNode)
	requests := prefix + "/apis/certificates.k8s.io/v1/certificatesigningrequests"
	mux.HandleFunc("GET "+requests, k.serveRequests)
	mux.HandleFunc("GET "+prefix+"/api/v1/services", k.listServices)
	mux.HandleFunc("PUT "+requests+"/{name}/approval", k.approveServing)
	gateway := cmp.Or(k.Gateway, "/v3")
	mux.HandleFunc("POST "+prefix+gateway+"/cluster/member/list", k.listMembers)
	mux.HandleFunc("POST "+prefix+gateway+"/cluster/member/remove", k.removeMember)
	return mux
}

type object = map[string]any

func answer(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value) // fails only if the client has gone
}

func (k *Kubernetes) createSecret(w http.ResponseWriter, r *http.Request) {
	var secret struct {
		Type       string                `json:"type"`
		Metadata   struct{ Name string } `json:"metadata"`
		StringData map[string]string     `json:"stringData"`
	}
	err := json.NewDecoder(r.Body).Decode(&secret)
	id, token := secret.StringData["token-id"], secret.StringData["token-secret"]
	expires, badTime := time.Parse(time.RFC3339, secret.StringData["expiration"])
	switch {
	case err != nil, badTime != nil, secret.Type != "bootstrap.kubernetes.io/token", secret.Metadata.Name != "bootstrap-token-"+
		id, len(id) != 6, len(token) != 16,
		secret.StringData["usage-bootstrap-authentication"] != "true", !strings.HasPrefix(secret.StringData["auth-extra-groups"],
			"system:bootstrappers:"):
		answer(w, http.StatusUnprocessableEntity, object{"kind": "Status", "status": "Failure"})
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, there := k.tokens[id]; there {
		answer(w, http.StatusConflict, object{"kind": "Status"})
		return
	}
	k.Minted++
	k.tokens[id] = Token{Secret: token, Node: strings.TrimPrefix(secret.StringData["description"], "muster, for "),
		TTL: time.Until(expires)}
	answer(w, http.StatusCreated, object{"kind": "Secret"})
}

func (k *Kubernetes) deleteSecret(w http.ResponseWriter, r *http.Request) {
	id, found := strings.CutPrefix(r.PathValue("name"), "bootstrap-token-")
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, there := k.tokens[id]; !found || !there {
		answer(w, http.StatusNotFound, object{"kind": "Status"})
		return
	}
	delete(k.tokens, id)
	answer(w, http.StatusOK, object{"kind": "Status", "status": "Success"})
}

func (k *Kubernetes) nodeJSON(name string) object {
	n := k.nodes[name]
	labels := object{}
	for key, value := range k.labels[name] {
		labels[key] = value
	}
	if k.roles[name] == credential.ControlPlane {
		labels["node-role.kubernetes.io/control-plane"] = ""
	}
	ready := "False"
	if n.Ready {
		ready = "True"
	}
	return object{"metadata": object{"name": name, "uid": n.UID, "labels": labels}, "status": object{
		"nodeInfo": object{"bootID": n.BootID}, "conditions": []object{{"type": "MemoryPressure", "status": "False"},
			{"type": "Ready", "status": ready}},
	}}
}

func (k *Kubernetes) listNodes(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	items := []object{}
	for name := range k.nodes {
		items = append(items, k.nodeJSON(name))
	}
	metadata := object{}
	if r.URL.Query().Get("limit") == "1" && len(items) > 1 {
		metadata["remainingItemCount"] = len(items) - 1
		items = items[:1]
	}
	answer(w, http.StatusOK, object{"kind": "PartialObjectMetadataList", "metadata": metadata, "items": items})
}

func (k *Kubernetes) getNode(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, there := k.nodes[r.PathValue("name")]; !there {
		answer(w, http.StatusNotFound, object{"kind": "Status"})
		return
	}
	answer(w, http.StatusOK, k.nodeJSON(r.PathValue("name")))
}

// patchNode sets labels with a merge patch.
func (k *Kubernetes) patchNode(w http.ResponseWriter, r *http.Request) {
	var patch struct {
		Metadata struct{ Labels map[string]string }
	}
	if err := json.NewDecoder(r.Body).Decode(&patch); err != nil || r.Header.Get("Content-Type") != "application/merge-patch+json" {
		answer(w, http.StatusUnsupportedMediaType, object{"kind": "Status"})
		return
	}
	k.label(r.PathValue("name"), patch.Metadata.Labels)
	answer(w, http.StatusOK, object{"kind": "Node"})
}

// serveRequests sends the requests that nobody has answered, as the events of a watch or as a list. A watch ends at once.
func (k *Kubernetes) serveRequests(w http.ResponseWriter, r *http.Request) {
	items := []object{}
	for _, p := range k.pendingServing() {
		items = append(items, object{"metadata": object{"name": p.Name, "uid": p.UID, "resourceVersion": "1"}, "spec": object{
			"signerName": p.Signer, "username": p.User, "groups": p.Groups, "usages": p.Usages, "request": p.PEM}})
	}
	if r.URL.Query().Get("watch") == "" {
		answer(w, http.StatusOK, object{"apiVersion": "certificates.k8s.io/v1", "items": items})
		return
	}
	for _, item := range items {
		item["apiVersion"] = "certificates.k8s.io/v1"
		_ = json.NewEncoder(w).Encode(object{"type": "ADDED", "object": item}) // fails only if the client has gone
	}
}

func (k *Kubernetes) approveServing(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Metadata struct{ Name, UID string }
		Status   struct{ Conditions []struct{ Type string } }
	}
	err := json.NewDecoder(r.Body).Decode(&request)
	if err != nil || len(request.Status.Conditions) != 1 || request.Metadata.Name != r.PathValue("name") {
		answer(w, http.StatusUnprocessableEntity, object{"kind": "Status"})
		return
	}
	if !k.answerServing(request.Metadata.Name, request.Metadata.UID, request.Status.Conditions[0].Type == "Approved") {
		answer(w, http.StatusConflict, object{"kind": "Status"})
		return
	}
	answer(w, http.StatusOK, object{"kind": "CertificateSigningRequest"})
}

func (k *Kubernetes) listServices(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Query().Get("fieldSelector"), "metadata.name=")
	k.mu.Lock()
	defer k.mu.Unlock()
	items := []object{}
	for _, namespace := range k.services[name] {
		items = append(items, object{"metadata": object{"name": name, "namespace": namespace}})
	}
	answer(w, http.StatusOK, object{"kind": "ServiceList", "items": items})
}

func (k *Kubernetes) deleteNode(w http.ResponseWriter, r *http.Request) {
	var options struct {
		Preconditions struct{ UID string } `json:"preconditions"`
	}
	_ = json.NewDecoder(r.Body).Decode(&options) // an empty body means that there is no precondition
	name := r.PathValue("name")
	k.mu.Lock()
	defer k.mu.Unlock()
	n, there := k.nodes[name]
	switch {
	case !there:
		answer(w, http.StatusNotFound, object{"kind": "Status"})
	case options.Preconditions.UID != "" && options.Preconditions.UID != n.UID:
		answer(w, http.StatusConflict, object{"kind": "Status"})
	default:
		delete(k.nodes, name)
		delete(k.roles, name)
		answer(w, http.StatusOK, object{"kind": "Status"})
	}
}

func (k *Kubernetes) listMembers(w http.ResponseWriter, _ *http.Request) {
	members := []object{}
	for _, m := range k.Members() {
		var urls []string
		for _, h := range m.PeerHosts {
			urls = append(urls, "https://"+net.JoinHostPort(h.String(), "2380"))
		}
		o := object{"ID": m.ID, "peerURLs": urls}
		if m.Name != "" {
			o["name"] = m.Name
		}
		if m.Learner {
			o["isLearner"] = true
		}
		members = append(members, o)
	}
	answer(w, http.StatusOK, object{"header": object{}, "members": members})
}

func (k *Kubernetes) removeMember(w http.ResponseWriter, r *http.Request) {
	var body struct{ ID string }
	err := json.NewDecoder(r.Body).Decode(&body)
	k.mu.Lock()
	defer k.mu.Unlock()
	kept := []rendezvous.EtcdMember{}
	for _, m := range k.etcd {
		if m.ID != body.ID {
			kept = append(kept, m)
		}
	}
	if err != nil || len(kept) == len(k.etcd) {
		answer(w, http.StatusNotFound, object{"code": 5, "message": "etcdserver: member not found"})
		return
	}
	k.etcd = kept
	answer(w, http.StatusOK, object{"members": []object{}})
}
