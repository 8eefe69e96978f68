package redact

import (
	"fmt"
	"regexp/syntax"
	"strings"
	"testing"
)

// In each text the secret is between « and ». All of them are made up.
func TestText(t *testing.T) {
	for _, marked := range []string{
		"password: «two words»\nport: 80\n",
		"  - name: key1\n    secret: «/c2VjcmV0IGlzIHNlY3VyZQ==»\n",
		"keys: [{name: key1, secret: «c2VjcmV0,» more: 1}]\n",
		"[auth]\n  password = «'it''s'»\n",
		`{"auths": {"a": {"auth": «"YTpi"», "email": "a@example.com"}}}`,
		"client-key-data: «LS0t»\nclient-certificate-data: LS0t\n",
		"token: «|\n  one\n\n  two»\nnext: 1\n",
		"AWS_SECRET_ACCESS_KEY=«abc/def» DB_PASS=«\"a b\"» run",
		"mount -o username=a,password=«b» x",
		"tailscale up --auth-key «tskey-1» --ssh",
		"register --password=«x» --org 1",
		`curl -H "Authorization: Bearer «abc»" -u «me:pw» https://example.com`,
		"https://«me:p@ss»@example.com/a@b", "http://«me:it's»@proxy:3128",
		"kubectl create secret generic a --from-literal=one=«1» --from-literal two=«'2 3'»",
		"kubectl apply -f - <<END\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData: «\n  a: b»\n---\nEND\necho done\n",
		"https://example.com/f?X-Amz-Date=1&X-Amz-Signature=«abc»&sig=«def»",
		"-----BEGIN EC PRIVATE KEY-----«\nabc\n»-----END EC PRIVATE KEY-----\n",
		"usermod -p '«$6$salt$QF8VjRZLCkOcrGhg0vX5i1p3s1Vn8E7V2»' a",
		"«AGE-SECRET-KEY-1ABC»\n",
		"docker login -u a -p «x1» example.com", "echo «'x 1'» | docker login --password-stdin -u a", "echo «root:x1» | sudo chpasswd",
		"printf '%s' «x1» | helm registry login --password-stdin", "chpasswd <<< «root:x1»", "sshpass -p «x1» ssh -p 22 a",
		"subscription-manager register --activationkey «x1» --org 1", "netbird up --setup-key «x1»", "pro attach «C1x»",
		"appKey: «x1»\n", "DB_PWD=«x1»", "routing_key: «x1»\n", "tls.key: «x1»\n",
		"machine a.example.com login me password «x1»\n", "machine a.example.com\nlogin me\npassword «x1»\n",
		"[client.admin]\n\tkey = «AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==»\n", "rocommunity «x1» 10.0.0.0/8\n",
		"url: https://hooks.slack.com/services/«T0/B0/x1»\n", "https://dl.cloudsmith.io/«aaaaaaaaaaaaaaaa»/org/repo/deb",

		"admin ALL=(ALL) NOPASSWD: ALL\n", "passwd: files\n", "existingSecret: grafana\n", "automountServiceAccountToken: false\n",
		"secret:\n  secretName: tls\n", "run --token-file /etc/token --bypass 1", `login --password "$PASSWORD" --token=$(cat f)`,
		"password required pam_unix.so\n", "docker login a && docker run -p 80:80 b", "echo a | tee b", "key = name\n",
		"https://dl.cloudsmith.io/public/org/repo/deb", `echo "$PASSWORD" | docker login --password-stdin`,
		"PasswordAuthentication no\n", "\xff\x00password=x",
	} {
		text, want := strings.NewReplacer("«", "", "»", "").Replace(marked), marked
		for strings.Contains(want, "«") {
			want = want[:strings.Index(want, "«")] + Mark + want[strings.Index(want, "»")+len("»"):]
		}
		if got := Text(text); got != want {
			t.Errorf("%q gives\n%q, want\n%q", text, got, want)
		}
	}
}

func TestExtraSecretsInValues(t *testing.T) {
	got := fmt.Sprint(redactDecodedValue(map[string]any{"secret": map[string]any{"name": "shown",
		"extra": map[string]any{"any": "hidden"}}}, false))
	if strings.Contains(got, "hidden") || !strings.Contains(got, "shown") {
		t.Errorf("got %s", got)
	}
}

