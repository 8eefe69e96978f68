package session

import (
	"errors"
	"fmt"
	"slices"
)

// CheckName names a check that can be impossible to make. Such a check returns nil if it has passed, an InconclusiveError if its
// result is unknown, and any other error if it has failed. The values are those of the flag -accept-unknown.
type CheckName string

const (
	CheckHealth     CheckName = "health"
	CheckPodNetwork CheckName = "pod-network"
	CheckBootSpace  CheckName = "boot-space"
	CheckEndpoint   CheckName = "endpoint"
)

// AllChecks lists all values of Check.
var AllChecks = []CheckName{CheckHealth, CheckPodNetwork, CheckBootSpace, CheckEndpoint}

// InconclusiveError says that a check could not be made.
type InconclusiveError struct {
	Check CheckName
	Cause error
}

func (e *InconclusiveError) Error() string {
	return fmt.Sprintf("the %s check has no result: %v\n  to continue without this check, add -accept-unknown %[1]s", e.Check, e.Cause)
}

func (e *InconclusiveError) Unwrap() error { return e.Cause }

// IsInconclusive reports whether an error is that of a check that could not be made.
func IsInconclusive(err error) bool { return errors.As(err, new(*InconclusiveError)) }

// AcceptsUnknown reports whether the user lets the run continue if a check has no result.
func (c Config) AcceptsUnknown(check CheckName) bool { return slices.Contains(c.AcceptUnknown, check) }

// ReportInconclusive returns an InconclusiveError, which the caller retries with Await. If the user has accepted that the check has no
// result, Unknown prints one warning for the whole run, and returns nil.
func (s *Session) ReportInconclusive(check CheckName, cause error) error {
	if !slices.Contains(s.acceptUnknown, check) {
		return &InconclusiveError{check, cause}
	}
	if _, warned := s.warnedUnknown.LoadOrStore(check, true); !warned {
		s.Progressf("  warning: continuing without the %s check: %s", check, WithoutAdvice(cause))
	}
	return nil
}
