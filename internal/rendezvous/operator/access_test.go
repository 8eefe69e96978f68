package operator_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"muster/internal/rendezvous"
)

// The API server answers the deletion of an object with a finalizer with 200, and keeps the object.
func TestBindingWithAFinalizerIsNotCalledRevoked(t *testing.T) {
	p, _ := newPlane(t, "cp1")
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"metadata":{"name":"muster:bob","finalizers":["example.com/stay"]}}`)
	}))
	api.TLS = p.Certificates.TLS()
	api.StartTLS()
	defer api.Close()
	p.Write("admin.conf", p.Certificates.AdminConf(api.URL))
	_, err := p.Access(t.Context(), rendezvous.AccessRequest{User: "bob", Revoke: true})
	if err == nil || !strings.Contains(err.Error(), "example.com/stay") {
		t.Errorf("the error is %v", err)
	}
}
