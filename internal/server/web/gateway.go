package web

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// hdrGateway names the queue manager that forwards a command to the one in the path.
const hdrGateway = "ibm-mq-rest-gateway-qmgr"

// viaGateway accepts another queue manager in the path if the request names this one as its gateway.
func (s *Server) viaGateway(next exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		switch gateway := r.Header.Get(hdrGateway); {
		case gateway == "" || r.PathValue("qm") == s.opt.Name:
			return exchange.ForQM(s.opt.Name, next)(w, r)
		case gateway != s.opt.Name:
			return exchange.Refuse("MQWB0009E", "the gateway queue manager %q is not here, this is %s", exchange.Clip(gateway), s.opt.Name)
		}
		w.Header()[hdrGateway] = []string{s.opt.Name}
		return next(w, r)
	}
}

// commandTarget is the queue manager that is to run the commands of a request.
func commandTarget(r *http.Request) string {
	return cmp.Or(r.URL.Query().Get("target"), r.PathValue("qm"))
}

var (
	messageLine = lazy.Regexp(`^AMQ\d{4}`)
	displayItem = lazy.Regexp(`^([A-Z][A-Z0-9]*)(?:\((.*)\))?$`)
	twoColumns  = lazy.Regexp(`^(.{40})   ([A-Z].*)$`)
)

// remoteEntries splits the MQSC text of a remote reply into one entry per object or message.
func remoteEntries(cmd *attr.Command, reply *attr.Reply, asJSON bool) []api.CommandEntry {
	if len(reply.Text) == 0 {
		return nil
	}
	var entries []api.CommandEntry
	for _, line := range textOf(cmd, &attr.Reply{Text: reply.Text}) {
		if len(entries) == 0 || messageLine().MatchString(line) {
			entries = append(entries, api.CommandEntry{CompletionCode: reply.CC, ReasonCode: reply.RC})
		}
		last := &entries[len(entries)-1]
		last.Text = append(last.Text, line)
	}
	for i := 0; asJSON && i < len(entries); i++ {
		e := &entries[i]
		if cmd.Verb == "DISPLAY" && !reply.Failed() && len(e.Text) > 1 {
			e.Parameters = mqsc.JSONParameters(parseRow(cmd, e.Text[1:]))
		} else {
			e.Message = e.Text
		}
		e.Text = nil
	}
	return entries
}

// splitItems undoes the layout of DISPLAY: two columns, and lists that continue on lines starting with a comma.
func splitItems(lines []string) []string {
	var items []string
	for _, line := range lines {
		parts := []string{line}
		m := twoColumns().FindStringSubmatch(line)
		if m != nil && displayItem().MatchString(strings.TrimSpace(m[1])) && displayItem().MatchString(m[2]) {
			parts = m[1:]
		}
		for _, part := range parts {
			if part = strings.TrimSpace(part); strings.HasPrefix(part, ",") && len(items) > 0 {
				items[len(items)-1] += part
			} else {
				items = append(items, part)
			}
		}
	}
	return items
}

func parseRow(cmd *attr.Command, lines []string) *attr.Row {
	row := &attr.Row{}
	for _, text := range splitItems(lines) {
		m := displayItem().FindStringSubmatch(text)
		if m == nil {
			continue
		}
		item := attr.Item{Key: m[1], Val: strings.TrimRight(m[2], " "), Attr: displayedAttr(cmd, m[1])}
		switch a := item.Attr; {
		case a == nil:
		case a.Type == attr.TFlag && item.Key == a.Neg:
			item.Key, item.Val = a.Name, "NO"
		case a.IsList() || a.Type == attr.TPair:
			item.Val = strings.Join(strings.FieldsFunc(item.Val, func(r rune) bool { return r == ',' || r == ' ' }), attr.ListSep)
		}
		row.Items = append(row.Items, item)
	}
	return row
}

// displayedAttr finds the type of a keyword in the output of a command. It is nil for an unknown keyword.
func displayedAttr(cmd *attr.Command, keyword string) *attr.Attr {
	if schema, ok := attr.SchemaOf(cmd.Kind); ok {
		if a, ok := schema.Lookup(keyword); ok {
			return a
		}
	}
	return nil
}
