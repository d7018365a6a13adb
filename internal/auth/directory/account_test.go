package directory

import (
	"strings"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
)

var mondayAtNine = time.Date(2026, 1, 5, 9, 30, 0, 0, time.UTC)

func TestAccountStatesEndSessions(t *testing.T) {
	const hoursBeforeNine = "\x00\x00\x00\xff\x01"
	for _, c := range []struct{ attribute, open, refused, closed string }{
		{"userAccountControl", "66048", "514", "disabled"},
		{"userAccountControl", "512", "262656", ""},
		{computedFlags, "0", "16", ""},
		{computedFlags, "0", "8388608", ""},
		{"accountExpires", "9223372036854775807", "134120700000000000", "expired"},
		{"accountExpires", "0", "1", "expired"},
		{"accountExpires", "134120800000000000", "1", "expired"},
		{"logonHours", "\x00\x00\x00\x00\x02" + strings.Repeat("\x00", 16), hoursBeforeNine + strings.Repeat("\xff", 16), ""},
		{workstations, "", "DESK7", ""},
		{"msDS-UserAccountDisabled", "FALSE", "TRUE", "disabled"},
		{"pwdAccountLockedTime", "", "20260105092900Z", ""},
		{"pwdAccountLockedTime", "", "000001010000Z", "disabled"},
		{"pwdEndTime", "20260105093100Z", "20260105092900Z", "expired"},
		{"pwdStartTime", "20260105092900Z", "20260105093100Z", "not valid yet"},
		{"nsAccountLock", "false", "true", "disabled"},
		{"accountUnlockTime", "19700101000000Z", "20260105093100Z", ""},
		{"passwordExpirationTime", "20380119031407Z", "19700101000000Z", ""},
	} {
		s := &session{Config: &Config{method: "OS"}, now: mondayAtNine}
		user := func(value string) *ldap.Entry {
			return ldap.NewEntry("cn=u", map[string][]string{"pwdLastSet": {"1"}, c.attribute: {value}})
		}
		open, _ := s.describe(user(c.open), "u")
		refused, _ := s.describe(user(c.refused), "u")
		if open.Stamp != s.stampOf(user("")) || open.Closed != "" || refused.Stamp == open.Stamp || refused.Closed != c.closed {
			t.Errorf("%s: %q gives %+v, and %q gives %+v", c.attribute, c.open, open, c.refused, refused)
		}
	}
}

func FuzzAccountState(f *testing.F) {
	for _, value := range []string{"514", "20260105092900.5+0100", "TRUE", strings.Repeat("\xff", 21)} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, name := range accountAttributes {
			user := ldap.NewEntry("cn=u", map[string][]string{name: {value}})
			if state := refusedState(user, mondayAtNine); value == "" && state != "" {
				t.Errorf("a blank %s means %s", name, state)
			}
		}
	})
}
