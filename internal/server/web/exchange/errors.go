package exchange

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Problem is one error in the vendor's JSON form.
type Problem struct {
	Type        string `json:"type"` // "rest" or "qmgr"
	MsgID       string `json:"msgId"`
	Message     string `json:"message"`
	Explanation string `json:"explanation"`
	Action      string `json:"action"`
	CC          int32  `json:"completionCode,omitempty"`
	RC          int32  `json:"reasonCode,omitempty"`
	Call        string `json:"call,omitempty"` // the MQI call that failed; only on qmgrd's own routes

	Status int `json:"-"` // of the HTTP response
}

func (p *Problem) Error() string { return p.Message }

// problemRow is one row of the table of what the door itself refuses.
type problemRow struct {
	status              int
	explanation, action string
}

// problems has the errors by identifier. Those below 9000 mean what they do in IBM MQ, and the others are qmgrd's own.
var problems = map[string]problemRow{
	"MQWB0009E": {http.StatusNotFound, "The path names a different queue manager.",
		"Use the name that GET /ibmmq/rest/v2/admin/qmgr shows."},
	"MQWB0100E": {http.StatusForbidden, "Requests that make changes require a CSRF token header.",
		"Send ibm-mq-rest-csrf-token with any value."},
	"MQWB0103E": {http.StatusForbidden, "The user is authenticated but lacks authority.", "Grant it with SET AUTHREC OBJTYPE(QMGR), or " +
		"send the request as an administrator: root, the user that runs the queue manager, or a member of the administrators' group in qm.ini."},
	"MQWB0104E": {http.StatusUnauthorized, "The request is not authenticated.",
		"Send Basic credentials, a client certificate or the cookie from /login. The error log says why credentials were refused."},
	"MQWB0112E": {http.StatusUnauthorized, "The login of the cookie has expired or was ended.", "Log in again."},
	"MQWB0120E": {http.StatusBadRequest, "The command cannot display an attribute in responseParameters.", "Remove it, or ask for \"all\"."},
	"MQWB9103E": {http.StatusBadRequest, "The body is not the JSON that this path expects.", "Correct the body."},
	"MQWB9104E": {http.StatusBadRequest, "A query parameter or header has an invalid value.",
		"Correct the value."},
	"MQWB9105E": {http.StatusUnsupportedMediaType, "This path accepts text only.",
		"Send Content-Type: text/plain;charset=utf-8, or use qmgrd put --file for binary data."},
	"MQWB9114E": {http.StatusUnsupportedMediaType, "The body must be a JSON command, or a script sent as text or form data.",
		"Send Content-Type: application/json for one command, text/plain for a script."},
	"MQWB9115E": {http.StatusMethodNotAllowed, "This path does not support the request method.",
		"Use a method listed in the Allow header; see docs/http.md."},
	"MQWB9106E": {http.StatusRequestEntityTooLarge, "The body exceeds the maximum message length.",
		"Send a shorter body."},
	"MQWB9107E": {http.StatusNotFound, "No resource exists at this path.", "See docs/http.md for the available paths."},
	"MQWB9109E": {http.StatusUnprocessableEntity, "The message is not text (MQSTR or a JMS TextMessage), so it was left where it is.",
		"Get it with qmgrd get --json, which supports binary bodies."},
	"MQWB9140E": {http.StatusConflict, "The roles or the state of the groups do not allow this request. Nothing was changed.", "See docs/copy-in-another-region.md."},
	"MQWB9141E": {http.StatusMisdirectedRequest, "The request is meant for another queue manager. Nothing was changed.",
		"Correct the address, or the routes of the gateway."},
	"MQWB9110E": {http.StatusNotImplemented, "This version does not support this feature.", "See docs/compatibility.md."},
	"MQWB9111E": {http.StatusServiceUnavailable, "The queue manager is ending or not ready.",
		"Try again when it is running."},
	"MQWB9113E": {http.StatusServiceUnavailable, "The file system of the data directory has no space for messages or " +
		"definitions.", "Free disk space; errors/AMQERR01.LOG shows when the disk became full (AMQ7463E)."},
	"MQWB9119E": {http.StatusForbidden, "This port accepts only local requests (--http-insecure, --temporary), and the request " +
		"names another host, or comes from a page of another origin.",
		"Use http://localhost:PORT or http://127.0.0.1:PORT, and do not send cross-origin requests."},
	"MQWB9121E": {http.StatusTooManyRequests, "Too many logins from this address have failed.",
		"Correct the credentials and wait for the time in Retry-After."},
	"MQWB9122E": {http.StatusForbidden, "A page from another origin may not change anything.",
		"Send the request from a program, or from a page of this server."},
	"MQWB9124E": {http.StatusServiceUnavailable, "The LDAP directory does not answer.",
		"Try again later; errors/AMQERR01.LOG has the cause."},
	"MQWB9130E": {http.StatusNotFound, "What the request names does not exist, or has been removed.",
		"Check the name."},
	"MQWB9112E": {http.StatusInternalServerError, "The request failed with an internal error; the queue manager is still running.",
		"The error log has the details."},
}

