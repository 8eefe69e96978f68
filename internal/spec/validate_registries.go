package spec

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	registryScopeRules  = []func(*validator, Scope){ruleRegistryNamesValid, ruleNoDuplicateMirrors, ruleRegistryPasswordIsSingleLine}
	registryTargetRules = []func(*validator, Target){ruleRegistryConfiguredOnce, ruleCAAndPasswordFilesValid, ruleRegistryLoginComplete,
		ruleRegistryLoginNeedsVerifiedTLS,
		ruleRuntimeSupportsMirrors}
)

// Rule: A registry's name must be HOST or HOST:PORT, as at the start of an image name, with an IPv6 address in
// brackets. Each registry may be listed only once. The wildcard entry "*" may set only mirrors.
func ruleRegistryNamesValid(v *validator, s Scope) {
	seen := map[string]string{}
	for _, r := range s.Registries.Entries {
		if r.Key == AllRegistries {
			for _, at := range []At{r.Value.CA.At, r.Value.Insecure.At, r.Value.Username.At.Or(r.Value.Password.At)} {
				if at.Known() {
					v.errorf(at, "move it under the name of the mirror, or of the registry that it is for", `"*" has only mirrors`)
				}
			}
			continue
		}
		if what, instead := validateRegistryName(r.Key); what != "" {
			at := r.At
			if strings.Contains(r.Key, "@") { // the key's path would reveal the password
				at.Path = s.Registries.Path
			}
			v.errorf(at, instead, "%s", what)
			continue
		}
		name := NormalizeRegistryName(r.Key)
		if first, twice := seen[name]; twice {
			v.errorf(r.At, "keep one of the two", "%s and %s are the same registry", first, r.Key)
		}
		seen[name] = r.Key
	}
}

// validateRegistryName returns an error message and advice if text is not a valid registry name.
func validateRegistryName(text string) (what, instead string) {
	_, port, _ := strings.Cut(text[strings.LastIndex(text, "]")+1:], ":")
	switch {
	case strings.Contains(text, "@"):
		return "a registry name must not contain a user or password", "set username and password under its name in registries"
	case slices.Contains([]string{"mirrors", "config", "configs"}, text): // keys from the registry config of k3s and Talos
		return "the names of registries belong here", "use, for example, registries: {docker.io: {mirrors: [https://mirror.example.com]}}"
	case !registryNamePattern.MatchString(text) || (port != "" && !isValidPort(port)) || len(text) > maxSubdomainLength:
		return "this is not the name of a registry",
			"use HOST or HOST:PORT, such as registry.example.com:5000: without a scheme or a path, and IPv6 in brackets"
	default:
		return "", ""
	}
}

// Rule: A registry must not list the same mirror twice. A mirror's URL must not contain credentials, which belong in a
// separate entry of registries for the mirror's host.
func ruleNoDuplicateMirrors(v *validator, s Scope) {
	for _, r := range s.Registries.Entries {
		seen := map[string]bool{}
		for _, mirror := range r.Value.Mirrors.Items {
			u := ParseMirror(mirror.V).URL
			if u.User != nil {
				v.errorf(mirror.At, "set username and password under registries: {"+NormalizeRegistryName(u.Host)+": ...}",
					"a mirror's login is at its own name")
			} else if mirror.Set && seen[u.String()] {
				v.errorf(mirror.At, "keep one of the two", "this mirror is listed already")
			}
			seen[u.String()] = true
		}
	}
}

// Rule: An inline registry password must be a single, non-empty line.
func ruleRegistryPasswordIsSingleLine(v *validator, s Scope) {
	for _, r := range s.Registries.Entries {
		switch password := r.Value.Password.Text; {
		case !password.Set:
		case strings.TrimSpace(password.V.Reveal()) == "":
			v.errorf(password.At, "set a value, or remove the key", "the password is empty")
		case strings.ContainsAny(password.V.Reveal(), "\r\n"):
			v.errorf(password.At, "put it in quotes, on one line", "a password is one line")
		}
	}
}

