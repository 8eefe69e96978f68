package spec

import (
	"net/url"
	"slices"
	"strings"
)

var (
	registryScopeRules  = []func(*validator, Scope){ruleRegistryName, ruleMirrorTwice, rulePasswordText}
	registryTargetRules = []func(*validator, Target){ruleRegistryTwice, ruleRegistryFiles, ruleRegistryLogin, ruleMirrorOfRuntime}
)

// Rule: The name of a registry is that with which its images begin: HOST or HOST:PORT, and [ADDRESS] for IPv6. A registry is in
// registries once.
func ruleRegistryName(v *validator, s Scope) {
	seen := map[string]string{}
	for _, r := range s.Registries.Entries {
		if what, instead := registryMistake(r.Key); what != "" {
			at := r.At
			if strings.Contains(r.Key, "@") { // the path would show a password
				at.Path = s.Registries.Path
			}
			v.errorf(at, instead, "%s", what)
			continue
		}
		name := RegistryName(r.Key)
		if first, twice := seen[name]; twice {
			v.errorf(r.At, "keep one of the two", "%s and %s are the same registry", first, r.Key)
		}
		seen[name] = r.Key
	}
}

// registryMistake returns why a text is not the name of a registry, and what to write instead.
func registryMistake(text string) (what, instead string) {
	_, port, _ := strings.Cut(text[strings.LastIndex(text, "]")+1:], ":")
	switch {
	case strings.Contains(text, "@"):
		return "the name of a registry has no user or password", "write username and password below its name under registries"
	case slices.Contains([]string{"mirrors", "config", "configs"}, text): // as k3s and Talos have them
		return "the names of registries belong here", "write for example registries: {docker.io: {mirrors: [https://mirror.example.com]}}"
	case !registryName.MatchString(text) || port != "" && !validPort(port) || len(text) > maxSubdomain:
		return "this is not the name of a registry",
			"write HOST or HOST:PORT, such as registry.example.com:5000: without a scheme or a path, and IPv6 in brackets"
	default:
		return "", ""
	}
}

// Rule: A mirror is in the list of a registry once. It has no login, which belongs to its own name.
func ruleMirrorTwice(v *validator, s Scope) {
	for _, r := range s.Registries.Entries {
		seen := map[string]bool{}
		for _, mirror := range r.Value.Mirrors.Items {
			u := MirrorURL(mirror.V)
			if u.User != nil {
				v.errorf(mirror.At, "write username and password under registries: {"+RegistryName(u.Host)+": ...}",
					"a mirror's login is at its own name")
			} else if mirror.Set && seen[u.String()] {
				v.errorf(mirror.At, "keep one of the two", "this mirror is listed already")
			}
			seen[u.String()] = true
		}
	}
}

// Rule: A password in the spec is one line of text.
func rulePasswordText(v *validator, s Scope) {
	for _, r := range s.Registries.Entries {
		switch password := r.Value.Password.Text; {
		case !password.Set:
		case strings.TrimSpace(password.V.Reveal()) == "":
			v.errorf(password.At, "write a value, or leave the key out", "the password is empty")
		case strings.ContainsAny(password.V.Reveal(), "\r\n"):
			v.errorf(password.At, "write it in quotes, in one line", "a password is one line")
		}
	}
}

// Rule: A registry in registries is not also in registryMirrors (docker.io) or insecureRegistries, because only one of the two can
// say how to reach it. A login may be added to either.
func ruleRegistryTwice(v *validator, t Target) {
	for _, r := range t.Registries.Entries {
		its := r.Value
		if !its.Mirrors.Known() && !its.Insecure.Known() && !its.CA.Known() {
			continue
		}
		for runtime, lists := range t.registryLists() {
			if mirrors := lists.RegistryMirrors; RegistryName(r.Key) == DockerHub && len(mirrors.Items) > 0 && its.Mirrors.Known() {
				v.errorf(mirrors.At, "write all mirrors under registries, and leave this out",
					"registries already has the mirrors of %s, and %s.registryMirrors are the same", DockerHub, runtime)
			}
			for _, insecure := range lists.InsecureRegistries.Items {
				if insecure.Set && RegistryName(insecure.V) == RegistryName(r.Key) {
					v.errorf(insecure.At, "write registries: {"+RegistryName(r.Key)+": {insecure: true}}, and leave this out",
						"registries already says how to reach %s", insecure.V)
				}
			}
		}
	}
}

