package kubernetes_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"muster/internal/rendezvous/kubernetes"
	"muster/internal/spec"
)

func TestMakeEncryption(t *testing.T) {
	made := func(pki string) []byte {
		t.Helper()
		if err := kubernetes.CreateEncryptionConfig(pki); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(pki, spec.EncryptionConfigFile) // which the API server's flag names
		text, err := os.ReadFile(file)
		if info, _ := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatal(info, err)
		}
		return text
	}
	pki := filepath.Join(t.TempDir(), "pki")
	first := made(pki)
	if !regexp.MustCompile(`secret: "[A-Za-z0-9+/]{43}="`).Match(first) {
		t.Error("there is no key of 32 bytes")
	}
	if !bytes.Equal(made(pki), first) {
		t.Error("a second run has replaced the key")
	}
	if bytes.Equal(made(t.TempDir()), first) {
		t.Error("two clusters have one key")
	}
}

// A control plane that joins gets the key if the cluster has one, and gets nothing if the key cannot be read.
func TestEncryptionIsShared(t *testing.T) {
	c := &kubernetes.Cluster{PKI: t.TempDir(), Joined: func() bool { return true }}
	for _, name := range kubernetes.Shared {
		file := filepath.Join(c.PKI, name)
		if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, []byte("made only for tests"), 0o600) != nil {
			t.Fatal(file)
		}
	}
	sent := func() (map[string][]byte, error) {
		var stream bytes.Buffer
		if err := c.Certificates(t.Context(), &stream); err != nil {
			return nil, err
		}
		got := map[string][]byte{}
		return got, kubernetes.Unpack(&stream, func(name string, data []byte) error { got[name] = data; return nil })
	}
	if got, err := sent(); err != nil || len(got) != len(kubernetes.Shared) { // earlier releases refuse any other file
		t.Errorf("%d files without encryption: %v", len(got), err)
	}
	file := filepath.Join(c.PKI, kubernetes.EncryptionFile)
	if err := kubernetes.CreateEncryptionConfig(c.PKI); err != nil {
		t.Fatal(err)
	}
	want, _ := os.ReadFile(file)
	if got, err := sent(); err != nil || len(want) == 0 || !bytes.Equal(got[kubernetes.EncryptionFile], want) {
		t.Errorf("the key is not sent: %v", err)
	}
	if os.Remove(file) != nil || os.Mkdir(file, 0o700) != nil {
		t.Fatal(file)
	}
	if _, err := sent(); err == nil {
		t.Error("the certificates are sent without the key that cannot be read")
	}
}
