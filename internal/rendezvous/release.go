package rendezvous

import (
	"errors"
	"fmt"
	"strings"
)

// ReleaseHeader is the header with the release of the control plane that answers. FirstRelease does not send it.
const (
	ReleaseHeader = "Muster-Release"
	FirstRelease  = "v0.0.0-20261220131123-adb4383727bc"
)

// APIDocsSuffix is the end of the message with which a control plane refuses a call or a body that it does not know. It is
// the same in every release, because AddVersionSkewHint looks for it.
const APIDocsSuffix = ": see docs/rendezvous-api.md"

// NewUnknownCallError is the refusal of a call that a control plane does not know. Its text is the same in every release.
func NewUnknownCallError() *Error { return Errorf(CodeNotFound, "there is no such call"+APIDocsSuffix) }

// IsUnknownCall reports whether an error is NewUnknownCallError.
func IsUnknownCall(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == CodeNotFound && strings.HasPrefix(e.Message, NewUnknownCallError().Message)
}

// AddVersionSkewHint adds the releases of server and client to a refusal that comes from their difference. theirs is the
// value of the answer's ReleaseHeader.
func (e *Error) AddVersionSkewHint(server, theirs, ours string) {
	if theirs == "" {
		theirs = FirstRelease
	}
	if theirs != ours && strings.HasSuffix(e.Message, APIDocsSuffix) {
		e.Message += fmt.Sprintf("; %s runs Muster %s, and this is Muster %s: bring the same program to all control planes", server, theirs,
			ours)
	}
}
