package directory

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"
)

// accountRule recognizes, in one attribute, a state in which the directory refuses a user's bind.
type accountRule struct {
	attribute string
	applies   func(value string, now time.Time) bool
	state     string
}

// Flags of Active Directory's userAccountControl.
const (
	flagDisabled        = 0x2
	flagLockedOut       = 0x10
	flagSmartCardOnly   = 0x40000
	flagPasswordExpired = 0x800000

	computedFlags = "msDS-User-Account-Control-Computed"
	// workstations limits the servers at which a user may bind. Their names are not known here, so any change counts.
	workstations = "userWorkstations"
)

// closedRules find an account that may not be used at all.
var closedRules = []accountRule{
	{"userAccountControl", hasFlag(flagDisabled), "disabled"}, // Active Directory
	{"accountExpires", fileTimePassed, "expired"},
	{"msDS-UserAccountDisabled", isTrue, "disabled"}, // AD LDS
	{"pwdEndTime", timePassed, "expired"},            // OpenLDAP
	{"pwdStartTime", timeAhead, "not valid yet"},
	{"pwdAccountLockedTime", func(v string, _ time.Time) bool { return v == "000001010000Z" }, "disabled"},
	{"nsAccountLock", isTrue, "disabled"}, // 389 Directory Server
}

// passwordRules find an account whose password is refused for now. Its certificates stay valid.
var passwordRules = []accountRule{
	{computedFlags, hasFlag(flagLockedOut), "locked"}, // Active Directory and AD LDS
	{computedFlags, hasFlag(flagPasswordExpired), "password expired"},
	{"userAccountControl", hasFlag(flagSmartCardOnly), "smart card required"},
	{"logonHours", outsideHours, "outside its logon hours"},
	{"pwdAccountLockedTime", func(string, time.Time) bool { return true }, "locked"}, // OpenLDAP
	{"accountUnlockTime", timeAhead, "locked"},                                       // 389 Directory Server
	{"passwordExpirationTime", timePassed, "password expired"},
}

// accountAttributes lists what the rules read.
var accountAttributes = func() []string {
	names := []string{workstations}
	for _, rule := range slices.Concat(closedRules, passwordRules) {
		names = append(names, rule.attribute)
	}
	slices.Sort(names)
	return slices.Compact(names)
}()

// stateOf returns the state of the first rule that applies, or "".
func stateOf(user *ldap.Entry, rules []accountRule, now time.Time) string {
	for _, rule := range rules {
		if value := user.GetEqualFoldAttributeValue(rule.attribute); value != "" && rule.applies(value, now) {
			return rule.state
		}
	}
	return ""
}

// refusedState says why the directory would refuse the user's password, or is blank.
func refusedState(user *ldap.Entry, now time.Time) string {
	return cmp.Or(stateOf(user, closedRules, now), stateOf(user, passwordRules, now))
}

func isTrue(value string, _ time.Time) bool { return strings.EqualFold(value, "TRUE") }

func hasFlag(flag int64) func(string, time.Time) bool {
	return func(value string, _ time.Time) bool {
		flags, _ := strconv.ParseInt(value, 10, 64)
		return flags&flag != 0
	}
}

// fileTimePassed reads a number of 100 nanoseconds since 1601. Zero means never.
func fileTimePassed(value string, now time.Time) bool {
	const secondsTo1970 = 11_644_473_600
	n, _ := strconv.ParseInt(value, 10, 64)
	return n > 0 && n/1e7-secondsTo1970 <= now.Unix()
}

func timePassed(value string, now time.Time) bool {
	at, err := ber.ParseGeneralizedTime([]byte(value))
	return err == nil && !at.After(now)
}

func timeAhead(value string, now time.Time) bool {
	at, err := ber.ParseGeneralizedTime([]byte(value))
	return err == nil && at.After(now)
}

// outsideHours reads one bit for each hour of the week in UTC, from Sunday, lowest bit first.
func outsideHours(value string, now time.Time) bool {
	hour := int(now.UTC().Weekday())*24 + now.UTC().Hour()
	return len(value) == 7*24/8 && value[hour/8]&(1<<(hour%8)) == 0
}
