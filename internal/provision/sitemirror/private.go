package sitemirror

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/download/snapshot"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/spec"
)

// privateURL is a URL of the spec that the mirror serves only with consent, because anybody can list and download its
// files, and a share link has its secret in the path.
type privateURL struct {
	// key is as urlKey returns it. With isDirectory, the keys below it are private too.
	key         string
	isDirectory bool
	// reason begins with the field.
	reason string
}

func (u privateURL) covers(key string) bool {
	key = strings.TrimPrefix(key, "http/")
	return key == u.key || (u.isDirectory && strings.HasPrefix(key, u.key+"/"))
}

var (
	urlPattern = regexp.MustCompile(`^(?i:https?|oci)://`)
	// variablePattern matches a URL's path from the first directory that has a variable.
	variablePattern = regexp.MustCompile(`/[^/]*[${].*`)
	// keyCopyPattern matches the part of a key's URL in which its copies for other Kubernetes versions differ.
	keyCopyPattern = regexp.MustCompile(`/v1\.[0-9]+/.*`)
	ociTagPattern  = regexp.MustCompile(`[:@][^/]*$`)
)

// urlKey returns the key of the file or directory that has everything at a URL, without the directory for plain HTTP.
func urlKey(url string) string {
	scheme, rest, _ := strings.Cut(url, "://")
	if scheme == "oci" {
		registry, repository, _ := strings.Cut(rest, "/")
		rest = "v2/" + spec.NormalizeRegistryName(registry) + "/" + ociTagPattern.ReplaceAllString(repository, "")
	}
	return online.FileKey(spec.MirrorPath(variablePattern.ReplaceAllString(rest, "")))
}

// findPrivateURLs returns the sources of files that are not world-readable, and the URLs for which isPrivate is true.
// isPrivate may be nil.
func findPrivateURLs(result *generate.Result, isPrivate func(decode.Part) bool) (all []privateURL) {
	for _, m := range result.Machines {
		for _, f := range m.Target.Files.Items {
			mode, err := strconv.ParseUint(f.Mode.V, 8, 32)
			if err != nil || mode&0o004 != 0 || !urlPattern.MatchString(f.Source.V) { // the default mode is world-readable
				continue
			}
			u := privateURL{key: online.FileKey(spec.SiteMirrorPath(f.Source.V)),
				reason: f.Source.Path + " is the source of a file that is not world-readable"}
			u.key = strings.TrimPrefix(u.key, "http/")
			if !slices.Contains(all, u) {
				all = append(all, u)
			}
		}
	}
	decode.Walk(result.Cluster, func(part decode.Part) bool {
		text, isText := part.Value.(*spec.Value[string])
		if isPrivate == nil || !isText || !text.Known() || !urlPattern.MatchString(text.V) || !isPrivate(part) {
			return true
		}
		url := text.V
		if slices.Contains(part.Keys, "gpgKeys") {
			url = keyCopyPattern.ReplaceAllString(url, "")
		}
		field := part.Keys[len(part.Keys)-1]
		isDirectory := field == "baseURL" || field == "repo" || url != text.V || strings.HasPrefix(url, "oci:") ||
			variablePattern.MatchString(url)
		all = append(all, privateURL{urlKey(url), isDirectory, text.Path + " is in a private spec file"})
		return true
	})
	return all
}

// hidePrivateNames replaces the values of -skip that spell out a private URL, because the server publishes the lock.
func hidePrivateNames(written []string, private []privateURL) (names []string) {
	for _, name := range itemNames(written) {
		key := name
		if urlPattern.MatchString(name) {
			key = urlKey(name)
		}
		if slices.ContainsFunc(private, func(u privateURL) bool { return u.covers(key) }) {
			name = snapshot.URLName(key)
		}
		names = append(names, name)
	}
	return names
}

// unpublishedURLs are the private URLs without consent.
type unpublishedURLs []privateURL

func findUnpublishedURLs(result *generate.Result, isPrivate func(decode.Part) bool, published []string) unpublishedURLs {
	return slices.DeleteFunc(findPrivateURLs(result, isPrivate), func(u privateURL) bool {
		return slices.ContainsFunc(published, func(value string) bool {
			name, coversBelow := strings.CutSuffix(value, belowSuffix)
			return name == snapshot.URLName(u.key) || (coversBelow && snapshot.Selects(name, "", u.key))
		})
	})
}

// CheckConsent implements online.Fill.
func (all unpublishedURLs) CheckConsent(key string) (name string, err error) {
	i := slices.IndexFunc(all, func(u privateURL) bool { return u.covers(key) })
	if i < 0 {
		return "", nil
	}
	name = snapshot.URLName(all[i].key)
	return name, fmt.Errorf("%s; to serve it and its URL to the whole network, add -publish %s", all[i].reason, name)
}

// servedBy returns an error for each URL that a lock has from before it became private, by name.
func (all unpublishedURLs) servedBy(lock *snapshot.Lock) map[string]error {
	served := map[string]error{}
	for _, u := range all {
		for key := range lock.Files {
			if u.covers(key) {
				name := snapshot.URLName(u.key)
				served[name] = fmt.Errorf("%s, and the mirror already serves it to the whole network: add -withdraw %s, or -publish %[2]s",
					u.reason, name)
				break
			}
		}
	}
	return served
}
