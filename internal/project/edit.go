package project

import (
	"errors"
	"fmt"
	"os"
	"unicode/utf8"

	"muster/internal/base/durable"
)

// editSpec edits a spec file in place. All of gen's changes to a spec go through this function. change must rely only
// on the text that it receives, because a user or another run may have edited the file since it was read.
func editSpec(file string, change func(text []byte) ([]byte, error)) (changed bool, err error) {
	info, err := os.Stat(file)
	if isPiped(file) || (err == nil && !info.Mode().IsRegular()) {
		return false, errors.New("it is not a file")
	}
	if err != nil {
		return false, err
	}
	if info.Mode().Perm()&0o200 == 0 { // checked explicitly, because root could write to the file anyway
		return false, fmt.Errorf("%s is read-only", file)
	}
	return durable.Edit(file, func(text []byte) ([]byte, error) {
		if !utf8.Valid(text) {
			return nil, fmt.Errorf("%s is not saved as UTF-8", file)
		}
		return change(text)
	})
}
