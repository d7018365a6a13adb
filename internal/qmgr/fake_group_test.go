package qmgr

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
)

// fakeGroup is a queue-sharing group with one member, in memory. One goroutine uses it at a time, except for Forget.
type fakeGroup struct {
	Sharing // nil: the tests need no other method

	indexes  map[string]backend.Index
	messages map[backend.Ref]backend.Message
	last     int
	refusal  error        // what Commit returns, if it is not nil
	decided  func()       // called after a commit with a decision record; may be nil
	path     string       // how the last unit of work was committed: "group", "both" or "receipts"
	forgot   atomic.Int32 // decision records
}

func newFakeGroup() *fakeGroup {
	return &fakeGroup{indexes: map[string]backend.Index{}, messages: map[backend.Ref]backend.Message{}}
}

func (g *fakeGroup) NewID() string {
	g.last++
	return fmt.Sprint(g.last)
}

func (g *fakeGroup) Commit(u backend.Unit) error {
	if g.refusal != nil {
		return g.refusal
	}
	for _, p := range u.Puts {
		body, err := readPieces(p.Body)
		if err != nil {
			return err
		}
		g.messages[p.Ref] = backend.Message{Head: p.Head, Body: body}
		g.indexes[p.Queue].Add(p.ID, p.Head, len(body), backend.Free)
	}
	g.remove(u.Gets)
	g.path = "group"
	if u.Decision != "" {
		g.path = "both"
	}
	if u.Decision != "" && g.decided != nil {
		g.decided()
	}
	return nil
}

func (g *fakeGroup) Deliver(gets []backend.Get, commit func() error) (bool, error) {
	g.path = "receipts"
	err := commit()
	if err == nil {
		g.remove(gets)
	}
	return true, err
}

func (g *fakeGroup) remove(gets []backend.Get) {
	for _, get := range gets {
		delete(g.messages, get.Ref)
		g.indexes[get.Queue].Remove(get.ID)
	}
}

func (g *fakeGroup) MessageID(string, []byte, []byte) string       { return g.NewID() }
func (g *fakeGroup) Attach(queue string, index backend.Index)      { g.indexes[queue] = index }
func (g *fakeGroup) Read(ref backend.Ref) (backend.Message, error) { return g.messages[ref], nil }
func (g *fakeGroup) Forget(string)                                 { g.forgot.Add(1) }
func (*fakeGroup) Claim([]backend.Get, func(int) []string) error   { return nil }
func (*fakeGroup) Release([]backend.Get, bool)                     {}
func (*fakeGroup) Sync() error                                     { return nil }
func (*fakeGroup) OpenInput(string, bool) error                    { return nil }
func (*fakeGroup) CloseInput(string)                               {}
func (*fakeGroup) CheckInput(string) error                         { return nil }
func (*fakeGroup) ReaderRank(string) (int, int)                    { return 0, 1 }
func (*fakeGroup) IsLocal(string, string) bool                     { return false }
func (*fakeGroup) PutForChannel(string) bool                       { return false }
func (*fakeGroup) Usable() error                                   { return nil }
func (*fakeGroup) Settle(string)                                   {}
func (*fakeGroup) CheckQueue(*Def) error                           { return nil }
func (*fakeGroup) CheckPut(*Def, store.Rec) error                  { return nil }
func (*fakeGroup) Publish(_, _ *Def, _ bool) error                 { return nil }
func (*fakeGroup) AwaitMembers(context.Context)                    {}
func (*fakeGroup) Close()                                          {}
