package channel

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// row maps the keywords of DISPLAY CHSTATUS to their values.
type row = map[string]string

func decimal[T int | int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

func pair(v string) string { return v + attr.ListSep + v }

func matches(pattern, name string) bool {
	prefix, generic := strings.CutSuffix(pattern, "*")
	return pattern == "" || pattern == name || generic && strings.HasPrefix(name, prefix)
}

// matchesConnName ignores the port if either side lacks one.
func matchesConnName(pattern, name string) bool {
	return matches(pattern, name) || executor.SameHost(pattern, name) || executor.SameHost(name, pattern)
}

// StatusRows returns the message channels' rows for DISPLAY CHSTATUS.
func (e *Engine) StatusRows(r *executor.Request) (rows []map[string]string) {
	c := r.Command()
	for _, ch := range e.all() {
		// An automatic cluster sender has no object; authority over the queue manager covers it.
		if !matches(c.Name, ch.name) || e.lookup(objdef.ClassChannel, ch.name) != nil && len(r.List(ch.name, objdef.ClassChannel)) == 0 {
			continue
		}
		if c.Has("SAVED") {
			rows = append(rows, e.savedRows(ch)...)
		} else if d := e.commandTarget(ch.name); d != nil {
			for _, i := range e.instances(ch) {
				rows = append(rows, e.currentRow(ch, d, &i))
			}
		}
	}
	conn, queue := strings.TrimSpace(command.ParamOf(c, "CONNAME")), strings.TrimSpace(command.ParamOf(c, "XMITQ"))
	return slices.DeleteFunc(rows, func(r row) bool { return !matchesConnName(conn, r["CONNAME"]) || !matches(queue, r["XMITQ"]) })
}

func (e *Engine) savedRows(ch *channel) (rows []row) {
	states := map[string]State{}
	for _, i := range e.instances(ch) {
		states[i.partner.QMgr] = i.state
	}
	for _, record := range e.savedOf(ch) {
		r := commonRow(ch, record, batchMark{})
		r["SAVED"], r["STATUS"] = "YES", string(cmp.Or(states[record.Partner], states[""], Inactive))
		rows = append(rows, r)
	}
	return rows
}

// commonRow holds the fields of both saved and current status.
func commonRow(ch *channel, saved syncRecord, open batchMark) row {
	current := cmp.Or(saved.Doubt, open, batchMark{LUWID: saved.Last.LUWID, Seq: saved.Last.Seq})
	r := row{"CHANNEL": ch.name, "CHLTYPE": string(saved.Type), "CONNAME": saved.ConnName, "RQMNAME": saved.Partner,
		"INDOUBT": objdef.YesNo(saved.inDoubt()), "LSTLUWID": saved.Last.LUWID.String(), "LSTSEQNO": decimal(saved.Last.Seq),
		"CURLUWID": current.LUWID.String(), "CURSEQNO": decimal(current.Seq), "CURMSGS": decimal(current.Messages)}
	if saved.Type.sends() {
		r["XMITQ"] = saved.XmitQ
	}
	return r
}

// recordOf returns the saved status that belongs to an instance, which may not know its partner yet.
func (e *Engine) recordOf(ch *channel, t chlType, partner string) syncRecord {
	if t.sends() {
		if r, inDoubt := e.inDoubt(ch); inDoubt {
			return r
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if partner == "" && len(ch.saved) == 1 {
		return slices.Collect(maps.Values(ch.saved))[0]
	}
	return ch.saved[partner]
}

func (e *Engine) currentRow(ch *channel, d *definition, i *instance) row {
	saved := e.recordOf(ch, d.typ, i.partner.QMgr)
	saved.Type, saved.Partner = d.typ, cmp.Or(i.partner.QMgr, saved.Partner, d.partner)
	saved.ConnName, saved.XmitQ = cmp.Or(i.connName, d.text("CONNAME")), cmp.Or(i.xmitQ, d.xmitQ)
	r := commonRow(ch, saved, i.open)
	maps.Copy(r, row{"CURRENT": "YES", "STATUS": string(i.state), "SUBSTATE": i.substate(d.typ, saved.inDoubt()),
		"STOPREQ": objdef.YesNo(i.state == Stopping), "MCASTAT": "NOT RUNNING", "MONCHL": e.monitoring(d),
		"MSGS": decimal(i.messages), "BATCHES": decimal(i.batches),
		"CHSTADA": objdef.DateOrBlank(i.started), "CHSTATI": objdef.TimeOrBlank(i.started),
		"LSTMSGDA": objdef.DateOrBlank(i.lastMessage), "LSTMSGTI": objdef.TimeOrBlank(i.lastMessage)})
	if d.typ.sends() {
		short := d.number("SHORTRTY") - i.failures
		r["SHORTRTS"], r["LONGRTS"] = decimal(max(0, short)), decimal(max(0, d.number("LONGRTY")+min(0, short)))
	}
	if d.typ == typeClusterSender {
		r["XQMSGSA"] = decimal(e.qm.Backlog(saved.XmitQ, CorrelID(ch.name)).Messages)
	}
	if i.session != nil {
		i.describeSession(r)
		describeTLS(r, i.session.secure)
		if r["MONCHL"] != "OFF" {
			i.describeMonitoring(r, d.typ)
		}
		return r
	}
	maps.Copy(r, row{"BYTSSENT": "0", "BYTSRCVD": "0", "BUFSSENT": "0", "BUFSRCVD": "0", "XBATCHSZ": pair("0"), "COMPRATE": pair("0")})
	if d.typ.sends() {
		r["NETTIME"], r["XQTIME"] = pair("0"), pair("0")
	}
	return r
}

func (i *instance) substate(t chlType, inDoubt bool) string {
	switch {
	case i.session == nil && (i.state == Binding || i.state == Requesting):
		return "NETCONNECT"
	case i.session == nil:
		return ""
	case i.state == Binding:
		return "RESYNCH"
	case i.state == Paused:
		return "MQPUT"
	case !t.sends():
		return "RECEIVE"
	case inDoubt:
		return "ENDBATCH"
	}
	return "MQGET"
}

func (i *instance) describeSession(r row) {
	s, l := i.session, i.session.link
	split := min(len(product), len(s.peer.product))
	maps.Copy(r, row{"MCASTAT": "RUNNING", "MCAUSER": s.user.User, "JOBNAME": fmt.Sprintf("%08X%08X", os.Getpid(), i.agent.job),
		"BATCHSZ": decimal(s.batchSize), "HBINT": decimal(int(s.heartbeat.Seconds())), "NPMSPEED": "NORMAL",
		"COMPHDR": pair("NONE"), "COMPMSG": pair(s.compression.word), "LOCLADDR": connName(l.nc.LocalAddr()),
		"BYTSSENT": decimal(l.bytesOut.Load()), "BYTSRCVD": decimal(l.bytesIn.Load()),
		"BUFSSENT": decimal(l.framesOut.Load()), "BUFSRCVD": decimal(l.framesIn.Load()),
		"RPRODUCT": s.peer.product[:split], "RVERSION": s.peer.product[split:]})
	if s.fast {
		r["NPMSPEED"] = "FAST"
	}
}

func describeTLS(r row, st *tls.ConnectionState) {
	r["SECPROT"], r["SSLCIPH"], r["SSLPEER"], r["SSLCERTI"] = "NONE", "", "", ""
	if st == nil {
		return
	}
	r["SECPROT"], r["SSLCIPH"] = "TLSV12", auth.CipherSpecOf(st.Version, st.CipherSuite)
	if st.Version == tls.VersionTLS13 {
		r["SECPROT"] = "TLSV13"
	}
	if certs := st.PeerCertificates; len(certs) > 0 {
		r["SSLPEER"], r["SSLCERTI"] = auth.SubjectOf(certs[0]).String(), auth.NameOf(certs[0].Issuer).String()
	}
}

func (i *instance) describeMonitoring(r row, t chlType) {
	transferred := i.session.link.bytesIn.Load()
	if t.sends() {
		transferred = i.session.link.bytesOut.Load()
		r["NETTIME"], r["XQTIME"] = i.netTime.String(), i.queueTime.String()
	}
	r["XBATCHSZ"], r["COMPRATE"] = i.batchSize.String(), pair(decimal(100*max(0, i.bytes-transferred)/max(1, i.bytes)))
}

// monitoring returns the MONCHL in effect.
func (e *Engine) monitoring(d *definition) string {
	switch own, all := d.text("MONCHL"), e.qm.QmgrDef().Get("MONCHL"); {
	case all == "NONE":
		return "OFF"
	case own == "QMGR":
		return all
	default:
		return own
	}
}
