package mq

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/client"
)

// Unexported functions use the errors of package client, which decides on reconnection by them. Exported ones return publicError.

func fail(op, object string, r Reason, err error) *client.Error {
	return client.Fail(op, object, client.Reason(r), err)
}

func warning(op, object string, r Reason, err error) *client.Error {
	return &client.Error{Op: op, Object: object, Code: client.Warning, Reason: client.Reason(r), Err: err}
}

func isFailed(err error) bool { return client.IsFailed(err) }

func hasReason(err error, r Reason) bool { return errors.Is(err, client.Reason(r)) }

// publicError replaces the types of package client in an error and its causes.
func publicError(err error) error {
	var causes []error
	switch e := err.(type) {
	case nil:
		return nil
	case *client.Error:
		return &Error{Op: e.Op, Object: e.Object, Code: CompletionCode(e.Code), Reason: Reason(e.Reason), Err: publicError(e.Err)}
	case client.Reason:
		return Reason(e)
	case interface{ Unwrap() error }:
		causes = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	if !errors.As(err, new(*client.Error)) && !errors.As(err, new(client.Reason)) {
		return err
	}
	wrapper := &withCauses{error: err}
	for _, cause := range causes {
		wrapper.causes = append(wrapper.causes, publicError(cause))
	}
	return wrapper
}

// withCauses adds the public form of its causes to an error of another package.
type withCauses struct {
	error
	causes []error
}

func (w *withCauses) Unwrap() []error { return append([]error{w.error}, w.causes...) }
