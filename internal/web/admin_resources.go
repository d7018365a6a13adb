package web

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/paths"
)

// The read-only qmgr and queue resources of IBM's REST API. They run DISPLAY commands as the caller, whose authority applies.

// display returns the rows of a DISPLAY command. It returns none if nothing matches.
func (s *Server) display(r *http.Request, object, name string, parameters map[string]any, attributes ...string) (rows []displayRow, err error) {
	cmd, syntaxErr := mqsc.FromJSON(mqsc.JSONCommand{Command: "display", Qualifier: object, Name: name, Parameters: parameters,
		ResponseParameters: attributes})
	if syntaxErr != nil {
		return nil, refuse("MQWB9104E", "%s", syntaxErr.Text)
	}
	reply := executor.For(s.opt.Manager).Execute(r.Context(), cmd, identityOf(r))
	switch rc := mqi.RC(reply.RC); {
	case rc == mqi.MQRC_UNKNOWN_OBJECT_NAME, rc == mqi.MQRCCF_Q_STATUS_NOT_FOUND:
		return nil, nil
	case reply.Failed():
		return nil, mqi.E(cmd.Verb+" "+cmd.Object, name, rc)
	case reply.Rows == nil:
		return nil, nil
	}
	for row := range reply.Rows {
		values := make(displayRow, len(row.Items))
		for _, item := range row.Items {
			values[item.Key] = strings.TrimSpace(item.Val)
		}
		rows = append(rows, values)
	}
	return rows, nil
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
		return refuse("MQWB9104E", "state=%s: use one of %s", clip(wanted), strings.Join(qmgrStates, ", "))
	}
	if wanted != "" && wanted != state {
		writeJSON(w, http.StatusOK, map[string][]resource{"qmgr": {}})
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
	writeJSON(w, http.StatusOK, map[string][]resource{"qmgr": {entry}})
	return nil
}

// qmgrStatus returns the row of DISPLAY QMSTATUS, but with the STATUS of publish/subscribe.
func (s *Server) qmgrStatus(r *http.Request) (displayRow, error) {
	manager, err := s.display(r, "qmstatus", "", nil)
	if err != nil {
		return nil, err
	}
	pubsub, err := s.display(r, "pubsub", "", map[string]any{"type": "local"})
	if err != nil {
		return nil, err
	}
	row := displayRow{}
	for _, part := range slices.Concat(manager, pubsub) {
		maps.Copy(row, part)
	}
	return row, nil
}

var queueTypes = map[string]string{"all": "queue", "local": "qlocal", "alias": "qalias", "remote": "qremote", "model": "qmodel", "cluster": "qcluster"}

// getQueueResource serves the queue resource of version 1, with or without a name.
func (s *Server) getQueueResource(w http.ResponseWriter, r *http.Request) error {
	query, named := r.URL.Query(), r.PathValue("q")
	for key := range query {
		if !slices.Contains([]string{"name", "type", "status", "attributes"}, key) {
			return refuse("MQWB9104E", "the query parameter %s is not supported: use name, type, status and attributes, or runCommandJSON", clip(key))
		}
	}
	object, known := queueTypes[cmp.Or(query.Get("type"), "all")]
	switch {
	case !known:
		return refuse("MQWB9104E", "type=%s: use one of %s", clip(query.Get("type")), strings.Join(slices.Sorted(maps.Keys(queueTypes)), ", "))
	case named != "" && (query.Has("name") || strings.Contains(named, "*")):
		return refuse("MQWB9104E", "give either a full name in the path, or a pattern in the query parameter name")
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
	queues, err := s.display(r, object, pattern, nil, shown)
	if err != nil {
		return err
	}
	if len(queues) == 0 && named != "" {
		return mqi.E("DISPLAY QUEUE", clip(named), mqi.MQRC_UNKNOWN_OBJECT_NAME)
	}
	statusOf := map[string]displayRow{}
	if len(status) > 0 && len(queues) > 0 {
		rows, err := s.display(r, "qstatus", pattern, nil, "all")
		if err != nil {
			return err
		}
		for _, row := range rows {
			statusOf[row["QUEUE"]] = row
		}
	}
	list := make([]resource, len(queues))
	for i, row := range queues {
		list[i] = resource{"name": row["QUEUE"], "type": strings.ToLower(strings.TrimPrefix(row["TYPE"], "Q"))}
		list[i].fill(attributes, row)
		list[i].fill(status, statusOf[row["QUEUE"]])
	}
	writeJSON(w, http.StatusOK, map[string][]resource{"queue": list})
	return nil
}
