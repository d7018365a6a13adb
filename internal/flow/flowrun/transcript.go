package flowrun

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	maxTranscript = 256 << 20 // bytes
	shownOfFailed = 200       // entries of a run that has failed, whose flows may have looped
)

// entry is one event of the transcript.
type entry struct {
	at      time.Duration
	atEnd   bool
	head    string
	lines   []string
	isNote  bool // an error, a warning or a trace. It may have a place in the ESQL, and may be repeated by a retry
	isFault bool // a web reply with status 500, which may have such a place too
	repeats int
}

// transcript is the part of a runner that collects the entries.
type transcript struct {
	list      []*entry
	size      int
	closed    bool
	turnStart int               // the length of list when the current thread got its turn
	notes     map[string]*entry // since the last message
	ownPut    string            // the role of the message that the runner is putting
}

func (r *runner) add(e *entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addLocked(e)
}

// addLocked appends an entry. A note that repeats one since the last message is only counted, unless the run shows its steps.
func (r *runner) addLocked(e *entry) {
	if r.closed || r.Err != nil {
		return
	}
	e.at, e.head = r.clock.elapsed(), r.maskKeysLocked(e.head)
	for i, line := range e.lines {
		e.lines[i] = r.maskKeysLocked(line)
	}
	text := e.head + "\n" + strings.Join(e.lines, "\n")
	switch {
	case !e.isNote || r.Steps != NoSteps:
		r.notes = nil
	case r.notes[text] != nil:
		r.notes[text].repeats++
		return
	case r.notes == nil:
		r.notes = map[string]*entry{text: e}
	default:
		r.notes[text] = e
	}
	r.list, r.size = append(r.list, e), r.size+len(text)+100
	if r.size > maxTranscript {
		r.Err = fmt.Errorf("the transcript is longer than %d MiB; does a loop never end?", maxTranscript>>20)
	}
}

// Note implements flow.Spy.
func (r *runner) Note(flow, node, kind, text string) {
	e := &entry{head: fmt.Sprintf("%s %s %s:", flow, node, kind), isNote: true, lines: bodyLines([]byte(strings.TrimSuffix(text, "\n")))}
	if len(e.lines) == 1 || len(e.lines) > 1 && kind != "trace" {
		e.head, e.lines = e.head+" "+e.lines[0], e.lines[1:]
	}
	r.add(e)
}

// addMessage adds a put or a publication. The MQMD fields that have their usual values are left out.
func (r *runner) addMessage(destination string, md mqi.MD, body []byte) {
	e := &entry{head: destination}
	show := func(applies bool, format string, args ...any) {
		if applies {
			e.head += " " + fmt.Sprintf(format, args...)
		}
	}
	if md.Format == mqi.MQFMT_XMIT_Q_HEADER {
		if h, rest, err := mqi.ParseXQH(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}); err == nil {
			show(true, "for=%s@%s", h.RemoteQName, h.RemoteQMgrName)
			md, body = h.MD, rest
		}
	}
	dead, body := removeDeadLetterHeader(&md, body)
	if dead != nil {
		show(true, "deadletter=%d for=%s", dead.Reason, dead.DestQName)
	}
	properties, body, _ := mqi.SplitProps(&md, body, false) // a malformed header stays in the body
	show(!md.MsgID.IsZero(), "msgid=%X", md.MsgID[:])
	show(!md.CorrelID.IsZero(), "correlid=%X", md.CorrelID[:])

	r.mu.Lock()
	defer r.mu.Unlock()
	if role := r.ownPut; role != "" {
		r.ownPut, e.head = "", e.head+" ("+role+")"
		r.addLocked(e)
		return
	}
	show(!md.GroupID.IsZero(), "groupid=%X seq=%d", md.GroupID[:], md.MsgSeqNumber)
	show(md.ReplyToQ != "", "replyto=%s", strings.TrimSuffix(strings.TrimSuffix(md.ReplyToQ+"@"+md.ReplyToQMgr, "@"+r.QMgr), "@"))
	show(!slices.Contains([]int32{mqi.MQMT_DATAGRAM, mqi.MQMT_REQUEST, mqi.MQMT_REPLY}, md.MsgType), "type=%d", md.MsgType)
	show(md.Persistence == mqi.MQPER_NOT_PERSISTENT, "nonpersistent")
	show(md.Priority > 0, "priority=%d", md.Priority)
	show(md.Expiry != mqi.MQEI_UNLIMITED, "expiry=%d", md.Expiry)
	show(md.Report != 0, "report=%d", md.Report)
	show(md.Feedback != 0, "feedback=%d", md.Feedback)
	show(md.Format != mqi.MQFMT_STRING, "format=%q", md.Format)
	show(md.CodedCharSetID > 0 && md.CodedCharSetID != 1208, "ccsid=%d", md.CodedCharSetID)
	for _, p := range properties {
		if p.Name == message.StatusProperty {
			status, _ := p.Value.Convert(mqi.MQTYPE_STRING)
			show(true, "status=%s", status.Text)
		}
	}
	for _, p := range properties {
		if strings.HasPrefix(p.Name, message.ResponsePrefix) {
			continue
		}
		value, _ := p.Value.Convert(mqi.MQTYPE_STRING)
		if p.Value.Type == mqi.MQTYPE_BYTE_STRING {
			value.Text = fmt.Sprintf("%X", p.Value.Bytes)
		} else if p.Value.Type == mqi.MQTYPE_STRING {
			value.Text = strconv.Quote(value.Text)
		}
		show(true, "property:%s=%s", p.Name, value.Text)
	}
	if charset, known := mqi.LookupCharset(md.CodedCharSetID, md.Encoding); known && md.Format == mqi.MQFMT_STRING {
		if text, valid := charset.Decode(body); valid {
			body = []byte(text)
		}
	}
	if request, err := httpcall.DecodeRecord(md.Format, body); err == nil {
		body = request.Text()
	}
	e.lines = bodyLines(body)
	r.addLocked(e)
}

