package download

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"syscall"
	"time"
)

// BusyError means that a server or proxy has answered 429, 408 or 5xx, so that a later request may succeed.
type BusyError struct {
	Status string
	// RetryAfter is zero if the server has not asked for a delay.
	RetryAfter time.Duration
}

// NewBusyError returns nil for a response with any other status.
func NewBusyError(status int, header http.Header) *BusyError {
	if status != http.StatusTooManyRequests && status != http.StatusRequestTimeout && status < http.StatusInternalServerError {
		return nil
	}
	busy := &BusyError{Status: strconv.Itoa(status) + " " + http.StatusText(status)}
	if seconds, err := strconv.ParseUint(header.Get("Retry-After"), 10, 32); err == nil {
		busy.RetryAfter = time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(header.Get("Retry-After")); err == nil {
		busy.RetryAfter = max(0, time.Until(date))
	}
	return busy
}

func (b *BusyError) Error() string { return "the server answers " + b.Status }

// Is makes the error count as no answer.
func (*BusyError) Is(target error) bool { return target == errNoAnswer }

// IsTransient reports whether a server was busy or has dropped the connection.
func IsTransient(err error) bool {
	return errors.As(err, new(*BusyError)) || errors.As(err, new(interruptedError)) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// ErrDenied matches the error for HTTP 401 and 403, which an expired token or signed URL also causes.
var ErrDenied = errors.New("the server denies access")

// deniedError is the HTTP status 401 or 403. It matches ErrDenied.
type deniedError string

func (d deniedError) Error() string      { return "the server answers " + string(d) }
func (deniedError) Is(target error) bool { return target == ErrDenied }

const (
	errUnauthorized deniedError = "401 Unauthorized"
	errForbidden    deniedError = "403 Forbidden"
)
