package publishertest

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
)

// Registry answers as the distribution specification says.
type Registry struct {
	// Path comes before the names of images. By default it is /v2.
	Path string
	// Realm is the HOST/PATH that gives tokens. Without it the registry wants Login itself.
	Realm string
	// Login is USER:PASSWORD, or empty if everybody may pull.
	Login string
	// Architectures returns those of an image NAME:TAG, and none if it is missing. An image with one has no index.
	// By default every image exists for amd64 and arm64.
	Architectures func(image string) []string
	// Hides makes it deny a missing image, as Docker Hub and ghcr.io do for a missing name.
	Hides bool
	// Blobs is the host to which it redirects for blobs, or empty.
	Blobs string
	// RefusesHeadOfBlobs makes it answer 401 even with a valid token, as ECR Public does.
	RefusesHeadOfBlobs bool
	// Contents makes it serve images with layers and real digests.
	Contents *Images
}

// Basic returns the header for a login.
func Basic(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }

// digestFor is no real digest: it ends with the architecture in hexadecimal.
func digestFor(architecture string) string { return fmt.Sprintf("sha256:%064x", architecture) }

// Registry serves a registry at a host.
func (i *Internet) Registry(host string, r Registry) {
	if r.Path == "" {
		r.Path = "/v2"
	}
	if r.Architectures == nil {
		r.Architectures = func(string) []string { return []string{"amd64", "arm64"} }
	}
	realm, _, _ := strings.Cut(r.Realm, "/")
	for _, name := range []string{host, realm, r.Blobs} {
		i.Handle(name, r.serve)
	}
}

func deny(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errors":[{"code":%q,"message":"no"}]}`, code)
}

func (r Registry) serve(w http.ResponseWriter, q *http.Request) {
	if q.Host+q.URL.Path == r.Realm {
		if r.Login != "" && q.Header.Get("Authorization") != Basic(r.Login) {
			deny(w, http.StatusUnauthorized, "UNAUTHORIZED")
			return
		}
		fmt.Fprintf(w, `{"token":"only-for-tests %s %s"}`, q.FormValue("service"), q.FormValue("scope"))
		return
	}
	rest, isBelow := strings.CutPrefix(q.URL.Path, r.Path+"/")
	name, version, isManifest := strings.Cut(rest, "/manifests/")
	if !isManifest {
		name, version, _ = strings.Cut(rest, "/blobs/")
	}
	switch {
	case !isBelow:
		http.NotFound(w, q)
	case q.Host != r.Blobs && !r.admits(w, q, name):
	case r.RefusesHeadOfBlobs && !isManifest && q.Method == http.MethodHead:
		deny(w, http.StatusUnauthorized, "UNAUTHORIZED")
	case isManifest && r.Contents != nil:
		r.serveContents(w, q, name, version)
	case isManifest:
		r.serveManifest(w, q, name, version)
	case r.Blobs != "" && q.Host != r.Blobs:
		http.Redirect(w, q, "https://"+r.Blobs+q.URL.Path+"?signature=only-for-tests", http.StatusTemporaryRedirect)
	case r.Contents != nil:
		r.serveContents(w, q, name, version)
	default:
		fmt.Fprintf(w, `{"os":"linux","architecture":%q}`, architectureOf(version))
	}
}

func architectureOf(digest string) string {
	for _, architecture := range []string{"amd64", "arm64", "s390x"} {
		if digestFor(architecture) == digest {
			return architecture
		}
	}
	return ""
}

func (r Registry) admits(w http.ResponseWriter, q *http.Request, name string) bool {
	has := q.Header.Get("Authorization")
	switch scope := "repository:" + name + ":pull"; {
	case r.Realm != "" && has != "Bearer only-for-tests "+q.Host+" "+scope:
		w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="https://%s",service=%q,scope=%q`, r.Realm, q.Host, scope))
	case r.Realm == "" && r.Login != "" && has != Basic(r.Login):
		w.Header().Set("WWW-Authenticate", `Basic realm="tests"`)
	default:
		return true
	}
	deny(w, http.StatusUnauthorized, "UNAUTHORIZED")
	return false
}

func (r Registry) serveManifest(w http.ResponseWriter, q *http.Request, name, version string) {
	const index, manifest = "application/vnd.oci.image.index.v1+json", "application/vnd.oci.image.manifest.v1+json"
	architectures := r.Architectures(name + ":" + version)
	if one := architectureOf(version); one != "" {
		architectures = []string{one}
	}
	switch {
	case len(architectures) == 0 && r.Hides:
		deny(w, http.StatusForbidden, "DENIED")
	case len(architectures) == 0 || !strings.Contains(q.Header.Get("Accept"), index):
		deny(w, http.StatusNotFound, "MANIFEST_UNKNOWN")
	case len(architectures) == 1:
		w.Header().Set("Content-Type", manifest)
		fmt.Fprintf(w, `{"schemaVersion":2,"config":{"digest":%q},"layers":[]}`, digestFor(architectures[0]))
	default:
		w.Header().Set("Content-Type", index)
		fmt.Fprint(w, `{"schemaVersion":2,"manifests":[`)
		for _, a := range architectures {
			fmt.Fprintf(w, `{"digest":%q,"platform":{"os":"linux","architecture":%q}},`, digestFor(a), a)
		}
		fmt.Fprint(w, `{"digest":"sha256:0","platform":{"os":"unknown","architecture":"unknown"}}]}`) // an attestation
	}
}
