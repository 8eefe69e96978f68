package durable

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// ErrLocked is returned by Lock if another process holds the lock.
var ErrLocked error = windows.ERROR_SHARING_VIOLATION

// Lock locks a directory until the returned file is closed. Windows cannot lock a directory, so Lock exclusively opens
// the file LockName in it. Windows deletes that file when the handle is closed, even if the process is killed.
func Lock(path string) (*os.File, error) {
	lock := filepath.Join(path, LockName)
	name, err := windows.UTF16PtrFromString(lock)
	if err != nil {
		return nil, err
	}
	handle, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE|windows.DELETE, 0, nil,
		windows.OPEN_ALWAYS, windows.FILE_ATTRIBUTE_NORMAL|windows.FILE_FLAG_DELETE_ON_CLOSE, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(handle), lock), nil
}

// openExclusive opens and locks a file for Edit, or returns ErrLocked. Other processes can still read the file.
func openExclusive(path string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	handle, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE, windows.FILE_SHARE_READ, nil,
		windows.OPEN_EXISTING, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}
