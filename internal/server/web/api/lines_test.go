package api

import (
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
)

func TestAStreamSaysHowItEnded(t *testing.T) {
	const closed = "the queue manager closed the connection"
	for _, test := range []struct {
		end  io.Reader
		want string
	}{
		{strings.NewReader(`{"end":1}` + "\n"), "<nil>"},
		{strings.NewReader(`{"error":{"message":"MQWB9111E: stopping"}}` + "\n"), "stopping"},
		{strings.NewReader(`{"end"`), closed},
		{iotest.ErrReader(syscall.EPIPE), closed},
		{iotest.ErrReader(syscall.ECONNRESET), closed},
	} {
		lines, visited := Lines{body: io.NopCloser(io.MultiReader(strings.NewReader("{}\n"), test.end))}, 0
		err := lines.Each(func([]byte) error { visited++; return nil })
		if fmt.Sprint(err) != test.want || visited != 1 {
			t.Errorf("%d lines and %v, want 1 and %s", visited, err, test.want)
		}
	}
}