// describeHeader lists the headers of a web reply or a call, except those that the server always adds.
func describeHeader(header http.Header) (text string) {
	always := strings.Fields("Content-Length Content-Security-Policy X-Content-Type-Options Cache-Control")
	for _, name := range slices.Sorted(maps.Keys(header)) {
		if !slices.Contains(always, name) {
			text += fmt.Sprintf(" %s=%q", name, strings.Join(header[name], ", "))
		}
	}
	return text
}

// bodyLines shows text as it is, and anything else in hexadecimal. It spells out the white space that an editor would trim.
func bodyLines(body []byte) []string {
	if len(body) == 0 {
		return nil
	}
	if !utf8.Valid(body) || slices.Contains(body, 0) {
		return []string{fmt.Sprintf("X'%X'", body)}
	}
	text := textfile.EscapeLines(strings.ReplaceAll(string(body), "\r", `\r`))
	if rest, found := strings.CutSuffix(text, "\n"); found {
		text = rest + `\n`
	}
	return strings.Split(strings.TrimSuffix(trailingSpace.Replace(text+"\n"), "\n"), "\n")
}

var trailingSpace = strings.NewReplacer(" \n", `\x20`+"\n", "\t\n", `\t`+"\n")

// aggregation is one that is open.
type aggregation struct {
	name    string
	id      mqi.ID
	awaited []aggr.Request
}

func (a *aggregation) lacks() string {
	var folders []string
	for _, request := range a.awaited {
		folders = append(folders, request.Folder)
	}
	return listed("without a stored reply", folders)
}

func listed(label string, folders []string) string {
	if len(folders) == 0 {
		return ""
	}
	return "; " + label + ": " + strings.Join(folders, ", ")
}

// Opened implements aggr.Observer.
func (r *runner) Opened(name string, c *aggr.Control) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.aggregations = append(r.aggregations, &aggregation{name, c.ID, slices.Clone(c.Requests)})
	if c.Deadline != 0 {
		r.lastDue = max(r.lastDue, time.UnixMilli(c.Deadline).Sub(r.Now))
	}
}

// Replied implements aggr.Observer.
func (r *runner) Replied(name string, replyID mqi.ID, _ time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.aggregations {
		if i := slices.IndexFunc(a.awaited, func(q aggr.Request) bool { return q.ReplyID == replyID }); i >= 0 && a.name == name {
			a.awaited = slices.Delete(a.awaited, i, i+1)
			return
		}
	}
}

var endings = map[aggr.Result]string{aggr.Completed: "completed", aggr.TimedOut: "timed out", aggr.Poisoned: "was given up"}

// Ended implements aggr.Observer. It is called after the commit, but its entry belongs before the result.
func (r *runner) Ended(o *aggr.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.aggregations, func(a *aggregation) bool { return a.id == o.ID })
	if i < 0 || r.closed {
		return
	}
	head := "aggregation " + r.aggregations[i].name + " " + endings[o.Result] +
		listed("missing", o.Missing) + listed("arrived but not used", o.Unused)
	r.aggregations = slices.Delete(r.aggregations, i, i+1)
	r.list = slices.Insert(r.list, r.turnStart, &entry{at: r.clock.elapsed(), head: head})
}

