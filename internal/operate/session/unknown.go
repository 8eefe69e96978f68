package session

import (
	"errors"
	"fmt"
	"slices"
)

// Check names a check that can be impossible to make. Such a check returns nil if it has passed, an UnknownError if its
// result is unknown, and any other error if it has failed. The values are those of the flag -accept-unknown.
type Check string

const (
	CheckHealth     Check = "health"
	CheckPodNetwork Check = "pod-network"
	CheckBootSpace  Check = "boot-space"
	CheckEndpoint   Check = "endpoint"
)

// Checks lists all values of Check.
var Checks = []Check{CheckHealth, CheckPodNetwork, CheckBootSpace, CheckEndpoint}

// UnknownError says that a check could not be made.
type UnknownError struct {
	Check Check
	Cause error
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("the %s check has no result: %v\n  to continue without this check, add -accept-unknown %[1]s", e.Check, e.Cause)
}

func (e *UnknownError) Unwrap() error { return e.Cause }

// IsUnknown reports whether an error is that of a check that could not be made.
func IsUnknown(err error) bool { return errors.As(err, new(*UnknownError)) }

// Accepts reports whether the user lets the run continue if a check has no result.
func (c Config) Accepts(check Check) bool { return slices.Contains(c.AcceptUnknown, check) }

// Unknown returns an UnknownError, which the caller retries with Await. If the user has accepted that the check has no
// result, Unknown prints one warning for the whole run, and returns nil.
func (s *Session) Unknown(check Check, cause error) error {
	if !slices.Contains(s.acceptUnknown, check) {
		return &UnknownError{check, cause}
	}
	if _, warned := s.warnedUnknown.LoadOrStore(check, true); !warned {
		s.Progressf("  warning: continuing without the %s check: %s", check, WithoutAdvice(cause))
	}
	return nil
}
