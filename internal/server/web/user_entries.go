package web

import (
	"encoding/json/v2"
	"errors"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const maxUserEntry = 64 << 10

// PasswordFile is the file that qmgrd user manages, whether or not the queue manager is replicated.
type PasswordFile interface {
	Read() (*auth.Users, error)
	// Edit stores a change to the named user, and applies it to new logins.
	Edit(name string, edit func(*auth.Users) error) error
}

// userEntryRoutes serve qmgrd user through a context. No password hash leaves the queue manager.
func (s *Server) userEntryRoutes(handle func(pattern string, h exchange.Handler)) {
	handle("GET "+api.UserEntriesPath, s.needsPasswordFile(s.getUserEntries))
	handle("POST "+api.UserEntriesPath, exchange.RequireCSRFHeader(s.needsPasswordFile(s.postUserEntry)))
	handle("DELETE "+api.UserEntriesPath, exchange.RequireCSRFHeader(s.needsPasswordFile(s.deleteUserEntry)))
}

func (s *Server) needsPasswordFile(next exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.opt.PasswordFile == nil {
			return exchange.Refuse("MQWB9110E", "queue manager %s has no password file", s.opt.Name)
		}
		return next(w, r)
	}
}

func (s *Server) getUserEntries(w http.ResponseWriter, _ *http.Request) error {
	users, err := s.opt.PasswordFile.Read()
	if err != nil {
		return err
	}
	exchange.WriteJSON(w, http.StatusOK, api.EntriesOf(users.List()))
	return nil
}

func (s *Server) postUserEntry(w http.ResponseWriter, r *http.Request) error {
	body, err := exchange.ReadJSON(r, maxUserEntry)
	if err != nil {
		return err
	}
	var change api.UserChange
	if json.Unmarshal(body, &change, json.RejectUnknownMembers(true)) != nil { // its error could quote the password
		return exchange.Refuse("MQWB9103E", `the body must be JSON with "name", "password" in base64 and optionally "groups"`)
	}
	return s.editUser(w, r, change.Name, change.Apply)
}

func (s *Server) deleteUserEntry(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	return s.editUser(w, r, name, func(users *auth.Users) error {
		if !users.Delete(name) {
			return errors.New("there is no such user")
		}
		return nil
	})
}

// editUser changes one user, and records that in the change log.
func (s *Server) editUser(w http.ResponseWriter, r *http.Request, name string, edit func(*auth.Users) error) error {
	if err := auth.ValidUser(name); err != nil {
		return exchange.Refuse("MQWB9104E", "user: %v", err)
	}
	by := exchange.ActorOf(r)
	by.Origin = "qmgrd user"
	store := func(edit func(*auth.Users) error) error { return s.opt.PasswordFile.Edit(name, edit) }
	if err := s.opt.Changes.EditUsers(by, edit, store); err != nil {
		return exchange.Refuse("MQWB9104E", "cannot change user %s of queue manager %s: %v", name, s.opt.Name, err)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
