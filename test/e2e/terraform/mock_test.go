//go:build e2e

package terraform_test

import (
	"encoding/json"
	"io"
	"net/http"
)

// object is a JSON object.
type object = map[string]any

// mock is a platform's JSON API. It knows only what the examples need, and checks nothing.
type mock struct {
	*http.ServeMux
	*platform
}

func newMock(c *checkout, p *platform) mock {
	m := mock{http.NewServeMux(), p}
	m.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		c.t.Errorf("the mock has no answer to %s %s", r.Method, r.URL)
		w.WriteHeader(http.StatusBadRequest)
	})
	return m
}

// on answers with the status and what answer returns. body is nil unless the request has JSON.
func (m mock) on(pattern string, status int, answer func(r *http.Request, body object) any) {
	m.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		m.Lock()
		defer m.Unlock()
		var body object
		if r.Header.Get("Content-Type") == "application/json" {
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil && err != io.EOF {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Subject-Token", "only-for-tests") // OpenStack's login
		result := answer(r, body)
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(result) // the provider reports a broken answer
	})
}

// always is an answer that does not change.
func always(result any) func(*http.Request, object) any {
	return func(*http.Request, object) any { return result }
}

// first returns the first object of a list.
func first(list any) object { return list.([]any)[0].(object) }