// Refuse makes a Problem of a row.
func Refuse(id, format string, a ...any) *Problem {
	row := problems[id]
	return &Problem{Type: "rest", MsgID: id, Message: id + ": " + fmt.Sprintf(format, a...),
		Explanation: row.explanation, Action: row.action, Status: row.status}
}

// reasonStatus is the HTTP status of reason codes that are not simply a bad request.
var reasonStatus = map[mqi.RC]int{
	mqi.MQRC_NOT_AUTHORIZED:      http.StatusForbidden,
	mqi.MQRC_UNKNOWN_OBJECT_NAME: http.StatusNotFound,
	mqi.MQRC_Q_MGR_QUIESCING:     http.StatusServiceUnavailable,
	mqi.MQRC_Q_MGR_STOPPING:      http.StatusServiceUnavailable,
	mqi.MQRC_Q_MGR_NOT_AVAILABLE: http.StatusServiceUnavailable,
	mqi.MQRC_UNEXPECTED_ERROR:    http.StatusInternalServerError,
	mqi.MQRC_RESOURCE_PROBLEM:    http.StatusInsufficientStorage,
}

// ProblemOf makes a Problem of whatever a handler failed with. Causes stay in the log: a reply shows codes and names.
func ProblemOf(err error) *Problem {
	var p *Problem
	if errors.As(err, &p) {
		return p
	}
	var e *mqi.Error
	tooLarge, lacksRoom := errors.AsType[*membudget.NoRoomError](err)
	switch {
	case errors.As(err, &e):
	case lacksRoom:
		e = mqi.E("MQPUT", "", mqi.MQRC_STORAGE_NOT_AVAILABLE)
	default:
		return Refuse("MQWB9112E", "internal error")
	}
	status, ok := reasonStatus[e.RC]
	if !ok {
		status = http.StatusBadRequest
	}
	what := e.Op
	if e.Object != "" {
		what += " of " + e.Object
	}
	p = &Problem{Type: "qmgr", MsgID: "MQWB9300E", Status: status, CC: int32(e.CC), RC: int32(e.RC), Call: e.Op,
		Message:     fmt.Sprintf("MQWB9300E: %s ended with reason %d (%s)", what, e.RC, e.RC.Name()),
		Explanation: "The queue manager refused the request with an MQ reason code.",
		Action:      "Look up the reason code with mqrc, or in docs/reference/reasons.md."}
	if errors.Is(err, ErrModel) {
		p.Message += ": " + ErrModel.Error()
	}
	if refusal, ok := errors.AsType[*alarm.Error](err); ok {
		p.Status = http.StatusServiceUnavailable
		p.Message += ": " + refusal.Error()
	} else if lacksRoom {
		p.Status = http.StatusServiceUnavailable
		p.Message += ": " + tooLarge.Error()
	}
	if obs.LacksDescriptors(err) {
		p.Message += ": " + obs.NoDescriptors
	} else if errors.Is(err, store.ErrFull) {
		p.Status = http.StatusInsufficientStorage
		p.Message += ": the disk of the queue manager's data directory is full"
		p.Action = problems["MQWB9113E"].action
	}
	return p
}

// WriteJSON writes a whole reply.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(append(b, '\n')) // the reader has gone; nothing is left to tell
}

// WriteCompressedJSON writes a successful reply for a client that accepts gzip.
func WriteCompressedJSON(w http.ResponseWriter, v any) error {
	var body bytes.Buffer
	zip, err := gzip.NewWriterLevel(&body, gzip.BestSpeed)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(zip).Encode(v), zip.Close()); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Content-Encoding", "gzip")
	_, _ = w.Write(body.Bytes()) // the reader has gone
	return nil
}

// ErrModel is why nothing is put to a model queue here.
var ErrModel = errors.New("a model queue: put to a dynamic queue created from it, or to a local queue")
