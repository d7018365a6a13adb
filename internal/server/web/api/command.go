package api

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// CommandReply is the answer of the vendor's mqsc action.
type CommandReply struct {
	CommandResponse       []CommandEntry `json:"commandResponse"`
	OverallCompletionCode int32          `json:"overallCompletionCode"`
	OverallReasonCode     int32          `json:"overallReasonCode"`
}

// CommandEntry is one object shown, or one message. Text is for runCommand, Parameters and Message for runCommandJSON.
type CommandEntry struct {
	CompletionCode int32          `json:"completionCode"`
	ReasonCode     int32          `json:"reasonCode"`
	Text           []string       `json:"text,omitempty"`
	Parameters     map[string]any `json:"parameters,omitempty"`
	Message        []string       `json:"message,omitempty"`
}

// Text returns all lines of a reply to Client.Run.
func (r *CommandReply) Text() string {
	var lines []string
	for _, entry := range r.CommandResponse {
		lines = append(lines, entry.Text...)
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

// Failed reports whether the command ended with a warning or an error.
func (r *CommandReply) Failed() bool { return r.OverallCompletionCode != mqi.MQCC_OK }

// HasReason reports whether a part of the reply has a reason code.
func (r *CommandReply) HasReason(reason int32) bool {
	return slices.ContainsFunc(r.CommandResponse, func(entry CommandEntry) bool { return entry.ReasonCode == reason })
}

// Run runs one MQSC command. A command that fails is not an error; see CommandReply.Failed.
func (c *Client) Run(ctx context.Context, command string) (*CommandReply, error) {
	request := map[string]any{"type": "runCommand", "parameters": map[string]string{"command": command}}
	return postJSON[*CommandReply](ctx, c, adminsock.MQSCPath(c.QM), request)
}

// DisplayError is the reply to a DISPLAY command that failed. Display wraps it in a Failure.
type DisplayError string

func (e DisplayError) Error() string { return string(e) }

// Display runs a DISPLAY command, and decodes the attributes of each object into a T. Their keywords are in lower case.
// An unknown object gives no rows and no error.
func Display[T any](ctx context.Context, c *Client, command mqsc.JSONCommand) ([]T, error) {
	command.Command = "display"
	request := struct {
		Type string `json:"type"`
		mqsc.JSONCommand
	}{"runCommandJSON", command}
	type entry struct {
		CommandEntry
		Parameters *T `json:"parameters"`
	}
	reply, err := inquire[struct{ CommandResponse []entry }](ctx, c, adminsock.MQSCPath(c.QM), request)
	if err != nil {
		return nil, err
	}
	var rows []T
	for _, e := range reply.CommandResponse {
		switch {
		case e.Parameters != nil:
			rows = append(rows, *e.Parameters)
		case e.CompletionCode != mqi.MQCC_OK && e.ReasonCode != mqi.MQRC_UNKNOWN_OBJECT_NAME:
			return nil, &Failure{Err: DisplayError(strings.Join(e.Message, " "))}
		}
	}
	return rows, nil
}
