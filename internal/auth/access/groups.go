package access

import (
	"context"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Account returns the groups of a user name. If the directory cannot supply them promptly, there are none for this call.
func (ctl *Control) Account(user string) auth.Account {
	return ctl.AccountFor(context.Background(), user)
}

// AccountFor is Account under the auth.WaitPolicy of a context.
func (ctl *Control) AccountFor(ctx context.Context, user string) auth.Account {
	a, _ := ctl.sources().QuickAccount(ctx, user) // the directory logs its failures
	return a
}

// ContextIdentity is the user of a message's identity context, or an alternate user. Blank is nobody. It never waits.
func (ctl *Control) ContextIdentity(user string) *auth.Identity {
	user = strings.TrimRight(user, " \x00")
	if user == "" {
		return &auth.Identity{UID: -1}
	}
	a, _, err := ctl.sources().KnownAccount(user)
	a = extend(a, ctl.exception().ForMessage(user))
	return &auth.Identity{User: user, UID: -1, Groups: a.Groups, Admin: a.Admin, GroupsUnknown: errors.Is(err, auth.ErrUnavailable)}
}

// CompleteGroups waits briefly for unknown groups, unless the directory is known to be slow. It reports whether id has changed.
func (ctl *Control) CompleteGroups(ctx context.Context, id *auth.Identity) bool {
	if !id.GroupsUnknown {
		return false
	}
	a, err := ctl.sources().QuickAccount(ctx, id.User)
	id.Groups, id.GroupsUnknown = a.Groups, errors.Is(err, auth.ErrUnavailable)
	return !id.GroupsUnknown
}

// AwaitMissing is Missing, but waits for unknown groups if the user's own records are not enough.
func (ctl *Control) AwaitMissing(ctx context.Context, id *auth.Identity, n *Need) (lacks auth.Auth, by []string) {
	if lacks, by = ctl.Missing(id, n); lacks != 0 && ctl.CompleteGroups(ctx, id) {
		return ctl.Missing(id, n)
	}
	return lacks, by
}

// HasTopicAuthority reports whether an identity has PUB or SUB on any topic. It waits for unknown groups as AwaitMissing does.
func (ctl *Control) HasTopicAuthority(ctx context.Context, id *auth.Identity) bool {
	granted := func() bool {
		return !id.Unproven && ctl.AuthRecords().GrantsAnywhere("TOPIC", id.User, id.Groups, auth.Publish|auth.Subscribe)
	}
	return id.Admin || granted() || ctl.CompleteGroups(ctx, id) && granted()
}

// GroupLookup starts to look up a user's groups. It returns nil if Account would not wait, and otherwise a channel that
// the end of the lookup closes.
func (ctl *Control) GroupLookup(user string) (lookup <-chan struct{}) {
	if s := ctl.sources(); s.DirectoryGroups {
		_, lookup, _ = s.KnownAccount(user)
	}
	return lookup
}

// LoginLookup is GroupLookup for LoginOf.
func (ctl *Control) LoginLookup(user string) (lookup <-chan struct{}) {
	if d := ctl.sources().Directory; d != nil && d.Responsive() {
		if lookup = d.Recheck(user, false); lookup == nil {
			_, lookup, _ = d.Cached(user)
		}
	}
	return lookup
}
