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
	manifestMediaTypes = "application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, " +
		"application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json"
	// maxMetadataSize is the size limit for metadata downloads. It is the OCI distribution specification's limit for a
	// manifest.
	maxMetadataSize = 4 << 20
)

type imagePlatform struct{ OS, Architecture string }

// ociMetadata holds the fields that gen needs from an OCI index, an image manifest or an image configuration.
type ociMetadata struct {
	imagePlatform
	MediaType string
	Manifests []struct {
		Digest   string
		Platform *imagePlatform
	}
	Config struct{ Digest string }
	Layers []struct {
		MediaType, Digest string
		Size              int64
	}
}

// checkCredentialsAvailable returns an error if the endpoint's password file or CA file is unavailable.
func (e registryEndpoint) checkCredentialsAvailable() error {
	if e.withheldFile == "" {
		return nil
	}
	return &noAnswerError{host: e.host(), reason: "it was not asked, because " + e.withheldFile + " is missing"}
}

// fetchMetadataWithHTTPFallback is like fetchOCIMetadata, but switches an insecure endpoint to plain HTTP if HTTPS
// gets no response.
func (r *checkRun) fetchMetadataWithHTTPFallback(ctx context.Context, e *registryEndpoint, repository, path string) (ociMetadata, error) {
	d, err := r.fetchOCIMetadata(ctx, *e, repository, path)
	if !isNoAnswer(err) || !e.allowHTTPFallback {
		return d, err
	}
	e.url = "http" + strings.TrimPrefix(e.url, "https")
	return r.fetchOCIMetadata(ctx, *e, repository, path)
}

