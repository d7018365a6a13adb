package web

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowdraw"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/version"
)

func (s *Server) getOverview(w http.ResponseWriter, r *http.Request) error {
	findings, err := s.diagnose(r, s.opt.Status(), s.channelStatuses())
	if err != nil {
		return err
	}
	exchange.WriteJSON(w, http.StatusOK, struct {
		console.Overview
		Version  string              `json:"version"`
		Findings []diagnosis.Finding `json:"findings,omitempty"`
	}{console.Summarize(s.opt.Manager, s.opt.Metrics, monitor.DiskSpace), version.Version, findings})
	return nil
}

func (s *Server) getQueues(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	limit, limitErr := exchange.PageLimit(r)
	offset, offsetErr := exchange.ParseInt("from", cmp.Or(q.Get("from"), "0"), 0, math.MaxInt32)
	system, systemErr := exchange.YesNoOf("system", q)
	if err := cmp.Or(limitErr, offsetErr, systemErr); err != nil {
		return err
	}
	order := cmp.Or(q.Get("sort"), "name")
	if order != "name" && order != "depth" && order != "bytes" && order != "age" && order != "rate" {
		return exchange.Refuse("MQWB9104E", "sort=%s: use name, depth, bytes, age or rate", exchange.Clip(order))
	}
	query := console.QueueQuery{Name: q.Get("name"), Match: exchange.Clip(q.Get("match")),
		System: system, Sort: order, History: s.opt.History, Offset: int(offset), Limit: limit, Admin: exchange.IdentityOf(r).Admin}
	page, err := console.Queues(r.Context(), s.opt.Examiner, query)
	if err != nil {
		return err
	}
	exchange.WriteJSON(w, http.StatusOK, page)
	return nil
}

func getAttributes(w http.ResponseWriter, r *http.Request) error {
	kind := r.URL.Query().Get("kind")
	attributes, found := console.Attributes(kind)
	if !found {
		return exchange.Refuse("MQWB9104E", "kind=%s: use a kind of object, such as QLOCAL or CHANNEL(SDR)", exchange.Clip(kind))
	}
	exchange.WriteJSON(w, http.StatusOK, attributes)
	return nil
}

// topicPage is the reply of /qmgrd/topics.
type topicPage struct {
	pubsub.Level
	Time          int64 `json:"time"` // Unix milliseconds
	Topics        int   `json:"topics"`
	Subscriptions int   `json:"subscriptions"`
	TreeLife      int   `json:"treeLife"`
}

func (s *Server) getTopics(w http.ResponseWriter, r *http.Request) error {
	limit, err := exchange.PageLimit(r)
	if err != nil {
		return err
	}
	q, m := r.URL.Query(), s.opt.Manager
	level, found := m.Topics().Level(pubsub.LevelQuery{Topic: q.Get("topic"), Root: !q.Has("topic"), From: q.Get("from"), Limit: limit})
	if !found {
		return exchange.Refuse("MQWB9130E", "topic %s is not in the topic tree", exchange.Clip(q.Get("topic")))
	}
	m.Topics().CountBranches(&level, !q.Has("topic"))
	m.Subscriptions().CountBacklogs(level.Self.Subscriptions)
	level.Explain(s.opt.Clock.Now())
	page := topicPage{Level: level, Time: s.opt.Clock.Now().UnixMilli(), TreeLife: int(m.QmgrDef().Int("TREELIFE"))}
	page.Topics, page.Subscriptions = m.TreeCounts()
	exchange.WriteJSON(w, http.StatusOK, page)
	return nil
}

func (s *Server) getErrorLog(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	limit, limitErr := exchange.PageLimit(r)
	before, beforeErr := exchange.ParseInt("from", cmp.Or(q.Get("from"), "0"), 0, math.MaxInt64)
	problemsOnly, problemsErr := exchange.YesNoOf("problems", q)
	if err := cmp.Or(limitErr, beforeErr, problemsErr); err != nil {
		return err
	}
	query := console.LogQuery{Before: before, Match: q.Get("match"), Problems: problemsOnly, Limit: limit}
	page, err := console.ReadLog(r.Context(), s.opt.ErrorLog, query)
	if errors.Is(err, fs.ErrNotExist) {
		return exchange.Refuse("MQWB9130E", "the error log does not exist")
	}
	if err != nil {
		return err
	}
	exchange.WriteJSON(w, http.StatusOK, page)
	return nil
}

func (s *Server) getFlowDrawing(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	flow, err := flowdraw.Load(func(c mqsc.JSONCommand) ([]json.RawMessage, error) { return s.displayRows(r, c) }, name)
	if errors.Is(err, flowdraw.ErrNoFlow) {
		return exchange.Refuse("MQWB9130E", "flow %s is not defined", exchange.Clip(name))
	}
	if err != nil {
		return err
	}
	theme := flowdraw.Light
	if r.URL.Query().Get("theme") == "dark" {
		theme = flowdraw.Dark
	}
	w.Header().Set("Content-Type", "image/svg+xml")
	_, _ = w.Write(flow.SVG(theme)) // fails only if the browser has gone
	return nil
}

// displayRows runs a DISPLAY command as the caller.
func (s *Server) displayRows(r *http.Request, c mqsc.JSONCommand) (rows []json.RawMessage, err error) {
	cmd, syntaxErr := mqsc.FromJSON(c)
	if syntaxErr != nil {
		return nil, exchange.Refuse("MQWB9104E", "%v", syntaxErr)
	}
	reply := executor.For(s.opt.Manager).Execute(r.Context(), cmd, exchange.IdentityOf(r))
	if reply.Rows == nil {
		return nil, nil
	}
	for row := range reply.Rows {
		text, err := json.Marshal(mqsc.JSONParameters(&row))
		if err != nil {
			return nil, err
		}
		rows = append(rows, text)
	}
	return rows, nil
}
