package web

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// scriptPart is the name of the form part that holds the script.
const scriptPart = "script"

// maxWholeScript is the length of the longest script that is read before it runs.
const maxWholeScript = 64 << 10

// postMQSC takes one command as JSON, or a script as text or as a part of a form.
func (s *Server) postMQSC(w http.ResponseWriter, r *http.Request) error {
	if _, ok := r.Header[http.CanonicalHeaderKey("ibm-mq-rest-csrf-token")]; !ok {
		return exchange.Refuse("MQWB0100E", "the header ibm-mq-rest-csrf-token is missing")
	}
	r = r.WithContext(changelog.WithActor(r.Context(), exchange.ActorOf(r)))
	typ, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil {
		typ = "application/json" // what the vendor's path takes
	}
	switch typ {
	case "text/plain":
		return s.runText(w, r)
	case "multipart/form-data":
		return s.runForm(w, r, params["boundary"])
	case "application/json":
		return s.runJSON(w, r)
	}
	return exchange.Refuse("MQWB9114E", "content type %s is not supported for this path", exchange.Clip(typ))
}

// runText reads a short script of known length before it replies. A connection over TLS can then serve the next request.
func (s *Server) runText(w http.ResponseWriter, r *http.Request) error {
	if r.TLS == nil || r.ContentLength <= 0 || r.ContentLength > maxWholeScript {
		return s.runScript(w, r, r.Body, false)
	}
	script, err := io.ReadAll(r.Body)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "the script cannot be read: %v", err)
	}
	return s.runScript(w, r, bytes.NewReader(script), true)
}

// runScript runs a script as it arrives and sends its report as it comes to be. whole says that the request has been read to its end.
func (s *Server) runScript(w http.ResponseWriter, r *http.Request, script io.Reader, whole bool) error {
	o, err := mqsc.OptionsOf(r.URL.Query())
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	o.QMgr = s.opt.Name
	c, err := s.commandSession(r, "runmqsc")
	if err != nil {
		return err
	}
	defer exchange.Leave(r, c)
	ex, err := s.scriptExecutor(r, c.Identity())
	if err != nil {
		return err
	}
	out := exchange.NewReplyStream(w)
	if !whole {
		if out, err = exchange.NewStream(w); err != nil {
			return err
		}
	}
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Trailer", mqsc.TrailerNames)
	w.WriteHeader(http.StatusOK)
	ctx, finished := r.Context(), func() {}
	if whole {
		var stop func()
		ctx, stop = exchange.Until(ctx, s.ending, c.Done())
		defer stop()
	} else {
		exchange.AllowIdle(r) // somebody may be typing
		defer exchange.EndReads(w, s.ending)()
		defer exchange.EndReads(w, c.Done())() // STOP CONN
	}
	if s.opt.FlowAdmin != nil {
		ctx, finished = s.opt.FlowAdmin.BeginScript(ctx)
	}
	o.InGroup = executor.For(s.opt.Manager).InGroup
	res, err := mqsc.Run(ctx, script, out, ex, o)
	if err != nil {
		// The report has begun, so a status can no longer say it: a response without trailers is a broken one.
		s.log.Warn().Err(err).Int("commands", res.Commands).Msg("a script was truncated")
		panic(http.ErrAbortHandler)
	}
	switch {
	case res.StoppedAt == 0: // otherwise its flows stay unfinished
		finished()
	case r.ContentLength > 0: // closing the connection with unread input could lose the report; a stream may never end
		_, _ = io.Copy(io.Discard, script)
	}
	res.SetTrailers(h.Set)
	return nil
}

// commandSession connects whoever sends commands, so that DISPLAY CONN shows the session and STOP CONN ends it. appl names
// it unless the request does.
func (s *Server) commandSession(r *http.Request, appl string) (*qmgr.Conn, error) {
	if a := r.URL.Query().Get("appl"); a != "" {
		appl = exchange.Clip(a)
	}
	c, err := exchange.Connect(s.opt.Manager, r, qmgr.ConnectOptions{ApplName: appl, Caller: qmgr.CallerCommandSession})
	if id := exchange.IdentityOf(r); !id.Admin && exchange.IsReason(err, mqi.MQRC_NOT_AUTHORIZED) {
		p := exchange.ProblemOf(err)
		p.Message += ": user " + id.User + " may not connect; the error log has the cause"
		return nil, p
	}
	return c, err
}

// runForm runs the script part of a form, which comes first. No command of this version reads a file, so another part
// in its place is refused rather than dropped.
func (s *Server) runForm(w http.ResponseWriter, r *http.Request, boundary string) error {
	if boundary == "" {
		return exchange.Refuse("MQWB9103E", "multipart/form-data without a boundary")
	}
	p, err := multipart.NewReader(r.Body, boundary).NextPart()
	switch {
	case errors.Is(err, io.EOF):
		return exchange.Refuse("MQWB9103E", "the form has no part named %s", scriptPart)
	case err != nil:
		return exchange.Refuse("MQWB9103E", "the form cannot be read: %v", err)
	case p.FormName() != scriptPart:
		return exchange.Refuse("MQWB9110E", "part %q: SRCFILE attachments are not supported here; this request "+
			"accepts only the part %s", p.FormName(), scriptPart)
	}
	return s.runScript(w, r, p, false)
}
