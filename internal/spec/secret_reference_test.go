package spec

import "testing"

// The passwords are made up.
func TestWhatLooksLikeAReferenceToASecret(t *testing.T) {
	refers := func(text string) bool {
		return secretPathPattern.MatchString(text) || secretVariablePattern.MatchString(text)
	}
	for _, text := range []string{"./puller.txt", "../secrets/pw", "~/.pw", "/run/secrets/pw", "puller.txt", `.\puller.txt`, "file:///pw",
		"${PASSWORD}", "${password:-a}", "$PASSWORD", "$(cat pw)", "${{ secrets.PW }}", "{{ .password }}",
		"%PASSWORD%", "ENC[AES256_GCM,data:a]"} {
		if !refers(text) {
			t.Errorf("%s passes as a password", text)
		}
	}
	for _, text := range []string{"hunter2", "$ecret", "pa$$word", "/Ab3/xYz+Q==", "a.b", "$6$salt$hash", "100%"} {
		if refers(text) {
			t.Errorf("%s gets a warning", text)
		}
	}
}
