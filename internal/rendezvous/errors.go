package rendezvous

import (
	"errors"
	"fmt"
	"time"
)

// Code is the kind of an error. Clients decide by it what to do. The server sends each with its own HTTP status.
type Code string

// The codes. A client should ask again only after CodeUnavailable, CodeWaiting, CodeHeld, CodeConflict, CodeTooSlow
// and CodeInternal.
const (
	CodeInvalid         Code = "invalid"         // the request is malformed
	CodeUnauthenticated Code = "unauthenticated" // no credential, or one of another cluster
	CodeForbidden       Code = "forbidden"       // the credential is valid, but does not allow this
	CodeClosed          Code = "closed"          // the node has joined, so its credential is worth nothing
	CodeRevoked         Code = "revoked"         // the operator took the credential back
	CodeNotFound        Code = "not-found"       // no such call or node
	CodeHeld            Code = "held"            // another node holds the lease
	CodeSuperseded      Code = "superseded"      // the lease was granted again, with a higher epoch
	CodeCommitted       Code = "committed"       // an init is committed: join that cluster
	CodeWaiting         Code = "waiting"         // something has to happen first; the message says what
	CodeConflict        Code = "conflict"        // the request does not fit the present state: ask again
	CodeUnavailable     Code = "unavailable"     // the store or the cluster does not answer here
	CodeTooLarge        Code = "too-large"
	CodeTooSlow         Code = "too-slow" // the body did not arrive in time
	CodeInternal        Code = "internal" // something is wrong on this control plane: ask another one
)

// Error is an error of the protocol. Message is for people and contains no secret.
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"message"`
	// RetryAfter is the number of seconds after which a client should ask again, 0 if that is not known.
	RetryAfter int `json:"retryAfter,omitempty"`
	// Lease is the present lease. It is set with CodeHeld, CodeSuperseded, CodeCommitted and the CodeConflict of a
	// lease.
	Lease *Lease `json:"lease,omitempty"`
	cause error  // see Caused
}

func (e *Error) Error() string { return string(e.Code) + ": " + e.Message }

// Unwrap returns the cause, for the server's own log. The cause is never sent.
func (e *Error) Unwrap() error { return e.cause }

// Errorf makes an Error. The error of a %w is its cause, and its text is a part of the message.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), cause: errors.Unwrap(err)}
}

// Revoked is the refusal of a node whose credential the operator took back.
func Revoked(name string) *Error {
	return Errorf(CodeRevoked, "the credential of %s is revoked; `gen reopen %s` takes that back", name, name)
}

// Caused makes an Error with a cause that is not a part of the message, so that it is logged but not sent.
func Caused(code Code, cause error, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), cause: cause}
}

// CodeOf returns the code of an error, or CodeInternal if it has none.
func CodeOf(err error) Code {
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return CodeInternal
}

// The times after which a client should ask again. If they were shorter, hundreds of waiting machines would slow each
// other down.
const (
	retryStore   = 2 * time.Second // the store elects a leader within a second
	retryJoined  = 3 * time.Second // a kubelet shows its Node some seconds after kubeadm join
	retryCluster = 5 * time.Second // an API server that restarts takes longer
	retryKubeadm = time.Second     // control planes run kubeadm one after another, so each pause delays the cluster
)

func waiting(after time.Duration, format string, args ...any) *Error {
	return Errorf(CodeWaiting, format, args...).retryAfter(after)
}

func (e *Error) retryAfter(d time.Duration) *Error {
	e.RetryAfter = int(d / time.Second)
	return e
}
