package audit

import (
	"maps"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// clientCase is everything that decides what the clients of a channel obtain. Channels that agree in it are judged once.
type clientCase struct {
	profiles, mcaUser          string
	given, asserts, topicsOnly bool
}

// clientAccess describes what an attempt obtains from each origin, or returns "". If the client asserts a user, it tries each name.
func (c *checker) clientAccess(attempt auth.Attempt, asserts bool) string {
	profiles := c.rules.profilesOf(attempt.Channel)
	key := clientCase{namesOf(profiles), attempt.MCAUser, attempt.Given, asserts, c.topicsOnly}
	if text, known := c.clientCases[key]; known {
		return text
	}
	var all excerpt
	for _, from := range c.rules.origins(profiles) {
		if c.ctx.Err() != nil {
			return ""
		}
		var access excerpt
		if asserts {
			access = c.assertedAccess(attempt, &from)
		} else if grant := c.grant(attempt, c.admit(attempt, &from)); grant != "" {
			access.lines = []string{grant}
		}
		for _, line := range access.lines {
			all.lines = append(all.lines, "from "+from.name+" as "+line)
		}
		all.omitted += access.omitted
	}
	c.clientCases[key] = all.String()
	return c.clientCases[key]
}

func (c *checker) admit(attempt auth.Attempt, from *origin) auth.Outcome {
	return auth.Admit(&auth.Policy{Rules: from.rulesFor(attempt.User), ConnAuth: c.connAuth}, &attempt, auth.DirectoryFunc(c.account))
}

// grant names the user of an admitted client, and its authority. It returns "" if the client obtains nothing that it has not proven.
func (c *checker) grant(attempt auth.Attempt, outcome auth.Outcome) string {
	if outcome.Refused != auth.StageNone || attempt.Given && outcome.Proven || !outcome.Proven && c.needsPassword(outcome.User) {
		return ""
	}
	authority := c.authority(outcome.Identity(attempt.Channel, auth.DirectoryFunc(c.account)))
	if authority == "" {
		return ""
	}
	return outcome.User + ", with " + authority
}

// assertedAccess returns the grants of all names that a client could assert. It tries each name that a rule mentions. The rules treat
// all others alike, so one stands for them. An administrator cannot, because *MQADMIN and CHCKCLNT(REQDADM) may refuse it.
func (c *checker) assertedAccess(attempt auth.Attempt, from *origin) excerpt {
	users := c.assertableUsers()
	mentioned, grants := map[string]bool{}, map[string]bool{}
	for _, r := range from.rules() {
		mentioned[r.User] = true
		for _, user := range r.List {
			if users.has(user) {
				mentioned[user] = true
			}
		}
	}
	for attempt.User = range mentioned {
		grants[c.grant(attempt, c.admit(attempt, from))] = true
	}
	othersKeepTheirName := false
	for _, attempt.User = range users.names {
		if !mentioned[attempt.User] && !c.account(attempt.User).Admin {
			outcome := c.admit(attempt, from)
			grants[c.grant(attempt, outcome)], othersKeepTheirName = true, outcome.Refused == auth.StageNone && !outcome.Proven
			break
		}
	}
	delete(grants, "")
	access := excerpt{lines: slices.Collect(maps.Keys(grants))}
	if !othersKeepTheirName {
		return access
	}
	for user := range mentioned {
		grants[c.ownGrant(user)] = true
	}
	access.addSorted(users.grants(), grants)
	return access
}

// assertable is the names that are worth asserting where no rule mentions them: "any user", and the holders of authority to connect.
type assertable struct {
	names  []string        // "any user", and then the others in order
	grants func() []string // the ownGrant of each that has one, sorted
}

const anyUser = "any user"

func (a *assertable) has(user string) bool {
	_, found := slices.BinarySearch(a.names[1:], user)
	return found || user == anyUser
}

func (c *checker) assertableUsers() *assertable {
	if known := c.assertable[c.topicsOnly]; known != nil {
		return known
	}
	var holders []string
	for _, r := range c.records {
		switch {
		case !c.admits(r.Auths):
		case r.EntityType == auth.Group:
			holders = append(holders, memberOf+r.Entity)
		default:
			holders = append(holders, r.Entity)
		}
	}
	a := &assertable{names: append([]string{anyUser}, distinct(holders)...)}
	a.grants = sync.OnceValue(func() (grants []string) {
		for i := 0; i < len(a.names) && c.ctx.Err() == nil; i++ {
			if grant := c.ownGrant(a.names[i]); grant != "" {
				grants = append(grants, grant)
			}
		}
		return distinct(grants)
	})
	c.assertable[c.topicsOnly] = a
	return a
}

// ownGrant is the grant of a client that is admitted under the name that it asserts.
func (c *checker) ownGrant(user string) string {
	return c.grant(auth.Attempt{}, auth.Outcome{User: user})
}
