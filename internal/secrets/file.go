package secrets

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"muster/internal/base/durable"
)

// maxFileSize is in bytes; a bundle's file has about 400, and that of a ReaderCredential about 2,000.
const maxFileSize = 4096

// Load reads the bundle of a file or a pipe. It refuses a file that others may read or write, that belongs to somebody
// else, or that is no bundle, and with ErrTestBundle the public test bundle. The error wraps fs.ErrNotExist when there
// is no such file.
func Load(path string) (*Bundle, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: run gen as the user that the secrets file belongs to", err)
	}
	if err != nil {
		return nil, err // names the path
	}
	defer f.Close()
	info, err := f.Stat() // of the open file, so that nobody can exchange it in between
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() && !isPipe(info) {
		return nil, fmt.Errorf("%s: is neither a regular file nor a pipe: name the secrets file itself", path)
	}
	b, err := Read(f)
	// Git keeps neither owner nor mode, and these two kinds of files have nothing that a mode would protect.
	if !errors.Is(err, ErrTestBundle) && !errors.As(err, new(encryptedFileError)) {
		if accessErr := checkAccess(path, info); accessErr != nil {
			err = accessErr
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// Read reads a bundle from a stream, and no more than a bundle can have.
func Read(r io.Reader) (*Bundle, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxFileSize+1))
	if err != nil {
		return nil, err
	}
	return decode(text)
}

func isPipe(info fs.FileInfo) bool { return info.Mode()&fs.ModeNamedPipe != 0 }

// Create writes a new file, which appears whole and on disk or not at all. If the name is taken, the error wraps
// fs.ErrExist.
func (b *Bundle) Create(path string) error {
	text, err := b.encode()
	if err != nil {
		return err
	}
	return createFile(path, text)
}

func createFile(path string, text []byte) error {
	if err := durable.Create(path, text); errors.Is(err, fs.ErrExist) {
		return err
	} else if err != nil {
		instead := "name a file on a file system that has permissions and hard links"
		switch {
		case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
			instead = "free some space there, or name a file elsewhere"
		case errors.Is(err, fs.ErrNotExist) || (errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*os.LinkError))):
			instead = "specify a file in a writable directory"
		}
		return fmt.Errorf("%s: cannot be created: %w: %s", path, err, instead)
	}
	return nil
}
