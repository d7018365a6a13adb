package flowrun

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Input is a message for a queue, or a web request.
type Input struct {
	Queue, Path string  // one is set. Path may have a query
	MD          *mqi.MD // of a captured message; nil makes a persistent request
	Body        []byte
	At          time.Duration
}

// BackEnd answers one request on a queue. Several for one queue answer in turn, and the last one repeats.
type BackEnd struct {
	Queue  string
	Silent bool
	Body   []byte
	After  time.Duration
}

// localQueue follows an alias. It returns nil if the name leads to no local queue.
func (r *runner) localQueue(name string) *qmgr.Queue {
	o := r.qm.Lookup(objdef.ClassQueue, name)
	if o != nil && o.Def() != nil && o.Def().Kind == "QALIAS" {
		o = r.qm.Lookup(objdef.ClassQueue, o.Def().Get("TARGET"))
	}
	if o == nil {
		return nil
	}
	return o.Queue
}

// observeQueues reports the committed puts on all queues but those in which the queue manager and the aggregations keep their state.
func (r *runner) observeQueues() {
	for _, o := range r.qm.List("*", objdef.ClassQueue) {
		name := o.Name
		shown := name == qmgr.LastResortQueue || name == "SYSTEM.DEFAULT.LOCAL.QUEUE" || strings.HasPrefix(name, "SYSTEM.MANAGED.")
		if o.Queue == nil || strings.HasPrefix(name, "SYSTEM.") && !shown {
			continue
		}
		label := name
		if s := r.qm.Subscriptions().OwnerOf(name); s != nil { // its queue has another name in every run
			label = "subscription " + s.Name
		}
		var backEnds []int
		for i, b := range r.BackEnds {
			if r.localQueue(b.Queue) == o.Queue {
				backEnds = append(backEnds, i)
			}
		}
		o.Queue.Observe(&qmgr.CommitObserver{Removed: func(*mqi.MD) {}, Missed: func() {}, Added: func(md *mqi.MD, body []byte) {
			r.addMessage(label, *md, body)
			if len(backEnds) > 0 {
				r.scheduleReply(name, backEnds, *md)
			}
		}})
	}
}

func (r *runner) scheduleInputs() {
	for i, in := range r.Inputs {
		r.schedule(event{in.At, i, func() error {
			if in.Path != "" {
				return r.post(in)
			}
			return r.putInput(in)
		}})
	}
}

func newMD(body []byte) mqi.MD {
	md := mqi.DefaultMD()
	md.Version, md.CodedCharSetID, md.Persistence = mqi.MQMD_VERSION_2, 1208, mqi.MQPER_PERSISTENT
	if utf8.Valid(body) {
		md.Format = mqi.MQFMT_STRING
	}
	return md
}

func (r *runner) putInput(in Input) error {
	md, body, options := newMD(in.Body), in.Body, int32(mqi.MQPMO_DEFAULT_CONTEXT)
	md.MsgType, md.ReplyToQ = mqi.MQMT_REQUEST, ReplyQueue
	if in.MD != nil {
		md, options = *in.MD, mqi.MQPMO_SET_ALL_CONTEXT
		_, body = removeDeadLetterHeader(&md, body)
		if md.ReplyToQ != "" {
			md.ReplyToQ, md.ReplyToQMgr = ReplyQueue, ""
		}
	}
	return r.put("input", mover.Destination{Queue: in.Queue}, md, options, body)
}

