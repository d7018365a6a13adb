package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// runJSON runs one command, given as text or as JSON.
func (s *Server) runJSON(w http.ResponseWriter, r *http.Request) error {
	body, err := exchange.ReadJSON(r, exchange.MaxJSON)
	if err != nil {
		return err
	}
	c, err := s.commandSession(r, exchange.ApplREST)
	if err != nil {
		return err
	}
	defer exchange.Leave(r, c)
	var typ struct {
		Type       string          `json:"type"`
		Parameters json.RawMessage `json:"parameters"`
		MaxDiscard *int            `json:"maxDiscard"`
		CountedAt  string          `json:"countedAt"`
	}
	if err := json.Unmarshal(body, &typ); err != nil {
		return exchange.Refuse("MQWB9103E", "the body is not JSON: %v", err)
	}
	var cmd *attr.Command
	var serr *mqsc.SyntaxError
	statusAsText := false
	asJSON := typ.Type == "runCommandJSON"
	switch typ.Type {
	case "runCommand":
		var p struct {
			Command *string `json:"command"`
		}
		if err := json.Unmarshal(typ.Parameters, &p); err != nil || p.Command == nil {
			return exchange.Refuse("MQWB9103E", "runCommand needs parameters.command, a string with one MQSC command")
		}
		cmd, serr = mqsc.ParseCommand(*p.Command)
	case "runCommandJSON":
		var c mqsc.JSONCommand
		dec := json.NewDecoder(bytes.NewReader(body))
		dec.UseNumber()
		if err := dec.Decode(&c); err != nil {
			return exchange.Refuse("MQWB9103E", "the command cannot be read: %v", err)
		}
		if commandTarget(r) == s.opt.Name {
			statusAsText = strings.EqualFold(c.Command+" "+c.Qualifier, "DISPLAY CMDSERV")
			s.completeCommand(&c)
		}
		if cmd, serr = mqsc.FromJSON(c); serr == nil && commandTarget(r) != s.opt.Name {
			cmd.Text = mqsc.CommandText(cmd)
		}
		if serr != nil && onlyResponseParametersFail(c) {
			return exchange.Refuse("MQWB0120E", "%s", serr.Text)
		}
	default:
		return exchange.Refuse("MQWB9103E", "type %q is not known: use runCommand or runCommandJSON", exchange.Clip(typ.Type))
	}
	if serr != nil && serr.InGroup != nil && s.opt.Manager.Group() != nil {
		cmd, serr = serr.InGroup, nil
	}
	if serr != nil {
		exchange.WriteJSON(w, http.StatusOK, syntaxReply(serr, asJSON))
		return nil
	}
	executor, err := s.scriptExecutor(r, c.Identity())
	if err != nil {
		return err
	}
	limit, err := s.discardLimit(r, cmd, typ.MaxDiscard, typ.CountedAt)
	if err != nil {
		return err
	}
	reply := executor.Submit(qmgr.WithDiscardLimit(r.Context(), limit), cmd).Wait(r.Context())
	if exchange.MechanismOf(r) != "" && reply.RC == int32(mqi.MQRC_NOT_AUTHORIZED) {
		return mqi.E(cmd.Verb+" "+cmd.Object, cmd.Name, mqi.MQRC_NOT_AUTHORIZED)
	}
	list := s.newJSONList("commandResponse")
	defer list.free()
	err = eachEntry(r.Context(), cmd, reply, asJSON, func(entry api.CommandEntry) {
		switch {
		case !statusAsText || reply.Failed():
			list.add(entry)
		case list.length == 0: // libraries reject parameters that IBM MQ does not return for this command
			list.add(api.CommandEntry{Message: []string{fmt.Sprint("Command server status: ", entry.Parameters["cmdserv"])}})
		}
	})
	if err != nil {
		return err
	}
	overallReason := 0
	if reply.CC != int32(mqi.CCOK) {
		overallReason = mqi.MQRCCF_COMMAND_FAILED
	}
	totals := fmt.Sprintf(`,"overallCompletionCode":%d,"overallReasonCode":%d`, reply.CC, overallReason)
	if limit != nil {
		totals += fmt.Sprintf(`,"discarded":%d`, limit.Used)
	}
	return list.send(w, totals)
}

// onlyResponseParametersFail reports whether a command with a syntax error is valid without its response parameters.
func onlyResponseParametersFail(c mqsc.JSONCommand) bool {
	c.ResponseParameters = nil
	_, syntaxErr := mqsc.FromJSON(c)
	return syntaxErr == nil
}

// syntaxReply is the answer to a command that could not be read.
func syntaxReply(e *mqsc.SyntaxError, asJSON bool) *api.CommandReply {
	one := api.CommandEntry{CompletionCode: int32(mqi.CCFailed), ReasonCode: mqi.MQRCCF_COMMAND_FAILED}
	text := []string{e.Error(), e.Segment}
	if asJSON {
		one.Message = text
	} else {
		one.Text = text
	}
	return &api.CommandReply{CommandResponse: []api.CommandEntry{one}, OverallCompletionCode: one.CompletionCode,
		OverallReasonCode: one.ReasonCode}
}

// eachEntry calls add for each object shown, and then for the messages. It fails if ctx ends before the last object.
func eachEntry(ctx context.Context, cmd *attr.Command, r *attr.Reply, asJSON bool, add func(api.CommandEntry)) error {
	for _, entry := range remoteEntries(cmd, r, asJSON) {
		add(entry)
	}
	if r.Rows != nil {
		for row := range r.RowsUntil(ctx) {
			if err := ctx.Err(); err != nil {
				return err
			}
			one := api.CommandEntry{}
			if asJSON {
				one.Parameters = mqsc.JSONParameters(&row)
			} else {
				one.Text = textOf(cmd, &attr.Reply{Rows: func(yield func(attr.Row) bool) { yield(row) }})
			}
			add(one)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	if len(r.Msgs) == 0 {
		return nil
	}
	one := api.CommandEntry{CompletionCode: r.CC, ReasonCode: r.RC}
	text := textOf(cmd, &attr.Reply{CC: r.CC, RC: r.RC, Msgs: r.Msgs})
	if asJSON {
		one.Message = text
	} else {
		one.Text = text
	}
	add(one)
	return nil
}

func textOf(cmd *attr.Command, r *attr.Reply) []string {
	var b bytes.Buffer
	_ = mqsc.WriteReply(&b, cmd, r) // a buffer takes everything
	var out []string
	for l := range strings.Lines(b.String()) {
		if l = strings.TrimRight(l, " \n"); l != "" {
			out = append(out, l)
		}
	}
	return out
}
