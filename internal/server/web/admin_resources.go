package web

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// The read-only qmgr and queue resources of IBM's REST API. They run DISPLAY commands as the caller, whose authority applies.

// display calls visit for each row of a DISPLAY command. A row is valid only during that call.
func (s *Server) display(r *http.Request, c mqsc.JSONCommand, visit func(displayRow)) error {
	c.Command = "display"
	cmd, syntaxErr := mqsc.FromJSON(c)
	if syntaxErr != nil {
		return exchange.Refuse("MQWB9104E", "%s", syntaxErr.Text)
	}
	reply := executor.For(s.opt.Manager).Execute(r.Context(), cmd, exchange.IdentityOf(r))
	switch rc := mqi.RC(reply.RC); {
	case rc == mqi.MQRC_UNKNOWN_OBJECT_NAME, rc == mqi.MQRCCF_Q_STATUS_NOT_FOUND:
		return nil
	case reply.Failed():
		return mqi.E(cmd.Verb+" "+cmd.Object, c.Name, rc)
	case reply.Rows == nil:
		return nil
	}
	values := displayRow{}
	for row := range reply.Rows {
		if err := r.Context().Err(); err != nil {
			return err
		}
		clear(values)
		for _, item := range row.Items {
			values[item.Key] = strings.TrimSpace(item.Val)
		}
		visit(values)
	}
	return nil
}

var qmgrStates = strings.Fields(`running ended endedImmediately endedPreemptively endedUnexpectedly starting quiescing endingImmediately
	endingPreemptively beingDeleted stateNotAvailable runningAsStandby runningElsewhere`)

// getQmgr serves the qmgr resource, with or without a name.
func (s *Server) getQmgr(w http.ResponseWriter, r *http.Request) error {
	query, status := r.URL.Query(), s.opt.Status()
	fields, err := selectFields(qmgrStatusFields, "status", query.Get("status"))
	if err != nil {
		return err
	}
	wanted, state := query.Get("state"), lowerCamel(status.Status)
	if wanted != "" && !slices.Contains(qmgrStates, wanted) {
		return exchange.Refuse("MQWB9104E", "state=%s: use one of %s", exchange.Clip(wanted), strings.Join(qmgrStates, ", "))
	}
	if wanted != "" && wanted != state {
		exchange.WriteJSON(w, http.StatusOK, map[string][]resource{"qmgr": {}})
		return nil
	}
	entry := resource{"name": s.opt.Name, "state": state}
	if query.Get("attributes") != "" {
		entry["extended"] = resource{"installationName": paths.InstallationName}
	}
	if len(fields) > 0 && state == "running" {
		row, err := s.qmgrStatus(r)
		if _, rc := mqi.Reason(err); err != nil && rc != mqi.MQRC_NOT_AUTHORIZED { // CONNECT alone still shows the name and state
			return err
		}
		entry.fill(fields, row)
	}
	exchange.WriteJSON(w, http.StatusOK, map[string][]resource{"qmgr": {entry}})
	return nil
}

// qmgrStatus returns the row of DISPLAY QMSTATUS, but with the STATUS of publish/subscribe.
func (s *Server) qmgrStatus(r *http.Request) (displayRow, error) {
	row := displayRow{}
	for _, c := range []mqsc.JSONCommand{{Qualifier: "qmstatus"}, {Qualifier: "pubsub", Parameters: map[string]any{"type": "local"}}} {
		if err := s.display(r, c, func(part displayRow) { maps.Copy(row, part) }); err != nil {
			return nil, err
		}
	}
	return row, nil
}

var queueTypes = map[string]string{"all": "queue", "local": "qlocal", "alias": "qalias", "remote": "qremote", "model": "qmodel", "cluster": "qcluster"}

// getQueueResource serves the queue resource of version 1, with or without a name.
func (s *Server) getQueueResource(w http.ResponseWriter, r *http.Request) error {
	query, named := r.URL.Query(), r.PathValue("q")
	for key := range query {
		if !slices.Contains([]string{"name", "type", "status", "attributes"}, key) {
			return exchange.Refuse("MQWB9104E", "the query parameter %s is not supported: use name, type, status and attributes, or runCommandJSON",
				exchange.Clip(key))
		}
	}
	object, known := queueTypes[cmp.Or(query.Get("type"), "all")]
	switch {
	case !known:
		return exchange.Refuse("MQWB9104E", "type=%s: use one of %s",
			exchange.Clip(query.Get("type")), strings.Join(slices.Sorted(maps.Keys(queueTypes)), ", "))
	case named != "" && (query.Has("name") || strings.Contains(named, "*")):
		return exchange.Refuse("MQWB9104E", "give either a full name in the path, or a pattern in the query parameter name")
	}
	attributes, err := selectFields(queueFields, "attributes", query.Get("attributes"))
	if err != nil {
		return err
	}
	status, err := selectFields(queueStatusFields, "status", query.Get("status"))
	if err != nil {
		return err
	}
	pattern, shown := cmp.Or(named, query.Get("name"), "*"), "type"
	if len(attributes) > 0 {
		shown = "all"
	}
	list := s.newJSONList("queue")
	defer list.free()
	var statusOf map[string]json.RawMessage
	var statusErr error
	err = s.display(r, mqsc.JSONCommand{Qualifier: object, Name: pattern, ResponseParameters: []string{shown}}, func(row displayRow) {
		if list.length == 0 && len(status) > 0 {
			statusOf, statusErr = s.queueStatuses(r, pattern, status)
		}
		queue := resource{"name": row["QUEUE"], "type": strings.ToLower(strings.TrimPrefix(row["TYPE"], "Q"))}
		queue.fill(attributes, row)
		if encoded, found := statusOf[row["QUEUE"]]; found {
			queue["status"] = encoded
		}
		list.add(queue)
	})
	if err := cmp.Or(err, statusErr); err != nil {
		return err
	}
	if list.length == 0 && named != "" {
		return mqi.E("DISPLAY QUEUE", exchange.Clip(named), mqi.MQRC_UNKNOWN_OBJECT_NAME)
	}
	return list.send(w, "")
}

// queueStatuses returns the status object of each matching queue. DISPLAY QSTATUS holds all its rows at once, so requests with a
// generic name take turns.
func (s *Server) queueStatuses(r *http.Request, pattern string, fields []field) (map[string]json.RawMessage, error) {
	if strings.Contains(pattern, "*") {
		select {
		case s.statusTurn <- struct{}{}:
			defer func() { <-s.statusTurn }()
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	statusOf := map[string]json.RawMessage{}
	err := s.display(r, mqsc.JSONCommand{Qualifier: "qstatus", Name: pattern, ResponseParameters: []string{"all"}}, func(row displayRow) {
		queue := resource{}
		queue.fill(fields, row)
		if status, found := queue["status"]; found {
			statusOf[row["QUEUE"]], _ = json.Marshal(status) // it has only strings and integers
		}
	})
	return statusOf, err
}
