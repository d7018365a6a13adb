package web

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// getTransactions lists the prepared units of work (dspmqtrn), and with active=yes also the others.
func (s *Server) getTransactions(w http.ResponseWriter, r *http.Request) error {
	active, err := exchange.YesNoOf("active", r.URL.Query())
	if err != nil {
		return err
	}
	list := s.opt.Manager.Transactions()
	if active {
		list = append(list, qmgr.ActiveUnits(s.opt.Manager)...)
	}
	exchange.WriteJSON(w, http.StatusOK, list)
	return nil
}

// postTransaction settles one of them (rsvmqtrn): number, and action commit, backout or forget.
func (s *Server) postTransaction(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	n, err := exchange.ParseInt("number", q.Get("number"), 1, 1<<53)
	if err != nil {
		return err
	}
	action := q.Get("action")
	switch action {
	case qmgr.ResolveCommit, qmgr.ResolveBack, qmgr.ResolveForget:
	default:
		return exchange.Refuse("MQWB9104E", "action=%s: use commit, backout or forget", exchange.Clip(action))
	}
	prepared := s.opt.Manager.Transactions()
	if err := s.opt.Manager.ResolveTransaction(uint64(n), action, exchange.IdentityOf(r).User); err != nil {
		p := exchange.ProblemOf(err)
		if e := (*mqi.Error)(nil); errors.As(err, &e) && e.RC == mqi.MQRC_UOW_NOT_AVAILABLE {
			p.Message += ": " + e.Err.Error()
		}
		return p
	}
	for _, t := range prepared {
		if t.Number == uint64(n) {
			s.opt.Changes.Discarded(exchange.ActorOf(r), "TRANSACTION", fmt.Sprintf("0.%d", n), t.RemovedBy(action))
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
