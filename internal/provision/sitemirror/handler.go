package sitemirror

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/distribution/reference"

	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/internal/spec"
)

// ServeHTTP answers /HOST/PATH, the read-only part of the OCI distribution API, and /mirror.lock. A request's path is
// only ever a key of the lock.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "the mirror is read-only", http.StatusMethodNotAllowed)
		return
	}
	if r.URL.IsAbs() {
		http.Error(w, "the mirror is not a proxy", http.StatusBadRequest)
		return
	}
	current := s.current.Load()
	key := strings.TrimPrefix(path.Clean(r.URL.Path), "/")
	switch image, isImage := strings.CutPrefix(key, "v2/"); {
	case key == "v2":
		serveJSON(w, r, []byte("{}"))
	case key == download.MirrorLockName:
		serveJSON(w, r, current.text)
	case isImage:
		registry := spec.NormalizeRegistryName(r.URL.Query().Get("ns"))
		if file, found := current.findInRegistries(registry, image); found {
			w.Header().Set("Docker-Content-Digest", "sha256:"+file.Digest)
			s.serveFile(w, r, current, file)
			return
		}
		s.refuse(w, r, current.describeMissingImage(registry, image))
	default:
		if file, found := current.Files[key]; found {
			s.serveFile(w, r, current, file)
			return
		}
		s.refuse(w, r, current.describeMissingFile(key))
	}
}

func serveJSON(w http.ResponseWriter, r *http.Request, text []byte) {
	w.Header().Set("Content-Type", "application/json")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(text))
}

// serveFile sends no modification time, because copies of a directory need not keep their order.
func (s *Server) serveFile(w http.ResponseWriter, r *http.Request, current *servedSnapshot, file snapshot.File) {
	if bad, isBad := current.bad[file.Digest]; isBad {
		s.refuse(w, r, fmt.Sprintf("%s, whose file is not served: %v; copy the directory again, with rsync -c", file.Name, bad.err))
		return
	}
	contents, err := os.Open((&download.Cache{Dir: s.Dir}).Path(file.Digest))
	if err != nil {
		s.refuse(w, r, fmt.Sprintf("%s, whose file cannot be read: %v; copy the directory again", file.Name, err))
		return
	}
	defer func() { _ = contents.Close() }() // closing a reader cannot lose data
	w.Header().Set("Content-Type", cmp.Or(file.MediaType, "application/octet-stream"))
	w.Header().Set("ETag", `"`+file.Digest+`"`)
	http.ServeContent(w, r, "", time.Time{}, contents)
}

// findInRegistries looks up REPOSITORY/manifests/REFERENCE or REPOSITORY/blobs/DIGEST. Only containerd names the
// registry in the query. For other clients, the path begins with the registry, or all registries that have it agree.
func (c *servedSnapshot) findInRegistries(registry, image string) (file snapshot.File, found bool) {
	if file, found := c.Files["v2/"+image]; found && registry == "" {
		return file, true
	}
	registries := c.registries
	if registry != "" {
		registries = []string{registry}
	}
	for _, name := range registries {
		candidate, has := c.Files["v2/"+name+"/"+image]
		if has && found && candidate.Digest != file.Digest {
			return snapshot.File{}, false
		}
		if has {
			file = candidate
			found = true
		}
	}
	return file, found
}

// refuse answers 404. It logs the missing item once, unless missing is empty.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, missing string) {
	if missing == "" {
		http.NotFound(w, r)
		return
	}
	http.Error(w, "the mirror does not have "+missing, http.StatusNotFound)
	if s.isFirstReport(missing) {
		client, _, _ := net.SplitHostPort(r.RemoteAddr) // a TCP address has a port
		s.Log(client + " requested " + missing)
	}
}

const missingAdvice = ", which is missing; on a computer with internet access, run:\n  gen mirror"

// describeMissingImage returns "" for a request that runtimes send without needing an answer.
func (c *servedSnapshot) describeMissingImage(registry, image string) string {
	repository, version, isManifest := strings.Cut(image, "/manifests/")
	var site spec.AirGapped
	for _, host := range c.SiteHosts {
		site.Hosts.Items = append(site.Hosts.Items, spec.Value[string]{V: host})
	}
	if !isManifest || (registry != "" && site.IsInsideSite(spec.ExtractHost(registry), nil)) {
		return ""
	}
	name := repository + ":" + version
	if strings.Contains(version, ":") {
		name = repository + "@" + version
	}
	if _, err := reference.ParseNormalizedNamed(cmp.Or(registry, spec.DockerHub) + "/" + name); err != nil {
		return "" // the advice must be safe to paste into a shell
	}
	if registry == "" {
		return "the image " + name + missingAdvice + " -also image:REGISTRY/" + name
	}
	return "the image " + registry + "/" + name + missingAdvice + " -also image:" + registry + "/" + name
}

var (
	debNamePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9.+-]*$`)
	// probedPathPattern matches the files that machines look for, and do without: other formats and parts of an index,
	// and copies of a key for later Kubernetes versions.
	probedPathPattern = regexp.MustCompile(`/(by-hash|i18n|cnf|dep11|Packages\.diff)/|/(Packages|Contents-[^/]*|Translation-[^/]*)` +
		`(\.[a-z0-9]+)?$|\.key$|^[^/]*$`)
)

func (c *servedSnapshot) describeMissingFile(key string) string {
	if name, isDeb := debNameOf(key); isDeb && debNamePattern.MatchString(name) {
		_, rest, _ := strings.Cut(path.Base(key), "_")
		if version, _, _ := strings.Cut(rest, "_"); c.hasDeb(name) && debVersionPattern.MatchString(version) {
			name = "'" + name + "=*" + version + "'" // the file's name omits the epoch
		}
		return "the package " + strings.Trim(name, "'") + missingAdvice + " -also package:" + name
	}
	if (c.Absent[key] && path.Ext(key) != ".rpm") || probedPathPattern.MatchString(key) {
		return ""
	}
	return fmt.Sprintf("the file %.200q%s", key, missingAdvice)
}

var debVersionPattern = regexp.MustCompile(`^[0-9][A-Za-z0-9.+~-]*$`)

// hasDeb reports whether the lock has any version of a package.
func (c *servedSnapshot) hasDeb(name string) bool {
	for key := range c.Files {
		if stored, isDeb := debNameOf(key); isDeb && stored == name {
			return true
		}
	}
	return false
}
