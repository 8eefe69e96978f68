//go:build unix

package secrets

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"muster/internal/base/encryption"
)

// Git gives such files the mode 0644, which must not hide what they are. Many recipients make them larger than a
// bundle.
func TestEncryptedFilesAreNamed(t *testing.T) {
	for file, program := range map[string]string{"sops.binary": "SOPS", "sops.json": "SOPS", "sops.yaml": "SOPS", "sops.env": "SOPS",
		"age.binary": "age", "age.armored": "age"} {
		text, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range [][]byte{text, append(text, bytes.Repeat([]byte{'\n'}, maxFileSize)...)} {
			path := filepath.Join(t.TempDir(), "a.secrets")
			if err := errors.Join(os.WriteFile(path, text, 0o600), os.Chmod(path, 0o644)); err != nil {
				t.Fatal(err)
			}
			if _, err := Load(path); err == nil || !strings.Contains(err.Error(), "encrypted with "+program+": decrypt it first") {
				t.Errorf("%s in %d bytes: %v", file, len(text), err)
			}
		}
	}
}

func TestFilesAsWindowsSavesThem(t *testing.T) {
	b := testBundle(t, 1)
	text, err := b.encode()
	if err != nil {
		t.Fatal(err)
	}
	marked, wide := "\ufeff"+strings.ReplaceAll(string(text), "\n", "\r\n"), []byte(nil)
	for _, r := range marked {
		wide = binary.LittleEndian.AppendUint16(wide, uint16(r))
	}
	for _, saved := range [][]byte{[]byte(marked), wide} {
		got, err := Read(bytes.NewReader(saved))
		if err != nil {
			t.Fatal(err)
		}
		sameBundle(t, got, b)
	}
}

// spaces fails when more is read than a bundle can have.
type spaces struct{ read int }

func (s *spaces) Read(into []byte) (int, error) {
	if s.read += len(into); s.read > 2*maxFileSize {
		return 0, errors.New("read on and on")
	}
	return copy(into, bytes.Repeat([]byte{' '}, len(into))), nil
}

func TestEndlessStream(t *testing.T) {
	if _, err := Read(&spaces{}); !errors.Is(err, errForeign) {
		t.Error(err)
	}
}

// Another user could have put a named pipe where the secrets are expected, and would know what comes out of it.
func TestOwnerOfPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := errors.Join(syscall.Mkfifo(path, 0o600), os.Chmod(path, 0o644)); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	for owner, accepted := range map[int]bool{os.Geteuid(): true, 0: true, os.Geteuid() + 1: false} {
		info.Sys().(*syscall.Stat_t).Uid = uint32(owner)
		if err := checkAccess(path, info); (err == nil) != accepted {
			t.Errorf("owner %d: %v", owner, err)
		}
	}
}

// The time is in the CA's certificate, so the same seed with another time is another cluster.
func TestFingerprintCoversSeedAndTime(t *testing.T) {
	b, later := testBundle(t, 1), testBundle(t, 1)
	later.created = later.created.Add(time.Second)
	if b.Fingerprint() == testBundle(t, 2).Fingerprint() || b.Fingerprint() == later.Fingerprint() {
		t.Errorf("%s is also that of other secrets", b.Fingerprint())
	}
}

func TestIsBundle(t *testing.T) {
	text, err := testBundle(t, 1).encode()
	if err != nil {
		t.Fatal(err)
	}
	encoded := base64.StdEncoding.EncodeToString(text)
	for name, want := range map[string]bool{string(text): true, encoded: true, encoded[:76] + " " + encoded[76:] + "\n": true,
		"seed.secrets": false, "/run/SecretsBundle.json": false, "": false} {
		if IsBundle(name) != want {
			t.Errorf("%.20q: want %v", name, want)
		}
	}
}

// The same files, which the real tools wrote, are recognised as sources of a spec.
func TestEncryptedFilesAreRecognised(t *testing.T) {
	for _, file := range []string{"sops.binary", "sops.json", "sops.yaml", "sops.env", "age.binary", "age.armored"} {
		text, err := os.ReadFile(filepath.Join("testdata", file))
		if _, is := encryption.Detect(text); err != nil || !is {
			t.Errorf("%s is not recognised: %v", file, err)
		}
	}
}
