package encryption

import "testing"

func TestOf(t *testing.T) {
	const value = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"
	for _, c := range []struct{ text, tool string }{
		{"a: " + value + "\r\nsops:\r\n    mac: " + value, "SOPS"},
		{"A=" + value + "\nsops_mac=" + value, "SOPS"},
		{"[a]\nb = " + value + "\n\n[sops]\nmac = " + value, "SOPS"},
		{`{"data": "` + value + `", "sops": {"mac": "` + value + `"}}`, "SOPS"},
		{"\x00GITCRYPT\x00\x81", "git-crypt"},
		{"\ufeff-----BEGIN AGE ENCRYPTED FILE-----\n", "age"},
		{"$ANSIBLE_VAULT;1.1;AES256\n", "Ansible Vault"},
		{"kind: ConfigMap\ndata:\n  a: |\n    sops:\n      mac: " + value, ""},
		{"sops:\n  enabled: true\n", ""},
		{"grep -- '-----BEGIN PGP MESSAGE-----' mail\n", ""},
	} {
		if got, encrypted := Detect([]byte(c.text)); got.Tool != c.tool || encrypted != (c.tool != "") {
			t.Errorf("%q: got %q, want %q", c.text, got.Tool, c.tool)
		}
	}
}