func TestManifest(t *testing.T) {
	got := Text(`# hidden
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Secret, metadata: {name: shown1}, data: {tls.crt: hidden}}
---
apiVersion: v1
kind: Pod
metadata: {name: a}
spec:
  containers:
    - args: [--password, hidden, --port, shown2, --token=hidden]
      env: [{name: DB_PASSWORD, value: hidden}, {name: COLOR, value: shown3}]
`)
	if strings.Contains(got, "hidden") || strings.Count(got, "shown") != 3 || !strings.Contains(got, "tls.crt: REDACTED") {
		t.Errorf("got\n%s", got)
	}
	for _, text := range []string{
		`{"apiVersion": "v1", "kind": "Namespace", "a": "shown"} {"apiVersion": "v1", "kind": "Secret", "data": {"a": "hidden"}}`,
		"apiVersion: v1\nkind: Secret\ntype: shown\ntype: twice\ndata:\n  a: hidden\n",
	} {
		if got := Text(text); strings.Contains(got, "hidden") || !strings.Contains(got, "shown") {
			t.Errorf("got\n%s", got)
		}
	}
	const plain = "# a comment\napiVersion: v1\nkind: Namespace\nmetadata: {name: a}\n"
	if got := Text(strings.ReplaceAll(plain, "\n", "\r\n")); got != plain {
		t.Errorf("a manifest with Windows' line ends gives %q", got)
	}
}

// A name without an ending would never be redacted, because its line is skipped.
func TestEachSecretNameHasAnEnding(t *testing.T) {
	expression, err := syntax.Parse(secretNameSuffixes, syntax.Perl)
	if err != nil {
		t.Fatal(err)
	}
	names := matchedStrings(t, expression)
	if len(names) < 50 {
		t.Fatalf("found only %q", names)
	}
	for _, name := range names {
		if !mayHaveSecretName(name + "=x") {
			t.Errorf("secretNameEndings lacks the end of %q", name)
		}
	}
}

// The searches for keywords and names only save time, so a text that they skip must match no pattern.
func FuzzSkippedTextHasNoSecret(f *testing.F) {
	for _, seed := range []string{`"API_KEY" = x`, "tool --token x", `a "pwd":x`, "pass: |", "curl -u a", "az login -p x", "sshpass -p x",
		"ua attach x", "echo x | chpasswd", "chpasswd <<< x", "password x", "key = " + strings.Repeat("A", 30), "rocommunity x",
		"hooks.slack.com/a/b", "dl.cloudsmith.io/abcdefghijkl/", "://a@", "--from-literal a=b", "-----BEGIN PRIVATE KEY-----",
		"$6$" + strings.Repeat("a", 20), "AGE-SECRET-KEY-1A"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "ſ") { // (?i) takes it for an s, and no program does
			return
		}
		for _, other := range otherSecretPatterns {
			if other.pattern.MatchString(text) && !strings.Contains(text, other.keyword) {
				t.Errorf("%q matches %s without %q", text, other.pattern, other.keyword)
			}
		}
		for _, named := range append(namedSecretPatterns, secretBlockScalarPattern) {
			if named.MatchString(text) && !mayHaveSecretName(text) {
				t.Errorf("%q matches %s, and is skipped", text, named)
			}
		}
	})
}

// matchedStrings lists all that an expression without repetitions matches, ignoring case.
func matchedStrings(t *testing.T, e *syntax.Regexp) (all []string) {
	switch e.Op {
	case syntax.OpEmptyMatch, syntax.OpWordBoundary:
		return []string{""}
	case syntax.OpLiteral:
		return []string{string(e.Rune)}
	case syntax.OpCharClass:
		for i := 0; i < len(e.Rune); i += 2 {
			for r := e.Rune[i]; r <= e.Rune[i+1]; r++ {
				all = append(all, string(r))
			}
		}
	case syntax.OpQuest:
		return append(matchedStrings(t, e.Sub[0]), "")
	case syntax.OpAlternate:
		for _, sub := range e.Sub {
			all = append(all, matchedStrings(t, sub)...)
		}
	case syntax.OpConcat:
		all = []string{""}
		for _, sub := range e.Sub {
			var longer []string
			for _, end := range matchedStrings(t, sub) {
				for _, start := range all {
					longer = append(longer, start+end)
				}
			}
			all = longer
		}
	default:
		t.Fatalf("cannot list the matches of %s", e)
	}
	return all
}
