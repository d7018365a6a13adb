package changelog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// OfUsers returns an entry for each user that differs between two lists.
func OfUsers(before, after []auth.User) (entries []Entry) {
	pairs := map[string][2]auth.User{}
	for _, u := range before {
		pairs[u.Name] = [2]auth.User{u}
	}
	for _, u := range after {
		pairs[u.Name] = [2]auth.User{pairs[u.Name][0], u}
	}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		old, next := pairs[name][0], pairs[name][1]
		e := Entry{Action: actionOf(old.Name != "", next.Name != ""), Type: "USER", Name: name}
		if !slices.Equal(old.Groups, next.Groups) {
			e.Attributes = append(e.Attributes, Attribute{Name: "GROUPS", Old: strings.Join(old.Groups, ","), New: strings.Join(next.Groups, ",")})
		}
		if e.Action == Alter && !old.SameHash(next) {
			e.Attributes = append(e.Attributes, Attribute{Name: "PASSWORD", Old: mqsc.HiddenMask, New: mqsc.HiddenMask})
		}
		if e.Action != Alter || len(e.Attributes) > 0 {
			entries = append(entries, e)
		}
	}
	return entries
}

// EditUsers calls store with edit, and records what has changed if that succeeds.
func (l *Log) EditUsers(by Actor, edit func(*auth.Users) error, store func(edit func(*auth.Users) error) error) error {
	var entries []Entry
	err := store(func(users *auth.Users) error {
		before := users.List()
		err := edit(users)
		entries = OfUsers(before, users.List())
		return err
	})
	if err == nil {
		l.Record(by, entries...)
	}
	return err
}

// RecordedUsers returns the users that an origin has defined, according to the log. It has no passwords, so they are taken from current.
func (l *Log) RecordedUsers(origin string, current []auth.User) []auth.User {
	page, err := l.Read(Query{Origin: origin, Limit: MaxEntries})
	if err != nil {
		l.report(fmt.Errorf("the change log cannot be read: %w", err))
	}
	users := map[string]auth.User{}
	for _, e := range page.Entries {
		u := auth.User{Name: e.Name, Groups: users[e.Name].Groups}
		for _, a := range e.Attributes {
			if a.Name == "GROUPS" {
				u.Groups = strings.FieldsFunc(a.New, func(r rune) bool { return r == ',' })
			}
		}
		users[e.Name] = u
		if e.Action == Delete {
			delete(users, e.Name)
		}
	}
	for _, u := range current {
		if recorded, ok := users[u.Name]; ok {
			u.Groups = recorded.Groups
			users[u.Name] = u
		}
	}
	return slices.Collect(maps.Values(users))
}