// Transcript returns what has happened. Without places it has no ESQL line numbers, so that an edit elsewhere does not change it.
func (r *Result) Transcript(places bool) string {
	entries := r.entries
	if r.Err != nil {
		entries = entries[:min(len(entries), shownOfFailed)]
	}
	var b strings.Builder
	for _, e := range entries {
		when, head := e.at.String(), textfile.Escape(e.head)
		if e.atEnd {
			when = "end"
		}
		if e.isNote && !places {
			head = esqlPlace.ReplaceAllString(head, "$1$2")
		}
		if e.repeats > 0 {
			head += fmt.Sprintf(" (%d times)", e.repeats+1)
		}
		b.WriteString(when + " " + head + "\n")
		for _, line := range e.lines {
			if e.isFault && !places {
				line = faultPlace.ReplaceAllString(line, "$1")
			}
			b.WriteString(strings.TrimRight("  "+line, " ") + "\n")
		}
	}
	if len(entries) < len(r.entries) {
		fmt.Fprintf(&b, "(%d more entries)\n", len(r.entries)-len(entries))
	}
	return r.ids.mask(b.String())
}

// esqlPlace matches the line and column at the start of a note.
var esqlPlace = regexp.MustCompile(`^(\S+ \S+ (?:error|path warning): [^:]*):\d+:\d+(: )`)

// faultPlace matches those in the body of a fault.
var faultPlace = regexp.MustCompile(`( failed at [^:]*):\d+:\d+`)

// identifiers finds what the queue manager and ESQL have generated.
type identifiers struct {
	pattern *regexp.Regexp
	given   [][]byte // the scripts and bodies. A UUID that is in one of them is data
	masks   []*regexp.Regexp
}

// idPrefix is the start of every generated MsgId, CorrelId and GroupId.
func idPrefix(manager string) string { return fmt.Sprintf("AMQ %-12.12s", manager) }

func newIdentifiers(spec *Spec) identifiers {
	prefix := idPrefix(spec.QMgr)
	ids := identifiers{masks: spec.Masks, pattern: regexp.MustCompile(fmt.Sprintf(
		`( msgid=)?((?i:%X[0-9a-f]{16}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})|%s[A-Za-z0-9+/]{12})`,
		prefix, regexp.QuoteMeta(base64.StdEncoding.EncodeToString([]byte(prefix[:15])))))}
	for _, s := range spec.Scripts {
		ids.given = append(ids.given, s.Text)
	}
	for _, in := range spec.Inputs {
		ids.given = append(ids.given, in.Body)
	}
	for _, b := range spec.BackEnds {
		ids.given = append(ids.given, b.Body)
	}
	for _, s := range spec.Services {
		ids.given = append(ids.given, s.Body)
	}
	return ids
}

// mask numbers the identifiers in order of appearance, so that equal ones stay equal. It leaves out a MsgId that nothing refers to.
func (ids identifiers) mask(text string) string {
	if ids.pattern == nil {
		return text
	}
	keyOf := func(match string) string {
		id := strings.TrimPrefix(match, " msgid=")
		if raw, err := base64.StdEncoding.DecodeString(id); err == nil && len(raw) == len(mqi.ID{}) {
			return fmt.Sprintf("%X", raw)
		}
		return strings.ToUpper(id)
	}
	uses, names := map[string]int{}, map[string]string{}
	for _, match := range ids.pattern.FindAllString(text, -1) {
		uses[keyOf(match)]++
	}
	given := map[string]bool{}
	for _, data := range ids.given {
		for _, match := range ids.pattern.FindAll(data, -1) {
			given[keyOf(string(match))] = strings.Contains(string(match), "-")
		}
	}
	text = ids.pattern.ReplaceAllStringFunc(text, func(match string) string {
		key, label := keyOf(match), ""
		if strings.HasPrefix(match, " msgid=") {
			label = " msgid="
		}
		switch {
		case given[key]:
			return match
		case label != "" && uses[key] == 1:
			return ""
		case names[key] == "":
			names[key] = fmt.Sprintf("<id%d>", len(names)+1)
		}
		return label + names[key]
	})
	for _, mask := range ids.masks {
		text = mask.ReplaceAllLiteralString(text, "<masked>")
	}
	return text
}
