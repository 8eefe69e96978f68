package online

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"
)

const (
	manifestTypes = "application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, " +
		"application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json"
	// documentSize is the limit of the distribution specification for a manifest.
	documentSize = 4 << 20
)

type platform struct{ OS, Architecture string }

// document has the fields of an index, of a manifest, and of an image's configuration.
type document struct {
	platform
	Manifests []struct {
		Digest   string
		Platform *platform
	}
	Config struct{ Digest string }
	Layers []struct{ MediaType, Digest string }
}

// unaskable returns an error if the endpoint's password or CA is not at hand.
func (e endpoint) unaskable() error {
	if e.withheld == "" {
		return nil
	}
	return &silence{host: e.host(), why: "it was not asked, because " + e.withheld + " is missing"}
}

// firstDocument turns an insecure endpoint to plain HTTP if it does not answer with TLS.
func (r *run) firstDocument(ctx context.Context, e *endpoint, repository, path string) (document, error) {
	d, err := r.document(ctx, *e, repository, path)
	if !isSilence(err) || !e.orHTTP {
		return d, err
	}
	e.url = "http" + strings.TrimPrefix(e.url, "https")
	return r.document(ctx, *e, repository, path)
}

// resolve checks that an endpoint has an image for the machine's architecture. It reads no layer.
func (m *machine) resolve(ctx context.Context, e endpoint, name reference.Named) error {
	if err := e.unaskable(); err != nil {
		return err
	}
	var version string
	switch name := name.(type) {
	case reference.Digested:
		version = name.Digest().String()
	case reference.Tagged:
		version = name.Tag()
	}
	repository := reference.Path(name)
	top, err := m.firstDocument(ctx, &e, repository, "manifests/"+version)
	if err != nil {
		return err
	}
	wanted := platform{"linux", m.Target.Architecture.V}
	var others []string
	for _, listed := range top.Manifests {
		if listed.Platform == nil || *listed.Platform == wanted {
			// A mirror that was filled for one architecture may have the whole index nevertheless.
			if err := m.hasManifest(ctx, e, repository, listed.Digest); err != nil {
				return fmt.Errorf("its manifest for %s: %w", wanted.Architecture, err)
			}
			return nil
		}
		if listed.Platform.OS == wanted.OS {
			others = append(others, listed.Platform.Architecture)
		}
	}
	if len(top.Manifests) == 0 {
		if top.Config.Digest == "" {
			return doubtf("%s answers with a manifest that gen cannot read", e.host())
		}
		config, err := m.document(ctx, e, repository, "blobs/"+top.Config.Digest)
		if err != nil {
			return err
		}
		if config.Architecture == wanted.Architecture || config.Architecture == "" {
			return nil
		}
		others = []string{config.Architecture}
	}
	slices.Sort(others)
	return fmt.Errorf("%s has it for %s, and not for %s", e.host(), cmp.Or(strings.Join(slices.Compact(others), ", "), "other systems"),
		wanted.Architecture)
}

// hasManifest asks with HEAD, because Docker Hub counts a GET of an architecture's manifest as a pull. Only a GET gives
// the reason of a refusal, and not every server takes HEAD.
func (r *run) hasManifest(ctx context.Context, e endpoint, repository, digest string) error {
	a, err := r.askRegistry(ctx, e, http.MethodHead, repository, "manifests/"+digest)
	if err == nil && a.status == http.StatusOK {
		return nil
	}
	_, err = r.document(ctx, e, repository, "manifests/"+digest)
	return err
}

// askRegistry sends a request with the authentication that the registry asks for.
func (r *run) askRegistry(ctx context.Context, e endpoint, method, repository, path string) (answer, error) {
	q := request{route: e.route, method: method, url: e.url + "/" + repository + "/" + path, accept: manifestTypes, limit: documentSize}
	if e.namespace != "" {
		q.url += "?ns=" + url.QueryEscape(e.namespace)
	}
	a, err := r.ask(ctx, q)
	if err != nil || a.status != http.StatusUnauthorized {
		return a, err
	}
	return r.answerChallenge(ctx, e, q, a, repository)
}

// document gets a manifest or blob.
func (r *run) document(ctx context.Context, e endpoint, repository, path string) (d document, err error) {
	a, err := r.askRegistry(ctx, e, http.MethodGet, repository, path)
	if err != nil {
		return d, err
	}
	if err := cmp.Or(denial(e, a), a.err(), a.portal()); err != nil {
		return d, err
	}
	if json.Unmarshal(a.body, &d) != nil {
		return d, doubtf("%s does not answer as a registry does", a.host)
	}
	return d, nil
}

var challengeParameter = regexp.MustCompile(`(\w+)=(?:"([^"]*)"|([^\s,]+))`)

// answerChallenge repeats a request with the login, or with a token. It returns the refusal of a server
// that gives no token.
func (r *run) answerChallenge(ctx context.Context, e endpoint, q request, refusal answer, repository string) (answer, error) {
	if refusal.elsewhere { // the login is not for that host, nor for a token server that it names
		e.login = ""
		q.url = refusal.url
	}
	challenges := refusal.header.Values("WWW-Authenticate")
	bearer := slices.IndexFunc(challenges, func(c string) bool { return strings.HasPrefix(strings.ToLower(c), "bearer ") })
	if bearer < 0 {
		q.authorization = e.login
		return r.ask(ctx, q)
	}
	parameters := map[string]string{"scope": "repository:" + repository + ":pull"}
	for _, found := range challengeParameter.FindAllStringSubmatch(challenges[bearer], -1) {
		parameters[strings.ToLower(found[1])] = found[2] + found[3]
	}
	realm, err := url.Parse(parameters["realm"])
	if err != nil || realm.Host == "" {
		return answer{}, doubtf("%s names no server for its tokens", refusal.host)
	}
	if e.login != "" && realm.Scheme != "https" && strings.HasPrefix(e.url, "https:") {
		return answer{}, doubtf("%s wants its login without TLS, so gen has not sent it", refusal.host)
	}
	query := realm.Query()
	query["scope"] = strings.Fields(parameters["scope"])
	if service := parameters["service"]; service != "" {
		query.Set("service", service)
	}
	realm.RawQuery = query.Encode()
	a, err := r.ask(ctx, request{route: e.route, url: realm.String(), authorization: e.login, limit: smallFile})
	if err != nil {
		return a, err
	}
	if a.status == http.StatusUnauthorized || a.status == http.StatusForbidden {
		return a, nil
	}
	var tokens struct {
		Token  string `json:"token"`
		Access string `json:"access_token"`
	}
	if a.status != http.StatusOK || json.Unmarshal(a.body, &tokens) != nil || tokens.Token+tokens.Access == "" {
		return a, doubtf("%s gives no token (%s)", a.host, a.statusText())
	}
	q.authorization = "Bearer " + cmp.Or(tokens.Token, tokens.Access)
	return r.ask(ctx, q)
}

// denial returns an error if the registry itself refuses, and not a proxy or firewall before it. Docker Hub and ghcr.io
// answer so for a name that does not exist.
func denial(e endpoint, a answer) error {
	var reply struct{ Errors []struct{ Code string } }
	_ = json.Unmarshal(a.body, &reply) // any other text has no errors
	switch {
	case a.status != http.StatusUnauthorized && (a.status != http.StatusForbidden || len(reply.Errors) == 0):
		return nil
	case e.login == "" || a.elsewhere:
		return fmt.Errorf("%s does not have it, or wants a login under registries", e.host())
	}
	return fmt.Errorf("%s refuses the login, or does not have it", e.host())
}
