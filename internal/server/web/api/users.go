package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

// UserEntriesPath lists, saves and deletes the users of the password file.
const UserEntriesPath = UsersPath + "/entries"

// UserEntry is a user of the password file.
type UserEntry struct {
	Name   string   `json:"name"`
	Groups []string `json:"groups"`
}

// EntriesOf leaves out the password hashes.
func EntriesOf(users []auth.User) []UserEntry {
	entries := make([]UserEntry, len(users))
	for i, u := range users {
		entries[i] = UserEntry{Name: u.Name, Groups: append([]string{}, u.Groups...)}
	}
	return entries
}

// UserChange adds a user, or changes one.
type UserChange struct {
	Name     string    `json:"name"`
	Password []byte    `json:"password"`         // as a JSON string, it would lose any bytes that are not UTF-8
	Groups   *[]string `json:"groups,omitempty"` // if nil, an existing user keeps its groups
}

// Apply makes the change in a table that is not in use.
func (c UserChange) Apply(users *auth.Users) error {
	old, _ := users.Find(c.Name)
	groups := old.Groups
	if c.Groups != nil {
		groups = *c.Groups
	}
	return users.Set(c.Name, string(c.Password), groups)
}

// UserEntries returns the users by name.
func (c *Client) UserEntries(ctx context.Context) ([]UserEntry, error) {
	entries, err := fetch[[]UserEntry](ctx, c, get(UserEntriesPath, nil))
	return entries, orOlderRelease(err, unknownPath)
}

// SaveUser adds or changes a user.
func (c *Client) SaveUser(ctx context.Context, change UserChange) error {
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	r := post(UserEntriesPath, nil, bytes.NewReader(body))
	r.ContentType = "application/json"
	return orOlderRelease(c.call(ctx, r), unknownPath)
}

// DeleteUser removes a user.
func (c *Client) DeleteUser(ctx context.Context, name string) error {
	r := adminsock.Request{Method: http.MethodDelete, Path: UserEntriesPath, Query: url.Values{"name": {name}}}
	return orOlderRelease(c.call(ctx, r), unknownPath)
}
