package web

import (
	"net/http"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// granted consults only the authority records. The creator of a dynamic queue has no right to the past of its name.
// It gets a record for a permanent one, and can keep that when it deletes the queue. So a user's own record for the exact name
// counts only for a predefined queue.
func (s *Server) granted(id auth.Identity, need access.Need) bool {
	own := "AUTHREC PROFILE(" + need.Name + ") " + auth.Principal + "(" + id.User + ")"
	lacks, by := s.opt.Manager.Access().Missing(&id, &need)
	if need.Type != "QUEUE" || !slices.Contains(by, own) || s.isPredefined(need.Name) {
		return lacks == 0
	}
	id.User = ""
	lacks, by = s.opt.Manager.Access().Missing(&id, &need)
	return lacks == 0 && !slices.Contains(by, own) // a directory's name for the user can lead to the record too
}

func (s *Server) isPredefined(queue string) bool {
	o := s.opt.Manager.Lookup(qmgr.ClassQueue, queue)
	if o == nil {
		return false
	}
	d := o.Def()
	return d != nil && (d.Kind != "QLOCAL" || d.Get("DEFTYPE") == "PREDEFINED")
}

// historyQuery reads the parameters, and limits the query to what the caller may see.
func (s *Server) historyQuery(r *http.Request) (history.Query, error) {
	q, err := history.ParseQuery(r.URL.Query())
	if err != nil {
		return q, exchange.Refuse("MQWB9104E", "%v", err)
	}
	q.MaxBytes = min(s.opt.Manager.Alarm.Rows(history.EventBytes), history.MaxAnswerBytes/history.EventBytes) * history.EventBytes
	if !exchange.IdentityOf(r).Admin {
		q, err = s.restrictHistory(r, q)
	}
	if err == nil && s.opt.History == nil {
		err = exchange.Refuse("MQWB9110E", "the history is off; remove Enabled=NO from the History stanza of qm.ini, and restart")
	}
	return q, err
}

// restrictHistory applies the authority of a caller who is not an administrator.
func (s *Server) restrictHistory(r *http.Request, q history.Query) (history.Query, error) {
	id, err := s.connectedIdentity(r)
	if err != nil {
		return q, err
	}
	q.Sees = func(queue, topic string) bool {
		if queue == "" { // as for MQSUB, any topic object at or above the topic string is enough
			return slices.ContainsFunc(s.opt.Manager.Subscriptions().TopicPath(topic), func(object string) bool {
				return s.granted(id, access.Need{Type: "TOPIC", Name: object, Topic: topic, Auth: auth.Subscribe})
			})
		}
		return s.granted(id, access.Need{Type: "QUEUE", Name: queue, Auth: auth.Browse})
	}
	switch {
	case q.Queue != "" && !q.IsGeneric() && !q.Sees(q.Queue, ""):
		return q, notAuthorized("user %s needs BROWSE authority over queue %s", id.User, exchange.Clip(q.Queue))
	case q.Queue == "" && r.URL.Path == api.DepthsPath && !s.opt.Manager.Access().HasQmgrAuthority(id, auth.Display):
		return q, notAuthorized("user %s needs DSP authority over queue manager %s", id.User, s.opt.Name)
	}
	return q, nil
}

// getHistory serves qmgrd history and the console.
func (s *Server) getHistory(w http.ResponseWriter, r *http.Request) error {
	q, err := s.historyQuery(r)
	if err != nil {
		return err
	}
	return s.historyGate.serve(w, r, func() (any, error) { return s.opt.History.Events(r.Context(), q) })
}

// getDepths serves qmgrd history --depth and the console.
func (s *Server) getDepths(w http.ResponseWriter, r *http.Request) error {
	q, err := s.historyQuery(r)
	if err != nil {
		return err
	}
	queues, err := q.DepthQueues()
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	id := exchange.IdentityOf(r)
	seesTopics := id.Admin || s.opt.Manager.Access().HasQmgrAuthority(id, auth.Display)
	return s.historyGate.serve(w, r, func() (any, error) {
		depths, err := s.opt.History.Depths(r.Context(), queues, q)
		if !seesTopics {
			depths.OmitTopics()
		}
		if q.Queue != "" {
			depths.Text = depths.Summary(time.UTC)
		}
		return depths, err
	})
}

// chartPoints returns the recent points with which a live chart of the console begins.
func (s *Server) chartPoints(r *http.Request, queues map[string]bool, period time.Duration) ([]history.Point, error) {
	if s.opt.History == nil {
		return nil, nil
	}
	return s.opt.History.Reader(r.Context()).Points(r.Context(), queues, s.opt.Clock.Now().Add(-period))
}

func (s *Server) mayBrowseAll(id auth.Identity, queues map[string]bool) bool {
	for name := range queues {
		if !id.Admin && !s.granted(id, access.Need{Type: "QUEUE", Name: name, Auth: auth.Browse}) {
			return false
		}
	}
	return true
}

func (s *Server) getQueueHistory(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	system, err := exchange.YesNoOf("system", q)
	if err != nil {
		return err
	}
	query := console.QueueQuery{Name: q.Get("name"), Match: exchange.Clip(q.Get("match")), System: system}
	queues, err := query.Names(r.Context(), s.opt.Manager)
	if err != nil {
		return err
	}
	if !s.mayBrowseAll(exchange.IdentityOf(r), queues) { // the total of the others would not be that of the page
		withheld := console.TrafficOf(nil)
		withheld.Restricted = true
		exchange.WriteJSON(w, http.StatusOK, withheld)
		return nil
	}
	return s.historyGate.serve(w, r, func() (any, error) {
		points, err := s.chartPoints(r, queues, time.Hour)
		return console.TrafficOf(points), err
	})
}

// getTopicHistory returns pairs of a time in Unix milliseconds and TPCOUNT.
func (s *Server) getTopicHistory(w http.ResponseWriter, r *http.Request) error {
	return s.historyGate.serve(w, r, func() (any, error) {
		points, err := s.chartPoints(r, nil, 24*time.Hour)
		counts := make([][2]int64, len(points))
		for i, p := range points {
			counts[i] = [2]int64{p.Time.UnixMilli(), int64(p.Topics)}
		}
		return counts, err
	})
}
