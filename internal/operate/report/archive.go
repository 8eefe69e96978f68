package report

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"muster/internal/base/terminal"
	"muster/internal/generate/redact"
)

// archive builds a gzipped tar archive in memory. Every file passes through its filter.
type archive struct {
	dir      string
	modified time.Time
	filter   *redact.LogFilter
	// mu guards the fields below.
	mu   sync.Mutex
	data bytes.Buffer
	gzip *gzip.Writer
	tar  *tar.Writer
	err  error
}

func newArchive(dir string, modified time.Time, filter *redact.LogFilter) *archive {
	a := &archive{dir: dir, modified: modified, filter: filter}
	a.gzip = gzip.NewWriter(&a.data)
	a.tar = tar.NewWriter(a.gzip)
	return a
}

// clean removes the secrets from a text, and escapes its control characters.
func (a *archive) clean(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = terminal.Escaped(line)
	}
	return a.filter.Hide(strings.Join(lines, "\n"))
}

// add adds a file. close returns its error.
func (a *archive) add(name, text string) {
	text = a.clean(text)
	a.mu.Lock()
	defer a.mu.Unlock()
	headerErr := a.tar.WriteHeader(&tar.Header{Name: a.dir + "/" + name, Mode: 0o600, Size: int64(len(text)), ModTime: a.modified})
	_, err := io.WriteString(a.tar, text)
	a.err = errors.Join(a.err, headerErr, err)
}

func (a *archive) close() ([]byte, error) {
	err := errors.Join(a.err, a.tar.Close(), a.gzip.Close())
	return a.data.Bytes(), err
}
