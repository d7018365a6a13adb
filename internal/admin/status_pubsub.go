package admin

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// displayPubsub runs DISPLAY PUBSUB. A provider adds the parent and the children.
func (x *exec) displayPubsub() *attr.Reply {
	m := x.m
	typ, ok := x.c.Get("TYPE")
	if !ok || typ == "" {
		typ = "ALL"
	}
	qm := m.QmgrDef()
	q := command.Select(x.c, []string{"TYPE", "QMNAME", "STATUS"}, nil)
	var rows []map[string]string
	if typ == "ALL" || typ == "LOCAL" {
		status := map[string]string{"DISABLED": "INACTIVE", "COMPAT": "COMPAT"}[qm.Get("PSMODE")]
		if status == "" {
			status = "ACTIVE"
		}
		topics, subs := m.TreeCounts()
		rows = append(rows, map[string]string{"TYPE": "LOCAL", "QMNAME": m.Name(), "STATUS": status,
			"SUBCOUNT": strconv.Itoa(subs), "TPCOUNT": strconv.Itoa(topics)})
	}
	return command.OrElse(x.showRows("PUBSUB", q, rows), command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNotFound, m.Name()))
}

// displayTpstatus runs DISPLAY TPSTATUS. Rows are made page by page while they are walked.
func (x *exec) displayTpstatus() *attr.Reply {
	f, err := pubsub.ParseFilter(x.c.Name, pubsub.SchemeTopic)
	if err != nil {
		return executor.TopicRefused(err, x.c.Name)
	}
	typ, kind := pubsub.StatusTopic, attr.Kind("TPSTATUS TYPE(TOPIC)")
	switch t, _ := x.c.Get("TYPE"); t {
	case "SUB":
		typ, kind = pubsub.StatusSub, "TPSTATUS TYPE(SUB)"
	case "PUB":
		typ, kind = pubsub.StatusPub, "TPSTATUS TYPE(PUB)"
	}
	if refusal := x.checkTpstatusType(kind); refusal != nil {
		return refusal
	}
	q := command.Select(x.c, []string{"TOPICSTR"}, nil) // TYPE is not shown, other than by QSTATUS
	var wanted func(*pubsub.Row) bool
	if typ == pubsub.StatusTopic && len(x.providers) == 0 { // a provider may change the value that WHERE tests
		wanted = topicFilter(x.c.Where)
	}
	page := func(ctx context.Context, p pubsub.Page) (*attr.Reply, pubsub.Page) {
		for !p.Done() && ctx.Err() == nil {
			var found []pubsub.Row
			found, p = x.m.TopicStatus(f, typ, p)
			var rows []map[string]string
			for i := range found {
				if wanted == nil || wanted(&found[i]) {
					rows = append(rows, tpRow(&found[i], typ))
				}
			}
			if r := x.showRows(kind, q, rows); r != nil {
				return r, p
			}
		}
		return nil, p
	}
	first, p := page(x.Context(), pubsub.Page{})
	if err := x.Context().Err(); err != nil {
		return command.Interrupted(err)
	}
	if first == nil {
		return command.Failed(mqi.MQRCCF_TOPIC_STRING_NOT_FOUND, command.MsgNoTopicStatus, x.c.Name)
	}
	reader := context.Background()
	return &attr.Reply{StopWith: func(ctx context.Context) { reader = ctx }, Rows: func(yield func(attr.Row) bool) {
		for r := first; r != nil; r, p = page(reader, p) {
			for row := range r.Rows {
				if !yield(row) {
					return
				}
			}
		}
	}}
}

// checkTpstatusType refuses a filter on an attribute that only another TYPE has, because it could match nothing.
func (x *exec) checkTpstatusType(kind attr.Kind) *attr.Reply {
	if x.c.Where == nil {
		return nil
	}
	key := x.c.Where.Key
	has := func(kind attr.Kind, key string) bool {
		schema, _ := attr.SchemaOf(kind)
		_, found := schema.Index(key)
		return found
	}
	var types []string
	for _, typ := range []string{"TYPE(TOPIC)", "TYPE(SUB)", "TYPE(PUB)"} {
		if has(attr.Kind("TPSTATUS "+typ), key) {
			types = append(types, typ)
		}
	}
	if len(types) > 0 && !has(kind, key) {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, x.c.Name, key+" needs "+strings.Join(types, " or "))
	}
	return nil
}

