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

// SeeAPI is the end of the message with which a control plane refuses a call or a body that it does not know. It is
// the same in every release, because BetweenReleases looks for it.
const SeeAPI = ": see docs/rendezvous-api.md"

// NoSuchCall is the refusal of a call that a control plane does not know. Its text is the same in every release.
func NoSuchCall() *Error { return Errorf(CodeNotFound, "there is no such call"+SeeAPI) }

// LacksCall reports whether an error is NoSuchCall.
func LacksCall(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == CodeNotFound && strings.HasPrefix(e.Message, NoSuchCall().Message)
}

// BetweenReleases adds the releases of server and client to a refusal that comes from their difference. theirs is the
// value of the answer's ReleaseHeader.
func (e *Error) BetweenReleases(server, theirs, ours string) {
	if theirs == "" {
		theirs = FirstRelease
	}
	if theirs != ours && strings.HasSuffix(e.Message, SeeAPI) {
		e.Message += fmt.Sprintf("; %s runs Muster %s, and this is Muster %s: bring the same program to all control planes", server, theirs,
			ours)
	}
}