// Rule: The files of a registry can be read. Its ca has a certificate, and its password one line.
func ruleRegistryFiles(v *validator, t Target) {
	for _, r := range t.Registries.Entries {
		if data, read := v.readBeside(r.Value.CA, "certificate"); read {
			if _, what, instead := Certificates(data); what != "" {
				v.errorf(r.Value.CA.At, instead, "%s %s", r.Value.CA.V, what)
			}
		}
		source := r.Value.Password.Source
		if data, read := v.readBeside(source, "password"); read {
			password, what, instead := passwordIn(data)
			if what != "" {
				v.errorf(source.At, instead, "%s %s", source.V, what)
			} else if text := password.Reveal(); strings.TrimSpace(text) != text {
				v.warnf(source.At, "remove it, unless it belongs to the password", "the password in %s starts or ends with white space",
					source.V)
			}
		}
	}
}

// Rule: A registry has a username and a password, or neither. A username has no colon.
func ruleRegistryLogin(v *validator, t Target) {
	for _, r := range t.Registries.Entries {
		user, password := r.Value.Username, r.Value.Password
		switch {
		case user.Known() && !password.Known():
			v.errorf(user.At, "write password: {source: ./FILE} as well", "a login needs a password")
		case password.Known() && !user.Known():
			v.errorf(password.At, "write username as well; for a token many registries take any name", "a login needs a username")
		case strings.Contains(user.V, ":"):
			v.errorf(user.At, "write the name alone", "a username has no colon, because the password comes after one")
		}
	}
}

// Rule: The runtime has the mirrors and CAs of registries. Docker has mirrors of Docker Hub only, without a path, and always checks
// Docker Hub's own certificate with the CAs of the system. CRI-O asks a mirror only below /v2/.
func ruleMirrorOfRuntime(v *validator, t Target) {
	runtime := v.profile(t).Runtime.Name.V
	for _, r := range t.Registries.Entries {
		hub := RegistryName(r.Key) == DockerHub
		for at, set := range map[At]bool{r.Value.CA.At: r.Value.CA.Set, r.Value.Insecure.At: r.Value.Insecure.V} {
			if runtime == "docker" && hub && set {
				v.programErrorf(at, "leave it out, and see docs/recipes.md, \"A proxy with a certificate of its own\"",
					"Docker of %s checks Docker Hub's certificate with the CAs of the system alone", t.Name.V)
			}
		}
		for _, mirror := range r.Value.Mirrors.Items {
			u := MirrorURL(mirror.V)
			switch path := strings.TrimPrefix(u.Path, "/v2"); {
			case !mirror.Set:
			case runtime == "docker" && !hub:
				v.errorf(r.Value.Mirrors.At, "leave it out and name the images as the mirror does, or take a profile with "+
					"containerd or CRI-O",
					"Docker of %s has mirrors of docker.io only, and none of %s", t.Name.V, r.Key)
			case runtime == "docker" && path != "":
				v.programErrorf(mirror.At, "write "+u.Scheme+"://"+u.Host+" if the mirror serves docker.io there, or take a profile "+
					"with containerd or CRI-O", "Docker of %s takes no path in a mirror", t.Name.V)
			case runtime == "crio" && slices.Contains(strings.Split(path, "/"), "v2"):
				v.programErrorf(mirror.At, "write the path as in the names of the mirror's own images",
					"CRI-O of %s asks a mirror only below /v2/", t.Name.V)
			}
		}
	}
	for _, mirror := range t.registryLists()[runtime].RegistryMirrors.Items { // the runtime gets these as they are
		switch u, err := url.Parse(mirror.V); {
		case err != nil || strings.Trim(u.Path, "/") == "":
		case runtime == "docker":
			v.programErrorf(mirror.At, "write "+u.Scheme+"://"+u.Host, "Docker takes no path in a mirror")
		case runtime == "crio" && !strings.HasPrefix(u.Path, "/v2/"):
			v.programErrorf(mirror.At, "write "+u.Scheme+"://"+u.Host+"/v2/..., or the host alone", "CRI-O asks a mirror only below /v2/")
		}
	}
}
