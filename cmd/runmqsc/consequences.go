package main

// What a typed command does beyond what it names.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

var mayHaveConsequences = regexp.MustCompile(`(?i)^\s*(DEL|ALT|SET\s+AUTHREC)`)

// consequences asks the queue manager about a command that is about to run. It returns the text to show if the command succeeds.
// Pasted commands get none, because each question copies all definitions.
func (s *session) consequences(ctx context.Context, tt lineReader, command string) string {
	d, isDirect := s.door.(*door)
	if !isDirect || d.target != "" || s.screen() == nil || tt.InScript() || !mayHaveConsequences.MatchString(command) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, manualWait)
	defer cancel()
	var reply struct{ Consequences []string }
	err := d.fetch(ctx, adminsock.Request{Method: http.MethodPost, Path: "/qmgrd/consequences", ContentType: "text/plain; charset=utf-8",
		Body: strings.NewReader(command), IfBroken: adminsock.Unchanged}, &reply)
	if refused, is := errors.AsType[*refusedError](err); is && refused.id != "" { // such as a user without DSP on the queue manager
		return ""
	}
	if err != nil {
		return textwrap.Each(fmt.Sprintf("runmqsc: the consequences of the command are not known: %v", err), s.width())
	}
	var text strings.Builder
	for _, line := range reply.Consequences {
		text.WriteString(textwrap.Each(line, s.width()))
	}
	return text.String()
}
