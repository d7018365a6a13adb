package access

import (
	"context"
	"crypto/x509"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// PartnerAttempt is a queue manager that calls a message channel.
type PartnerAttempt struct {
	Channel, QMgr string
	Addr          string // host:port
	MCAUser       string
	Peer          *x509.Certificate // nil without one
}

// AdmitPartner applies the CHLAUTH mapping rules and returns the identity that the channel runs as. BLOCKUSER and CONNAUTH
// apply only to clients. The error names the rule that refused the partner; the caller logs it.
func (ctl *Control) AdmitPartner(ctx context.Context, a PartnerAttempt) (auth.Identity, error) {
	rules, q := ctl.chlauthInForce(), auth.Query{Channel: a.Channel, Addr: auth.ParseIP(a.Addr), QMgr: a.QMgr}
	if a.Peer != nil {
		q.Peer, q.Issuer = auth.SubjectOf(a.Peer), auth.NameOf(a.Peer.Issuer)
	}
	caller := &ClientAttempt{Channel: a.Channel, Addr: a.Addr}
	q.FindHosts = ctl.hostFinder(ctx, &q)
	differs := func(current, other *auth.Rule) bool { return auth.MapsDifferently(current, other, a.MCAUser) }
	if err := auth.ResolveHosts(rules, &q, differs); err != nil {
		ctl.blockedEvent(caller, mqi.MQRQ_CHANNEL_BLOCKED_NOACCESS, "", false)
		return auth.Identity{}, err
	}
	rule, warning := auth.Mapping(rules, &q)
	if warning != nil {
		ctl.blockedEvent(caller, mqi.MQRQ_CHANNEL_BLOCKED_NOACCESS, "", true)
		ctl.refusalLog(caller, stageMessage[auth.StageNoAccess], "", true).
			Msgf("queue manager %s at %s on channel %s would be refused by %s", a.QMgr, a.Addr, a.Channel, warning)
	}
	switch {
	case rule == nil:
	case rule.Source == "NOACCESS":
		ctl.blockedEvent(caller, mqi.MQRQ_CHANNEL_BLOCKED_NOACCESS, "", false)
		return auth.Identity{}, fmt.Errorf("it is blocked by %s USERSRC(NOACCESS)", rule)
	case rule.Source == "MAP":
		a.MCAUser = rule.MCAUser
	}
	return ctl.ChannelIdentity(ctx, a.Channel, a.MCAUser)
}

// ChannelIdentity returns the identity of a message channel with that MCAUSER. Blank is the queue manager's own user,
// with the limits of NoMCAUser.
// It fails if the directory cannot supply the user's groups.
func (ctl *Control) ChannelIdentity(ctx context.Context, channel, mcaUser string) (auth.Identity, error) {
	if err := ctl.opt.Settings.refusal(channel); err != nil {
		return auth.Identity{}, err
	}
	id := auth.System(ctl.opt.User)
	if mcaUser != "" {
		account, err := ctl.sources().AwaitAccount(ctx, mcaUser)
		if err != nil {
			return auth.Identity{}, err
		}
		id = auth.Identity{User: mcaUser, UID: -1, Groups: account.Groups, Admin: account.Admin}
	}
	id.Origin, id.NoMCAUser = "channel "+channel, mcaUser == ""
	return id, nil
}
