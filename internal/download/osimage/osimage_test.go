package osimage

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/profiles"
)

// disk is 1 MiB with texts at some places.
func disk(texts map[int]string) []byte {
	data := make([]byte, 1<<20)
	for at, text := range texts {
		copy(data[at:], text)
	}
	return data
}

func write(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func profile(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	var problems problem.List
	file, data, err := profiles.Find(name)
	p := profiles.Read(data, file, &problems)
	if err != nil || problems.Failed() {
		t.Fatal(name, err, problems.Sorted())
	}
	p.UseAliasImage(name)
	return p
}

func TestWhatIsNoImage(t *testing.T) {
	for want, data := range map[string][]byte{
		"this is an ISO":        disk(map[int]string{510: "\x55\xaa", 0x8001: "CD001"}),
		"neither qcow2 nor":     []byte("<html>"),
		"its header is damaged": []byte("QFI\xfb"),
	} {
		file := write(t, filepath.Join(t.TempDir(), "os.img"), data)
		_, err := Get(t.Context(), &download.Cache{Dir: t.TempDir()}, nil, "amd64", file)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), file) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// A folder plays the publishers, with a packed disk at each URL of a profile.
func TestEveryCurrentProfileNamesItsImages(t *testing.T) {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, _ = packer.Write(disk(map[int]string{510: "\x55\xaa"}))
	_ = packer.Close()
	digest := fmt.Sprintf("%x", sha256.Sum256(packed.Bytes()))
	for _, name := range profiles.AllNames() {
		for architecture, machine := range map[string]string{"amd64": "x86_64", "arm64": "aarch64"} {
			p, cache := profile(t, name), &download.Cache{Dir: t.TempDir(), OfflineDir: t.TempDir()}
			source, _ := p.Image.Sources.Get(architecture)
			if strings.HasPrefix(name, "rhel") || (name == "centos7-docker" && architecture == "arm64") {
				if _, err := Get(t.Context(), cache, p, architecture, ""); err == nil || !strings.Contains(err.Error(), "-image FILE") {
					t.Errorf("%s on %s: %v", name, architecture, err)
				}
				continue
			}
			address := strings.ReplaceAll(source.URL.V, "*", "1.0")
			if (!strings.Contains(address, architecture) && !strings.Contains(address, machine)) || !isOf(name, address) {
				t.Errorf("%s on %s has the image %q", name, architecture, address)
			}
			list := []byte(digest + "  " + download.URLBaseName(address))
			if strings.HasSuffix(source.Checksums.V, ".json") {
				list, _ = json.Marshal(map[string]string{"location": address, "sha256": digest})
			}
			for address, data := range map[string][]byte{address: packed.Bytes(), source.Checksums.V: list} {
				u, err := url.Parse(address)
				if err != nil || u.Scheme != "https" {
					t.Fatalf("%s on %s has the URL %q", name, architecture, address)
				}
				write(t, filepath.Join(cache.OfflineDir, u.Host, u.Path), data)
			}
			got, err := Get(t.Context(), cache, p, architecture, "")
			if want := (Image{got.Path, Raw, download.URLBaseName(address), 1 << 20}); err != nil || got != want {
				t.Errorf("%s on %s: %+v, %v", name, architecture, got, err)
			}
		}
	}
}

// isOf reports whether a URL names the system of a profile, and its version. An image is easily inherited by mistake.
func isOf(profile, address string) bool {
	system, _, _ := strings.Cut(profile, "-")
	if strings.HasPrefix(system, "el") {
		system = "rocky" + system[2:]
	}
	plain := strings.NewReplacer("-", "", ".", "", "linux", "", "stream", "", "genericcloud", "", "fedora-coreos", "fcos")
	return strings.Contains(plain.Replace(strings.ToLower(download.URLBaseName(address))), system)
}

func TestTheImageOfAProfileThatExtendsAnAlias(t *testing.T) {
	const own = "extends: alma10-containerd\nname: own\nimage: {sources: {arm64: {url: https://example.com/own.img, checksums: null}}}\n"
	var problems problem.List
	p := profiles.Read([]byte(own), "own.yaml", &problems)
	if source, _ := p.Image.Sources.Get("amd64"); problems.Failed() || !isOf("alma10", source.URL.V) {
		t.Errorf("amd64 has %s: %v", source.URL.V, problems.Sorted())
	}
	_, err := Get(t.Context(), &download.Cache{Dir: t.TempDir(), OfflineDir: t.TempDir()}, p, "arm64", "")
	if want := "cannot verify https://example.com/own.img: set checksums or sha256 at image.sources.arm64"; err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}
