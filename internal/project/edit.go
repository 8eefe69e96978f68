package project

import (
	"errors"
	"fmt"
	"os"
	"unicode/utf8"

	"muster/internal/base/durable"
)

// editSpec is the only way in which gen changes a file of the spec. Other runs and people may have changed it since it
// was read, so change must go by the text that it gets.
func editSpec(file string, change func(text []byte) ([]byte, error)) (changed bool, err error) {
	info, err := os.Stat(file)
	if isPiped(file) || (err == nil && !info.Mode().IsRegular()) {
		return false, errors.New("it is not a file")
	}
	if err != nil {
		return false, err
	}
	if info.Mode().Perm()&0o200 == 0 { // which would not stop root
		return false, fmt.Errorf("%s is read-only", file)
	}
	return durable.Edit(file, func(text []byte) ([]byte, error) {
		if !utf8.Valid(text) {
			return nil, fmt.Errorf("%s is not saved as UTF-8", file)
		}
		return change(text)
	})
}
