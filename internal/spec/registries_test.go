package spec

import (
	"bytes"
	"encoding/pem"
	"os"
	"slices"
	"testing"
)

// TestPasswordFiles: a password is the same in every way in which people save it, and in no message.
func TestPasswordFiles(t *testing.T) {
	for file, want := range map[string]string{
		"hunter2": "hunter2", "hunter2\n": "hunter2", "hunter2\r\n": "hunter2", "\ufeffhünter2\r\n": "hünter2",
		" hunter 2\n\n":                       " hunter 2",
		"\xff\xfeh\x00u\x00n\x00\r\x00\n\x00": "hun", "\xfe\xff\x00h\x00u\x00n": "hun",
		"": "", "\n": "", "hunter2\nhunter3\n": "", "hunter2\x00": "", "h\xfcnter2": "",
	} {
		password, what, instead := parsePasswordFile([]byte(file))
		if password.Reveal() != want || (what == "") != (want != "") || bytes.Contains([]byte(what+instead), []byte("unter")) {
			t.Errorf("%q: the password is %q, and the message %q", file, password.Reveal(), what)
		}
	}
}

// TestCertificateFiles: a certificate is the same in every form, without what else is in the file.
func TestCertificateFiles(t *testing.T) {
	text, err := os.ReadFile("testdata/registries/ca.crt")
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("only for tests")})
	var wide []byte // as PowerShell writes it
	for _, b := range text {
		wide = append(wide, b, 0)
	}
	for name, file := range map[string][]byte{
		"PEM": text, "DER": block.Bytes, "CRLF": bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")),
		"byte order mark": slices.Concat([]byte("\ufeff"), text), "UTF-16": slices.Concat([]byte("\xff\xfe"), wide),
		"text around it": slices.Concat([]byte("Certificate:\n  Issuer: a\n"), text, []byte("\nend\n")),
		"a key":          slices.Concat(key, text), "a key behind it": slices.Concat(text, key),
	} {
		if got, what, _ := ExtractCertificates(file); !bytes.Equal(got, text) {
			t.Errorf("%s: got %s, %q", name, got, what)
		}
	}
	if got, _, _ := ExtractCertificates(slices.Concat(text, text)); !bytes.Equal(got, slices.Concat(text, text)) {
		t.Errorf("two certificates became %s", got)
	}
	for want, file := range map[string][]byte{
		"has no certificate, but a private key": key, "has no certificate": []byte("<html>"), "has a damaged certificate": text[:200],
		"is a PKCS #7 bundle":                            pem.EncodeToMemory(&pem.Block{Type: "PKCS7"}),
		"has a certificate in a format of OpenSSL alone": bytes.ReplaceAll(text, []byte("CERTIFICATE"), []byte("TRUSTED CERTIFICATE")),
	} {
		if got, what, instead := ExtractCertificates(file); what != want || instead == "" || got != nil {
			t.Errorf("want %q, got %q", want, what)
		}
	}
}