// Rule: A registry must not be configured both in registries and in the runtime's registryMirrors (for docker.io) or
// insecureRegistries. An entry of registries that only adds credentials is allowed.
func ruleRegistryConfiguredOnce(v *validator, t Target) {
	for _, r := range t.Registries.Entries {
		its := r.Value
		if !its.Mirrors.Known() && !its.Insecure.Known() && !its.CA.Known() {
			continue
		}
		for runtime, lists := range t.registryLists() {
			if mirrors := lists.RegistryMirrors; NormalizeRegistryName(r.Key) == DockerHub && len(mirrors.Items) > 0 &&
				its.Mirrors.Known() {
				v.errorf(mirrors.At, "move all mirrors to registries, and remove this field",
					"registries already has the mirrors of %s, and %s.registryMirrors are the same", DockerHub, runtime)
			}
			for _, insecure := range lists.InsecureRegistries.Items {
				if insecure.Set && NormalizeRegistryName(insecure.V) == NormalizeRegistryName(r.Key) {
					v.errorf(insecure.At, "set registries: {"+NormalizeRegistryName(r.Key)+": {insecure: true}}, and remove this field",
						"registries already configures %s", insecure.V)
				}
			}
		}
	}
}

// checkCA checks a CA certificate file. server is the noun to use in messages: "registry" or "server".
func (v *validator) checkCA(name Value[string], server string) {
	data, read := v.readLocalFile(name, "certificate")
	if !read {
		return
	}
	certificates, what, instead := ExtractCertificates(data)
	if what != "" {
		v.errorf(name.At, instead, "%s %s", name.V, what)
	} else if end := latestCertificateExpiry(certificates); v.facts.Now.After(end) {
		v.noticef(name.At, "put the "+server+"'s present CA into the file",
			"%s expired on %s, so machines do not trust the %s by it", name.V, end.Format(time.DateOnly), server)
	}
}

// Rule: The files in trustedCAs, and a registry's CA and password files, must be readable. A CA file must contain a
// certificate, and a password file a single line. An expired CA gets a notice.
func ruleCAAndPasswordFilesValid(v *validator, t Target) {
	for _, name := range t.TrustedCAs.Items {
		v.checkCA(name, "server")
	}
	for _, r := range t.Registries.Entries {
		v.checkCA(r.Value.CA, "registry")
		source := r.Value.Password.Source
		if data, read := v.readLocalFile(source, "password"); read {
			password, what, instead := parsePasswordFile(data)
			if what != "" {
				v.errorf(source.At, instead, "%s %s", source.V, what)
			} else if text := password.Reveal(); strings.TrimSpace(text) != text {
				v.warnf(source.At, "remove it, unless it belongs to the password", "the password in %s starts or ends with white space",
					source.V)
			}
		}
	}
}

// Rule: A registry must set both username and password, or neither. The username must not contain a colon.
func ruleRegistryLoginComplete(v *validator, t Target) {
	for _, r := range t.Registries.Entries {
		user, password := r.Value.Username, r.Value.Password
		switch {
		case r.Key == AllRegistries:
		case user.Known() && !password.Known():
			v.errorf(user.At, "add password: {source: ./FILE}", "a login needs a password")
		case password.Known() && !user.Known():
			v.errorf(password.At, "add username; with a token, many registries accept any name", "a login needs a username")
		case strings.Contains(user.V, ":"):
			v.errorf(user.At, "use only the name", "a username has no colon, because the password comes after one")
		}
	}
}

// Rule: Registry credentials should be sent only over TLS with a verified certificate (a warning).
func ruleRegistryLoginNeedsVerifiedTLS(v *validator, t Target) {
	lists := t.registryLists()[v.profile(t).Runtime.Name.V]
	mirrors := slices.Clone(lists.RegistryMirrors.Items)
	for _, r := range t.Registries.Entries {
		mirrors = append(mirrors, r.Value.Mirrors.Items...)
		listed := func(insecure Value[string]) bool {
			return NormalizeRegistryName(insecure.V) == NormalizeRegistryName(r.Key)
		}
		unchecked := r.Value.Insecure.V || slices.ContainsFunc(lists.InsecureRegistries.Items, listed)
		if r.Key != AllRegistries && r.Value.Username.Set && unchecked {
			v.warnf(r.Value.Username.At, "set the registry's ca instead of insecure, or use a pull-only login",
				"others in the network can get the password, because the certificate of %s is not checked", r.Key)
		}
	}
	for _, mirror := range mirrors {
		if name, r, _ := t.FindRegistryByURL(mirror.V); strings.HasPrefix(mirror.V, "http://") && r.Username.Set && !r.Insecure.V {
			v.warnf(mirror.At, "use https://, or a pull-only login", "the password for %s is sent unencrypted", name)
		}
	}
}

