// Oneservice is an API server on loopback with all that kube-proxy reads: the Node w1, and one LoadBalancer Service.
package main

import (
	"fmt"
	"log"
	"net/http"
	"path"
)

const node = `{"kind": "Node", "apiVersion": "v1", "metadata": {"name": "w1"},
	"status": {"addresses": [{"type": "InternalIP", "address": "192.168.31.131"}]}}`

var lists = map[string]struct{ kind, version, items string }{
	"nodes":        {"Node", "v1", node},
	"servicecidrs": {"ServiceCIDR", "networking.k8s.io/v1", ""},
	"services": {"Service", "v1", `{"metadata": {"name": "web", "namespace": "default"},
		"spec": {"type": "LoadBalancer", "clusterIP": "10.96.0.20", "clusterIPs": ["10.96.0.20"], "ipFamilies": ["IPv4"],
			"ports": [{"name": "http", "port": 80, "nodePort": 30080, "protocol": "TCP"}]},
		"status": {"loadBalancer": {"ingress": [{"ip": "192.168.31.240"}]}}}`},
	"endpointslices": {"EndpointSlice", "discovery.k8s.io/v1", `{"addressType": "IPv4",
		"metadata": {"name": "web", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}},
		"endpoints": [{"addresses": ["10.244.0.2"]}], "ports": [{"name": "http", "port": 8080, "protocol": "TCP"}]}`},
}

func main() {
	log.Fatal(http.ListenAndServe("127.0.0.1:8001", http.HandlerFunc(answer)))
}

func answer(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch list, isList := lists[path.Base(r.URL.Path)]; {
	case r.Method != http.MethodGet || r.FormValue("sendInitialEvents") != "": // the client asks for a list then
		w.WriteHeader(http.StatusBadRequest)
	case r.FormValue("watch") != "":
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	case isList:
		fmt.Fprintf(w, `{"kind": "%sList", "apiVersion": %q, "metadata": {"resourceVersion": "1"}, "items": [%s]}`, list.kind,
			list.version, list.items)
	default:
		fmt.Fprint(w, node)
	}
}
