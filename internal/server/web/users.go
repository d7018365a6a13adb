package web

import (
	"encoding/json"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const maxUsersChange = 16 << 20

// storedUsers admits only the local socket, because the file holds password hashes.
func (s *Server) storedUsers(next exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.opt.Users == nil || exchange.IdentityOf(r).Origin != "local" {
			return exchange.Refuse("MQWB9107E", "%s is served only on the local socket of a replicated queue manager", r.URL.Path)
		}
		return next(w, r)
	}
}

func (s *Server) getUsers(w http.ResponseWriter, _ *http.Request) error {
	file, err := s.opt.Users.Read()
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, file)
	}
	return err
}

func (s *Server) postUsers(w http.ResponseWriter, r *http.Request) error {
	body, err := exchange.ReadBody(r, maxUsersChange)
	if err != nil {
		return err
	}
	var change api.UsersChange
	if err = json.Unmarshal(body, &change); err == nil {
		err = s.opt.Users.Replace(change.Old, change.New)
	}
	if err != nil {
		return exchange.Refuse("MQWB9103E", "cannot change the users: %v", err)
	}
	before, beforeErr := auth.ParseUsers(change.Old)
	after, afterErr := auth.ParseUsers(change.New)
	if beforeErr == nil && afterErr == nil {
		by := changelog.Actor{User: exchange.IdentityOf(r).User, Origin: "qmgrd user", PID: exchange.PIDOf(r)}
		s.opt.Changes.Record(by, changelog.OfUsers(before.List(), after.List())...)
	}
	exchange.WriteJSON(w, http.StatusOK, change.New)
	return nil
}