// Rule: The container runtime must support the mirrors and CAs in registries. Only containerd supports mirrors for
// "*". Docker supports mirrors only for Docker Hub, and verifies Docker Hub's certificate only with the OS's CAs. A
// Docker mirror's URL must not have a path after /v2, or any path before Docker 24. CRI-O requests images only under
// /v2/, so a Nexus mirror needs path-based routing (a warning).
func ruleRuntimeSupportsMirrors(v *validator, t Target) {
	runtime := v.profile(t).Runtime.Name.V
	for _, r := range t.Registries.Entries {
		hub := NormalizeRegistryName(r.Key) == DockerHub
		for at, set := range map[At]bool{r.Value.CA.At: r.Value.CA.Set, r.Value.Insecure.At: r.Value.Insecure.V} {
			if runtime == "docker" && hub && set {
				v.programErrorf(at, "remove it, and list the CA under trustedCAs",
					"Docker of %s verifies Docker Hub's certificate only with the OS's CAs", t.Name.V)
			}
		}
		for _, mirror := range r.Value.Mirrors.Items {
			switch {
			case !mirror.Set:
			case r.Key == AllRegistries && (runtime == "docker" || runtime == "crio"):
				v.errorf(r.Value.Mirrors.At, `list the registries instead of "*", or use a profile with containerd`,
					"the runtime of %s has no mirror for all registries", t.Name.V)
			case runtime == "docker" && !hub:
				v.errorf(r.Value.Mirrors.At, "remove it and use the mirror's image names, or use a profile with containerd or CRI-O",
					"Docker of %s has mirrors of docker.io only, and none of %s", t.Name.V, r.Key)
			default:
				v.checkMirrorPath(t, mirror)
			}
		}
	}
	// Paths in registryMirrors reach the runtime unchanged, except for Nexus and Artifactory repositories.
	for _, mirror := range t.registryLists()[runtime].RegistryMirrors.Items {
		switch u, err := url.Parse(mirror.V); {
		case err != nil || strings.Trim(u.Path, "/") == "":
		case ParseMirror(mirror.V).Repository != "":
			v.checkMirrorPath(t, mirror)
		case runtime == "docker" && v.hasDockerBefore24(t):
			v.programErrorf(mirror.At, "use "+u.Scheme+"://"+u.Host, "Docker before version 24 does not support a path in a mirror")
		case runtime == "crio" && !strings.HasPrefix(u.Path, "/v2/"):
			v.programErrorf(mirror.At, "use "+u.Scheme+"://"+u.Host+"/v2/..., or the host alone", "CRI-O asks a mirror only below /v2/")
		}
	}
}

// checkMirrorPath reports a mirror whose URL path the machine's container runtime does not support.
func (v *validator) checkMirrorPath(t Target, text Value[string]) {
	runtime, mirror := v.profile(t).Runtime.Name.V, ParseMirror(text.V)
	host := mirror.URL.Scheme + "://" + mirror.URL.Host
	project, belowV2 := mirror.ProjectPath()
	prefix, beforeV2 := strings.CutSuffix(mirror.URL.Path, "/v2")
	switch {
	case runtime == "docker" && prefix != "" && !beforeV2:
		v.programErrorf(text.At, "use "+host+" if the mirror serves docker.io there, or use a profile with containerd or CRI-O",
			"Docker of %s asks no project of a mirror", t.Name.V)
	case runtime == "docker" && prefix != "" && v.hasDockerBefore24(t):
		v.programErrorf(text.At, "use the mirror's port or subdomain for this repository, or a profile with containerd, CRI-O or Docker 24",
			"Docker %s of %s does not start with a path in a mirror", v.profile(t).RuntimeVersion.V, t.Name.V)
	case runtime == "crio" && !belowV2:
		v.programErrorf(text.At, "use the path that appears in the mirror's image names",
			"CRI-O of %s asks a mirror only below /v2/", t.Name.V)
	case runtime == "crio" && nexusPathPattern.MatchString(mirror.URL.Path):
		v.warnf(text.At, "enable that (Nexus 3.83) and use "+host+project+", or use the port of the repository's connector",
			"CRI-O of %s asks at /v2%s, where Nexus answers only with path-based routing", t.Name.V, project)
	case harborPagePattern.MatchString(project):
		v.warnf(text.At, "use "+host+"/PROJECT, with the name of the project", "this is a page of Harbor, which serves no images")
	}
}

// hasDockerBefore24 reports whether the profile installs a Docker version before 24, which rejects mirrors with a
// path. Source: pull request 46944 of moby.
func (v *validator) hasDockerBefore24(t Target) bool {
	text, _, _ := strings.Cut(v.profile(t).RuntimeVersionWith(t.Packages.Extra), ".")
	major, err := strconv.Atoi(text)
	return err == nil && major < 24
}