// removeDeadLetterHeader makes md describe what follows the header. It returns nil and the whole body if there is no intact one.
func removeDeadLetterHeader(md *mqi.MD, body []byte) (*mqi.DLH, []byte) {
	if md.Format != mqi.MQFMT_DEAD_LETTER_HEADER {
		return nil, body
	}
	h, rest, err := mqi.ParseDLH(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	if err != nil {
		return nil, body
	}
	md.Format, md.Encoding = h.Format, h.Encoding
	if h.CodedCharSetID > 0 {
		md.CodedCharSetID = h.CodedCharSetID
	}
	return &h, rest
}

// put puts a message of the runner's own. The transcript names it by its role, and leaves out its body.
func (r *runner) put(role string, to mover.Destination, md mqi.MD, options int32, body []byte) error {
	pmo := mqi.DefaultPMO()
	pmo.Options = options | mqi.MQPMO_NO_SYNCPOINT | mqi.MQPMO_SYNC_RESPONSE
	r.mu.Lock()
	r.ownPut = role
	r.mu.Unlock()
	err := mover.Failure(r.conn.Put1(r.ctx, to.Descriptor(), &md, &pmo, body))
	r.mu.Lock()
	r.ownPut = ""
	r.mu.Unlock()
	if err != nil {
		return fmt.Errorf("cannot put the %s on queue %s: %w", role, to.Queue, err)
	}
	return nil
}

// scheduleReply lets the next of a queue's back ends answer a request.
func (r *runner) scheduleReply(queue string, backEnds []int, request mqi.MD) {
	r.mu.Lock()
	i := backEnds[min(r.answered[queue], len(backEnds)-1)]
	r.answered[queue]++
	r.mu.Unlock()
	if b := r.BackEnds[i]; !b.Silent {
		r.schedule(event{r.clock.elapsed() + b.After, len(r.Inputs) + i, func() error { return r.reply(queue, request, b.Body) }})
	}
}

// reply takes a request from its queue and answers it, as a well-behaved server does.
func (r *runner) reply(queue string, request mqi.MD, body []byte) error {
	if request.ReplyToQ == "" {
		return fmt.Errorf("--reply %s: the message has no ReplyToQ; give its MQOUTPUT node REQUEST(YES) and REPLYQ", queue)
	}
	h, err := r.conn.Open(r.ctx, mover.Destination{Queue: queue}.Descriptor(), mqi.MQOO_INPUT_SHARED)
	if err == nil {
		_, err = mover.Get(r.ctx, r.conn, h, mover.Request{Options: mqi.MQGMO_NO_SYNCPOINT, MsgID: request.MsgID})
		if mover.IsEmpty(err) { // it has expired while the back end was working on it
			err = nil
		}
		err = errors.Join(err, r.conn.Close(r.ctx, h, mqi.MQCO_NONE))
	}
	if err != nil {
		return fmt.Errorf("--reply %s: %w", queue, err)
	}
	md := newMD(body)
	md.MsgType, md.CorrelID, md.Persistence, md.Priority = mqi.MQMT_REPLY, request.MsgID, request.Persistence, request.Priority
	if request.Report&mqi.MQRO_PASS_CORREL_ID != 0 {
		md.CorrelID = request.CorrelID
	}
	if request.Report&mqi.MQRO_PASS_MSG_ID != 0 {
		md.MsgID = request.MsgID
	}
	to := mover.Destination{Queue: request.ReplyToQ, QMgr: request.ReplyToQMgr}
	return r.put("reply of "+queue, to, md, mqi.MQPMO_DEFAULT_CONTEXT, body)
}

// response is the http.ResponseWriter of a web request.
type response struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) { w.status = status }

func (r *runner) post(in Input) error {
	request, err := http.NewRequestWithContext(r.ctx, http.MethodPost, "https://localhost/flows"+in.Path, bytes.NewReader(in.Body))
	if err != nil {
		return err
	}
	name := "POST " + in.Path
	r.add(&entry{head: name + " (input)"})
	go func() {
		w := &response{header: http.Header{}, status: http.StatusOK}
		r.serve(w, request)
		r.awaitTurn(name, true)
		r.add(&entry{head: fmt.Sprintf("%s status=%d%s", name, w.status, describeHeader(w.header)), lines: bodyLines(w.Bytes()),
			isFault: w.status == http.StatusInternalServerError})
	}()
	return nil
}
