package access

import "github.com/qmgrd/qmgrd/internal/auth"

// Settings are the qm.ini keys that decide about admission and authority.
type Settings struct {
	// Refusal, unless nil, refuses HTTP logins and message channels.
	Refusal error
	// AwaitedRule does the same while a start-up command is not in effect. The channel is blank for HTTP. It may be nil.
	AwaitedRule func(channel string) error
	// LateAdopt is ChlauthEarlyAdopt=N.
	LateAdopt bool
	// ClusterQueues is ClusterQueueAccessControl: XMITQ, RQMNAME, or blank to accept the authority of either.
	ClusterQueues string
	// AdminGroup is the DN of the directory group whose members are administrators.
	AdminGroup string
	// Passwords is the service at PasswordSocket, or nil. PasswordAdmins is PasswordSocketAdmins.
	Passwords      auth.PasswordService
	PasswordAdmins bool
}

// refusal says why a message channel, or an HTTP login if channel is blank, is refused whatever its credentials.
func (o *Settings) refusal(channel string) error {
	if o.Refusal != nil || o.AwaitedRule == nil {
		return o.Refusal
	}
	return o.AwaitedRule(channel)
}