// resolveImage checks that an endpoint has an image for the machine's architecture. It does not download layers.
func (m *machineCheck) resolveImage(ctx context.Context, e registryEndpoint, name reference.Named) error {
	if err := e.checkCredentialsAvailable(); err != nil {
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
	top, err := m.fetchMetadataWithHTTPFallback(ctx, &e, repository, "manifests/"+version)
	if err != nil {
		return err
	}
	wanted := imagePlatform{"linux", m.Target.Architecture.V}
	var others []string
	for _, listed := range top.Manifests {
		if listed.Platform == nil || *listed.Platform == wanted {
			// A mirror may have the complete index even if only one architecture was copied to it.
			if err := m.checkManifestExists(ctx, e, repository, listed.Digest); err != nil {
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
			return inconclusiveErrorf("%s answers with a manifest that gen cannot read", e.host())
		}
		config, err := m.fetchOCIMetadata(ctx, e, repository, "blobs/"+top.Config.Digest)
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

// checkManifestExists returns an error if the registry does not have a manifest. It tries HEAD first, because Docker
// Hub counts a GET of an architecture's manifest as a pull. It falls back to GET, because only GET returns the reason
// for a failure, and some servers do not support HEAD.
func (r *checkRun) checkManifestExists(ctx context.Context, e registryEndpoint, repository, digest string) error {
	a, err := r.sendRegistryRequest(ctx, e, http.MethodHead, repository, "manifests/"+digest)
	if err == nil && a.status == http.StatusOK {
		return nil
	}
	_, err = r.fetchOCIMetadata(ctx, e, repository, "manifests/"+digest)
	return err
}

// sendRegistryRequest sends a request to a registry, and authenticates if the registry requires it.
func (r *checkRun) sendRegistryRequest(ctx context.Context, e registryEndpoint, method, repository, path string) (httpResponse, error) {
	return r.sendWithAuthentication(ctx, e, httpRequest{method: method, limit: maxMetadataSize}, repository, path)
}

// sendWithAuthentication is like sendRegistryRequest, for a request that has its method and limit.
func (r *checkRun) sendWithAuthentication(ctx context.Context, e registryEndpoint, q httpRequest,
	repository, path string) (httpResponse, error) {
	q.route = e.route
	q.url = e.url + "/" + repository + "/" + path
	q.accept = manifestMediaTypes
	if e.namespace != "" {
		q.url += "?ns=" + url.QueryEscape(e.namespace)
	}
	a, err := r.sendCached(ctx, q)
	if err != nil || a.status != http.StatusUnauthorized {
		return a, err
	}
	return r.retryWithAuthentication(ctx, e, q, a, repository)
}

// fetchOCIMetadata downloads and decodes a manifest or a configuration blob.
func (r *checkRun) fetchOCIMetadata(ctx context.Context, e registryEndpoint, repository, path string) (d ociMetadata, err error) {
	a, err := r.sendRegistryRequest(ctx, e, http.MethodGet, repository, path)
	if err != nil {
		return d, err
	}
	if err := cmp.Or(accessDeniedError(e, a), a.statusError(), a.captivePortalError()); err != nil {
		return d, err
	}
	if json.Unmarshal(a.body, &d) != nil {
		return d, inconclusiveErrorf("%s does not answer as a registry does", a.host)
	}
	return d, nil
}

var authChallengeParamPattern = regexp.MustCompile(`(\w+)=(?:"([^"]*)"|([^\s,]+))`)

// retryWithAuthentication repeats a request with basic authentication or a bearer token, as the 401 response demands.
// If the token server denies access, its response is returned.
func (r *checkRun) retryWithAuthentication(ctx context.Context, e registryEndpoint, q httpRequest, refusal httpResponse,
	repository string) (httpResponse, error) {
	if refusal.redirectedAway { // never send the credentials to a redirect target or to its token server
		e.login = ""
		q.url = refusal.url
	}
	challenges := refusal.header.Values("WWW-Authenticate")
	bearer := slices.IndexFunc(challenges, func(c string) bool { return strings.HasPrefix(strings.ToLower(c), "bearer ") })
	if bearer < 0 {
		q.authorization = e.login
		return r.sendCached(ctx, q)
	}
	parameters := map[string]string{"scope": "repository:" + repository + ":pull"}
	for _, found := range authChallengeParamPattern.FindAllStringSubmatch(challenges[bearer], -1) {
		parameters[strings.ToLower(found[1])] = found[2] + found[3]
	}
	realm, err := url.Parse(parameters["realm"])
	if err != nil || realm.Host == "" {
		return httpResponse{}, inconclusiveErrorf("%s names no server for its tokens", refusal.host)
	}
	if e.login != "" && realm.Scheme != "https" && strings.HasPrefix(e.url, "https:") {
		return httpResponse{}, inconclusiveErrorf("%s wants its login without TLS, so gen has not sent it", refusal.host)
	}
	query := realm.Query()
	query["scope"] = strings.Fields(parameters["scope"])
	if service := parameters["service"]; service != "" {
		query.Set("service", service)
	}
	realm.RawQuery = query.Encode()
	a, err := r.sendCached(ctx, httpRequest{route: e.route, url: realm.String(), authorization: e.login, limit: maxSmallFileSize})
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
		return a, inconclusiveErrorf("%s gives no token (%s)", a.host, a.statusText())
	}
	q.authorization = "Bearer " + cmp.Or(tokens.Token, tokens.Access)
	return r.sendCached(ctx, q)
}

// accessDeniedError returns an error if the registry itself denied access, as opposed to a proxy or firewall in front
// of it. Docker Hub and ghcr.io also deny access to repositories that do not exist.
func accessDeniedError(e registryEndpoint, a httpResponse) error {
	var reply struct{ Errors []struct{ Code string } }
	_ = json.Unmarshal(a.body, &reply) // a body that is not JSON leaves Errors empty
	switch {
	case a.status != http.StatusUnauthorized && (a.status != http.StatusForbidden || len(reply.Errors) == 0):
		return nil
	case e.login == "" || a.redirectedAway:
		return fmt.Errorf("%s does not have it, or wants a login under registries", e.host())
	}
	return fmt.Errorf("%s refuses the login, or does not have it", e.host())
}
