package bake

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// basicAuthPlaceholder returns the placeholder for a host's HTTP basic authentication credentials.
func basicAuthPlaceholder(host string) string { return "@@" + host + "@@" }

var (
	// secretPattern matches a basicAuthPlaceholder, or a URL. A URL's credentials are secret, and so is its query,
	// which may be a signature.
	secretPattern = regexp.MustCompile(`@@([^@\s]+)@@|\b([a-z][a-z0-9]*://)([^/?\s]*@)?([^/?\s"'@]+)([^?\s"]*)(\?[^\s"]*)?`)
	// authHeaderPattern matches a host section of containerd's hosts.toml, up to the credentials in its Authorization
	// header.
	authHeaderPattern         = regexp.MustCompile(`(\[host\."\w+://([^/"]+)[^\n]*\n(?:  .*\n)*?  header = \{Authorization = "Basic )[^"]*`)
	invalidEnvNameCharPattern = regexp.MustCompile(`[^A-Z0-9]`)
)

// redactAuthHeaders replaces the credentials in a hosts.toml with a basicAuthPlaceholder for each host.
func redactAuthHeaders(text string) string {
	return authHeaderPattern.ReplaceAllString(text, "${1}"+basicAuthPlaceholder("${2}"))
}

// quoteWithoutSecrets quotes text as one bash word, and replaces each secret with a reference to an environment
// variable. Every value and file in the script passes through this method.
func (i *imageBuilder) quoteWithoutSecrets(text string) string {
	var b strings.Builder
	plain := ""
	add := func(code string) {
		if plain != "" {
			b.WriteString(shell.Quote(plain))
		}
		b.WriteString(code)
		plain = ""
	}
	for {
		at := secretPattern.FindStringSubmatchIndex(text)
		if at == nil {
			break
		}
		part := secretPattern.FindStringSubmatch(text)
		marked := part[1]
		scheme := part[2]
		login := part[3]
		host := part[4]
		file := part[5]
		query := part[6]
		plain += text[:at[0]] + scheme
		text = text[at[1]:]
		if marked != "" {
			add(`"$(basic ` + i.declareLoginVariable(marked) + `)"`)
		}
		if login != "" {
			add(`"$(in_url ` + i.declareLoginVariable(host) + `)"`)
		}
		plain += host + file
		if query == "" || file == "/pks/lookup" { // a key server's query only identifies a public key
			plain += query
			continue
		}
		name := i.declareSecretVariable("MUSTER_QUERY_", path.Base(host+file), "what follows the ? of "+scheme+host+file)
		add(`"${` + name + `:+?$` + name + `}"`)
	}
	plain += text
	if b.Len() == 0 {
		return shell.QuoteIfNeeded(plain)
	}
	add("")
	return b.String()
}

// declareLoginVariable declares the environment variable for a host's credentials, and returns its name.
func (i *imageBuilder) declareLoginVariable(host string) string {
	host = strings.TrimSuffix(host, ":443")
	if host == "registry-1.docker.io" {
		host = "docker.io"
	}
	return i.declareSecretVariable("MUSTER_LOGIN_", host, "USER:PASSWORD for "+host)
}

// declareSecretVariable declares an environment variable for a secret, and returns its name. Secrets with different
// meanings always get different names, so that credentials are never sent to the wrong host.
func (i *imageBuilder) declareSecretVariable(prefix, subject, meaning string) string {
	base := prefix + invalidEnvNameCharPattern.ReplaceAllString(strings.ToUpper(subject), "_")
	for n, name := 2, base; ; n, name = n+1, fmt.Sprintf("%s_%d", base, n) {
		if !slices.ContainsFunc(i.secretVariables, func(known string) bool { return strings.HasPrefix(known, name+" ") }) {
			i.secretVariables = append(i.secretVariables, name+" "+meaning)
		}
		if slices.Contains(i.secretVariables, name+" "+meaning) {
			return name
		}
	}
}
