package rendezvous

import (
	"errors"
	"fmt"
	"strings"
)

// ReleaseHeader is the HTTP response header with the control plane's Muster version. FirstRelease is the version to
// assume if the header is missing.
const (
	ReleaseHeader = "Muster-Release"
	FirstRelease  = "v0.0.0-20261220131123-adb4383727bc"
)

// These parts of an error message must be the same in every release, because clients match them. The page's directory
// differs between releases.
const (
	unknownCall = "there is no such call"
	apiPage     = "rendezvous-api.md"
)

// APIDocsSuffix ends the error message for an unknown call or request body.
const APIDocsSuffix = ": see docs/reference/" + apiPage

// NewUnknownCallError returns the error for an API call that the control plane does not implement.
func NewUnknownCallError() *Error { return Errorf(CodeNotFound, unknownCall+APIDocsSuffix) }

// IsUnknownCall reports whether err was created by NewUnknownCallError.
func IsUnknownCall(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == CodeNotFound && strings.HasPrefix(e.Message, unknownCall)
}

// AddVersionSkewHint appends the server's and the client's versions to an error that a version mismatch may have
// caused. theirs is the value of the response's ReleaseHeader, and ours is the client's version.
func (e *Error) AddVersionSkewHint(server, theirs, ours string) {
	if theirs == "" {
		theirs = FirstRelease
	}
	if theirs != ours && strings.HasSuffix(e.Message, apiPage) {
		e.Message += fmt.Sprintf("; %s runs Muster %s, and this is Muster %s: bring the same program to all control planes", server, theirs,
			ours)
	}
}
