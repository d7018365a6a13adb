package directory

import (
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Changed implements auth.UserDirectory.
func (d *Directory) Changed(user string) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed[user] == nil {
		d.changed[user] = make(chan struct{})
	}
	return d.changed[user]
}

// announceChange closes the channel of Changed if an answer differs from the cached one. The caller holds d.mu.
func (d *Directory) announceChange(user string, entry auth.Entry, err error) {
	old := d.cache[user].entry
	if changed := d.changed[user]; changed != nil && (err != nil || old.DN != entry.DN || old.Stamp != entry.Stamp) {
		close(changed)
		delete(d.changed, user)
	}
}

// noteLogin records the user of a login name, which the directory no longer tells once the user is deleted.
func (d *Directory) noteLogin(login, user string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.logins) >= maxCached {
		clear(d.logins)
	}
	d.logins[strings.ToLower(login)] = user
}

func (d *Directory) userOfLogin(login string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if user, ok := d.logins[strings.ToLower(login)]; ok {
		return user
	}
	return login
}

// rereadRefused updates the cached entry after a refused login. Only the entry tells a closed account from a wrong password,
// which must not end the user's sessions.
func (d *Directory) rereadRefused(ctx context.Context, login string) {
	user := d.userOfLogin(login)
	if c, _ := d.recall(user); c.err == nil && d.Responsive() {
		_, _ = d.read(ctx, user, d.slots) // the login has already failed
	}
}
