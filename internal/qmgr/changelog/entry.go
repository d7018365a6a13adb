// Package changelog records who changed the configuration or discarded messages. docs/format/changes.md describes its files.
package changelog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// formatVersion is in every line.
const formatVersion = 1

// Action is what happened to an object.
type Action string

// The actions.
const (
	Create  Action = "create"
	Alter   Action = "change"
	Delete  Action = "delete"
	Discard Action = "discard" // of messages; the object stays
	Start   Action = "start"
	Stop    Action = "stop"
	Refresh Action = "refresh"

	BeginDiscard Action = "begin-discard" // the Discard that follows has the count, unless the queue manager fails first
)

// Actor is who made a change, and by which way.
type Actor struct {
	User        string `json:"user"`
	Origin      string `json:"origin"`
	Application string `json:"application,omitempty"` // or the name of a script
	Address     string `json:"address,omitempty"`
	PID         int    `json:"pid,omitempty"`        // of a local program
	Connection  string `json:"connection,omitempty"` // of an MQI call, as DISPLAY CONN shows it
	Forced      bool   `json:"forced,omitempty"`     // the command had FORCE
}

// FromGroup is the origin of a change that follows one on another member of the queue-sharing group.
const FromGroup = "queue-sharing group"

// FromQueueManager is the origin of a change that the queue manager makes by itself.
const FromQueueManager = "queue manager"

type actorKey struct{}

// WithActor tells the commands that run with the context where they come from.
func WithActor(ctx context.Context, a Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, a)
}

// ActorOf returns what WithActor has stored, or the zero Actor.
func ActorOf(ctx context.Context) Actor {
	a, _ := ctx.Value(actorKey{}).(Actor)
	return a
}

// Entry is one line of the log.
type Entry struct {
	Version int       `json:"v"`
	Time    time.Time `json:"time"`
	Actor
	Action     Action      `json:"action"`
	Type       string      `json:"type"`
	Name       string      `json:"name"`
	Object     string      `json:"object,omitempty"` // the profile of a record, or the flow of a node or wire
	Group      bool        `json:"group,omitempty"`  // of the QSGDISP(GROUP) definition
	Attributes []Attribute `json:"attributes,omitempty"`
	Messages   int         `json:"messagesDiscarded,omitempty"`

	seq int64 // see storedEntry
}

// storedEntry is an entry as the files have it.
type storedEntry struct {
	Entry
	Seq int64 `json:"seq,omitempty"` // orders the entries of one millisecond across the shares
}

// Attribute is a changed value.
type Attribute struct {
	Name string `json:"name"`
	Old  string `json:"old"`
	New  string `json:"new"`
	// OldList is Old with attr.ListSep between its items, if one of them has a comma.
	OldList string `json:"oldList,omitempty"`
}

// Title names an object much as MQSC does: CHANNEL(A) SDR.
func Title(kind, name string) string {
	object, subtype, _ := strings.Cut(strings.TrimSuffix(kind, ")"), "(")
	return strings.TrimSpace(object + "(" + name + ") " + subtype)
}

// Text formats the entry for a terminal.
func (e *Entry) Text() string {
	var b strings.Builder
	line := func(format string, a ...any) { b.WriteString(textfile.Escape(fmt.Sprintf(format, a...)) + "\n") }
	way := slices.DeleteFunc([]string{e.Origin, e.Application, e.Address}, objdef.Blank)
	if e.PID != 0 {
		way = append(way, "pid "+strconv.Itoa(e.PID))
	} else if e.Connection != "" {
		way = append(way, "connection "+e.Connection)
	}
	line("%s  %s %s  by %s (%s)", e.Time.Local().Format(time.DateTime), e.Action, Title(e.Type, e.Name), e.User, strings.Join(way, ", "))
	for _, a := range e.Attributes {
		if e.Action == Alter {
			line("    %s(%s) -> %[1]s(%[3]s)", a.Name, a.Old, a.New)
		} else {
			line("    %s(%s)", a.Name, cmp.Or(a.New, a.Old))
		}
	}
	if e.Messages > 0 {
		line("    messages discarded: %d", e.Messages)
	}
	return b.String()
}
