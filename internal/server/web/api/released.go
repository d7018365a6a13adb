package api

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

// After an upgrade, the new commands talk to a queue manager that still runs an earlier release. Releases up to 0.6.0 send some
// facts only within a text, from which this file fills in the members. Today's texts may change freely.

func completeRefusal(r *adminsock.Refusal) {
	call, _, found := strings.Cut(r.Message, " of ")
	if found && r.Call == "" && r.RC != 0 {
		r.Call = call
	}
}

func completeStatus(s *Status) {
	if s.Awaited != nil {
		return
	}
	for _, warning := range s.Warnings {
		subject, _, _ := strings.Cut(warning, ": ")
		if subject == "waiting for applications to disconnect" || subject == "waiting for channels to end their batches" {
			s.Awaited = append(s.Awaited, warning)
		}
	}
}
