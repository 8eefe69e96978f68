// Command debianfiles copies the files of Debian's archive that gen serve needs into a folder, for a network without a
// way out. It finds them by watching the installer fetch them.
//
//	debianfiles MIRROR FOLDER
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/durable"
	"muster/internal/download"
	"muster/internal/download/debian"
	"muster/internal/provision/serve/installer"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: debianfiles MIRROR FOLDER")
	}
	mirror := strings.TrimSuffix(os.Args[1], "/")
	folder := os.Args[2]
	recorder := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		file := filepath.Join(folder, filepath.Clean(r.URL.Path))
		if err := keep(mirror+r.URL.EscapedPath(), file); err != nil {
			log.Fatalf("%s: %v", r.URL.Path, err)
		}
		http.ServeFile(w, r, file)
	}))
	cache := &download.Cache{Dir: filepath.Join(folder, "cache")}
	_, err := installer.Fetch(context.Background(), &debian.Archive{Cache: cache, Mirror: recorder.URL}, "amd64")
	if err := errors.Join(err, os.RemoveAll(cache.Dir)); err != nil {
		log.Fatal(err)
	}
}

func keep(url, file string) error {
	answer, err := http.Get(url)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	return durable.Write(file, func(to *os.File) error {
		_, err := io.Copy(to, answer.Body)
		return err
	})
}