// tpRow is one block of DISPLAY TPSTATUS by keyword.
func tpRow(r *pubsub.Row, typ pubsub.StatusType) map[string]string {
	switch typ {
	case pubsub.StatusSub:
		row := subStatusRow(r.Sub, r.NumMsgs, r.LastMsg, r.Resumed)
		row["TOPICSTR"] = r.Topic
		return row
	case pubsub.StatusPub:
		return map[string]string{"TOPICSTR": r.Topic, "ACTCONN": connText(r.Conn), "LPUBDATE": objdef.DateOrBlank(r.LastPub),
			"LPUBTIME": objdef.TimeOrBlank(r.LastPub), "MCASTREL": "0" + attr.ListSep + "0", "NUMPUBS": strconv.FormatInt(r.NumPubs, 10)}
	}
	row := make(map[string]string, len(topicValues))
	for key, value := range topicValues {
		row[key] = value(r)
	}
	return row
}

// connText is a connection id as ACTCONN shows it: zeros when nobody is connected.
func connText(id string) string {
	if id == "" {
		return strings.Repeat("0", 48)
	}
	return id
}

func subStatusRow(s *pubsub.Sub, msgs int64, last, resumed time.Time) map[string]string {
	return map[string]string{
		"SUB": s.Name, "SUBID": qmgr.HexID(s.ID), "ACTCONN": connText(s.Conn()), "DURABLE": objdef.YesNo(s.Durable), "LMSGDATE": objdef.DateOrBlank(last),
		"LMSGTIME": objdef.TimeOrBlank(last), "MCASTREL": "0" + attr.ListSep + "0", "NUMMSGS": strconv.FormatInt(msgs, 10),
		"RESMDATE": objdef.DateOrBlank(resumed), "RESMTIME": objdef.TimeOrBlank(resumed), "SUBTYPE": s.Type.String(), "SUBUSER": qmgr.SubUser(s),
		"TOPICSTR": s.Topic,
	}
}

// templateStatusRow is the status of SYSTEM.DEFAULT.SUB, which never receives a publication.
func templateStatusRow(d *objdef.Def) map[string]string {
	row := subStatusRow(&pubsub.Sub{}, 0, time.Time{}, time.Time{})
	row["SUB"] = d.Name
	for _, key := range []string{"SUBID", "DURABLE", "SUBTYPE", "SUBUSER", "TOPICSTR"} {
		row[key] = d.Get(key)
	}
	return row
}

// showsProxies reports whether a DISPLAY includes proxy subscriptions. A generic name alone means SUBTYPE(USER).
func showsProxies(c *attr.Command) bool {
	if typ := command.ParamOf(c, "SUBTYPE"); typ != "" {
		return typ != "USER"
	}
	return !strings.HasSuffix(c.Name, "*") || c.Where != nil && c.Where.Key == "SUBTYPE"
}

// displaySbstatus runs DISPLAY SBSTATUS.
func (x *exec) displaySbstatus() *attr.Reply {
	name, r := x.SubName()
	if r != nil {
		return r
	}
	durable, _ := x.c.Get("DURABLE")
	typ, _ := x.c.Get("SUBTYPE")
	q := command.Select(x.c, []string{"SUB", "SUBID"}, nil)
	proxies := showsProxies(x.c)
	rows := rowsFor(x.List(name, objdef.ClassSub), func(o *qmgr.Object) (row map[string]string) {
		switch s, d := o.Subscription(), o.Def(); {
		case s != nil:
			msgs, last, resumed := s.Counters()
			row = subStatusRow(s, msgs, last, resumed)
		case d != nil && d.Name == qmgr.TemplateSub:
			row = templateStatusRow(d)
		default:
			return nil
		}
		if durable != "" && durable != "ALL" && row["DURABLE"] != durable {
			return nil
		}
		if typ != "" && typ != "ALL" && typ != "USER" && row["SUBTYPE"] != typ || row["SUBTYPE"] == "PROXY" && !proxies {
			return nil
		}
		return row
	})
	return command.OrElse(x.showMany("SBSTATUS", q, rows), command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNoSubStatus, name))
}
