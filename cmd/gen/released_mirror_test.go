//go:build linux

package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	archives "muster/test/released"
)

// Today's gen serves the directory that a release has filled, with the same certificate and the same answers.
func TestMirrorsOfReleasesAreServed(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(archives.Unpack(t) + "/*/*/answers.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no released mirrors: %v", err)
	}
	for _, file := range files {
		site := trial{t, filepath.Dir(file)}
		client := serveReleasedMirror(site)
		answers := strings.Split(strings.TrimSpace(string(site.read(file))), "\n")
		for _, answer := range answers {
			var digest, contentType, path string
			_, err := fmt.Sscan(answer, &digest, &contentType, &path)
			site.must(err)
			response, err := client.Get("https://192.168.31.5:7481" + path)
			site.must(err)
			body, err := io.ReadAll(response.Body)
			site.must(err)
			site.must(response.Body.Close())
			got := fmt.Sprintf("%x %s %s", sha256.Sum256(body), response.Header.Get("Content-Type"), path)
			if response.StatusCode != http.StatusOK || got != answer {
				t.Errorf("the mirror answers %s\n got: %s\nwant: %s", response.Status, got, answer)
			}
		}
	}
}

// serveReleasedMirror runs the server until the test ends. The client reaches only that server, and trusts only mirror.crt.
func serveReleasedMirror(site trial) *http.Client {
	server := exec.CommandContext(site.t.Context(), "gen", "mirror", "-serve", "-listen", "127.0.0.1:0")
	server.Dir = site.folder
	stderr, err := server.StderrPipe()
	site.must(err)
	site.must(server.Start())
	site.t.Cleanup(func() { _ = server.Wait() }) // the context has killed it

	var address, said string
	for lines := bufio.NewScanner(stderr); address == "" && lines.Scan(); {
		said += lines.Text() + "\n"
		_, address, _ = strings.Cut(lines.Text(), "serving at https://")
	}
	if address == "" {
		site.t.Fatalf("the server does not start:\n%s", said)
	}
	go func() { _, _ = io.Copy(io.Discard, stderr) }() // a full pipe would block the server

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(site.read(filepath.Join(site.folder, "mirror.crt")))
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}}}
}
