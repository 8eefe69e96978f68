package bake

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// basicAuthPlaceholder stands in a text for the login at a host, as basic authentication has it.
func basicAuthPlaceholder(host string) string { return "@@" + host + "@@" }

var (
	// secretPattern matches a basicAuthPlaceholder, a URL with a login, or a URL with a query, which may be a signature.
	secretPattern = regexp.MustCompile(`@@([^@\s]+)@@|\b([a-z][a-z0-9]*://)([^/?\s]*@)?([^/?\s"'@]+)([^?\s"]*)(\?[^\s"]*)?`)
	// authHeaderPattern matches a host of containerd's hosts.toml, up to the login in its header.
	authHeaderPattern         = regexp.MustCompile(`(\[host\."\w+://([^/"]+)[^\n]*\n(?:  .*\n)*?  header = \{Authorization = "Basic )[^"]*`)
	invalidEnvNameCharPattern = regexp.MustCompile(`[^A-Z0-9]`)
)

// redactAuthHeaders returns a hosts.toml with a basicAuthPlaceholder for each login.
func redactAuthHeaders(text string) string {
	return authHeaderPattern.ReplaceAllString(text, "${1}"+basicAuthPlaceholder("${2}"))
}

// quoteWithoutSecrets returns a text as one word of bash. The script takes the secrets in it from its environment. Every value and file
// passes through here.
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
		if query == "" || file == "/pks/lookup" { // a key server's query names a public key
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

// declareLoginVariable returns the variable with the login at a host.
func (i *imageBuilder) declareLoginVariable(host string) string {
	host = strings.TrimSuffix(host, ":443")
	if host == "registry-1.docker.io" {
		host = "docker.io"
	}
	return i.declareSecretVariable("MUSTER_LOGIN_", host, "USER:PASSWORD for "+host)
}

// declareSecretVariable returns the name of a variable for a secret. Different meanings get different names, or else a login could
// be sent to another host.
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
