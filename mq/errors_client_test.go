package mq

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestCausesArePublicErrorsToo(t *testing.T) {
	attempts := errors.Join(io.EOF, fmt.Errorf("second address: %w", fail("MQCONNX", "b", NotAuthorized, nil)))
	internal := fail("MQGET", "Q", ReconnectFailed, attempts)
	err := publicError(internal).(*Error)
	cause, ok := errors.AsType[*Error](err.Err)
	if !ok || cause.Object != "b" || !errors.Is(err, NotAuthorized) || !errors.Is(err, io.EOF) || err.Error() != internal.Error() {
		t.Errorf("%#v", err)
	}
	if other := fmt.Errorf("read: %w", io.EOF); publicError(other) != other {
		t.Error("an unrelated error was replaced")
	}
}
