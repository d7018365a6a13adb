package channel

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// maxPartners limits the partners for which one channel keeps saved status.
const maxPartners = 10_000

// Serve runs an inbound channel whose INITIAL_DATA a listener has read. It closes nc before it returns.
func (e *Engine) Serve(nc net.Conn, theirs *wire.ID) {
	s := e.newSession(nc, &definition{name: strings.ReplaceAll(theirs.Channel, "+QMNAME+", e.qm.Name())})
	s.connName, _, _ = net.SplitHostPort(nc.RemoteAddr().String())
	var a *agent
	err := s.during(e.ctx, func() (err error) {
		a, err = s.answer(theirs)
		return err
	})
	if errors.Is(err, context.Canceled) {
		err = errShutdown
	}
	switch {
	case a != nil:
		defer a.finish()
		if err == nil {
			err = s.run(a)
		}
		a.quiesce(err) // from now on, a new call waits for this agent instead of being refused
		a.reportEnd(classify(err), mqi.MQRQ_CHANNEL_STOPPED_ERROR)
		if f := classify(err); f.kind == sequenceError {
			s.countRefusal(f)
		}
		s.close(err)
	case err != nil:
		e.logEnd(s.endpoint, classify(err))
		s.countRefusal(classify(err))
		s.close(err)
	default:
		s.link.close(nil)
	}
}

// countRefusal adds a caller that this end has turned away to the recent refusals.
func (s *session) countRefusal(f *failure) {
	if !f.normal() && !f.remote && f.code != 0 {
		s.e.qm.Discards().Refused(discard.Decision{Reason: discard.PartnerRefused, Code: int32(f.rc), Call: "MQCONN", Object: s.name,
			Application: cmp.Or(s.partner.QMgr, "a queue manager") + " at " + s.connName}, f.cause+". "+f.remedy)
	}
}

// answer is the responder's side of the initial exchange. A ping or a request for a callback needs no agent.
func (s *session) answer(theirs *wire.ID) (a *agent, err error) {
	if s.e.opt.Isolated != nil {
		return nil, disabled.because("%v", s.e.opt.Isolated)
	}
	if err := s.admit(theirs); err != nil {
		return nil, err
	}
	ours := s.e.offer(s.def)
	if err := s.negotiate(ours, theirs); err != nil {
		return nil, err
	}
	ch := s.e.channel(s.name)
	switch {
	case s.e.controlOf(ch).Stopped:
		err = disabled.because("the channel is stopped")
	case s.peer.ping:
	case s.def.typ == typeSender:
		err = s.e.startAutomatically(s.def, false)
		s.e.launchNow(ch, typeSender)
	default:
		a, err = s.claim(ch)
	}
	if err == nil {
		err = s.link.send(&frame.Frame{Type: wire.InitialData, ID: ours})
	}
	if err == nil && s.peer.ping {
		var f frame.Frame
		if f, err = s.expect(wire.Ping); err == nil {
			err = s.link.send(&f)
		}
	}
	return a, err
}

// admit finds the definition and applies the security checks.
func (s *session) admit(theirs *wire.ID) (err error) {
	if err := s.identify(theirs); err != nil {
		return err
	}
	stored, d := s.e.lookup(objdef.ClassChannel, s.name), s.e.storedDefinition(s.name)
	switch {
	case stored == nil:
		return undefined.because("it is not defined here")
	case objdef.SystemDefault(stored): // these exist everywhere with full authority, and CHLAUTH is often disabled
		return template.because("it only supplies the defaults of other channels")
	case d == nil || !slices.Contains(callers[d.typ], s.peer.typ):
		return wrongType.because("a %s channel cannot call a %s channel", s.peer.typ, stored.Get("CHLTYPE"))
	}
	s.def, s.xmitQ = d, d.xmitQ
	if err := s.checkTLS(); err != nil {
		return err
	}
	attempt := access.PartnerAttempt{Channel: s.name, QMgr: s.partner.QMgr, Addr: s.link.nc.RemoteAddr().String(), MCAUser: d.text("MCAUSER")}
	if s.secure != nil && len(s.secure.PeerCertificates) > 0 {
		attempt.Peer = s.secure.PeerCertificates[0]
	}
	if s.user, err = s.e.qm.Access().AdmitPartner(s.e.ctx, attempt); err != nil {
		return blocked.because("%v", err)
	}
	s.trusted = true
	return d.supported()
}

// claim registers the session's agent. A leftover instance is adopted: it has committed or backed out before claim
// returns, so the saved status that the new session reports is final.
func (s *session) claim(ch *channel) (*agent, error) {
	for {
		a, old, err := s.tryClaim(ch)
		if old == nil {
			return a, err
		}
		if old.draining.Load() {
			s.e.await(s.e.ctx, []*agent{old}, drainLimit)
		} else if !s.mayAdopt(old) {
			return nil, inUse.because("an instance from %s is still active", old.snapshot().connName)
		}
		old.abort(errAdopted)
		<-old.done
	}
}

func (s *session) tryClaim(ch *channel) (a, old *agent, err error) {
	key := ""
	if s.def.typ.passive() {
		key = s.partner.QMgr
	}
	s.e.mu.Lock()
	defer s.e.mu.Unlock()
	_, known := ch.saved[s.partner.QMgr]
	switch {
	case !s.e.running:
		return nil, nil, errShutdown
	case ch.control.Stopped:
		return nil, nil, disabled.because("the channel is stopped")
	case !known && len(ch.saved) >= maxPartners:
		return nil, nil, negotiationFailed.because("the channel has saved status for %d partners, which is the limit", maxPartners)
	case ch.agents[key] != nil:
		return nil, ch.agents[key], nil
	}
	a = s.e.newAgentLocked(ch, s.def.typ, key, Binding)
	a.status.endpoint, a.status.session, a.status.startedWith = s.endpoint, s, s.def.stored()
	return a, nil, nil
}

func (s *session) mayAdopt(old *agent) bool {
	st := old.snapshot()
	if st.session == nil || old.stopping.Err() != nil {
		return true
	}
	lists := func(list []string, word string) bool {
		return len(list) == 0 || slices.Contains(list, "ALL") || slices.Contains(list, word)
	}
	return lists(s.e.opt.Adopt, string(s.def.typ)) && st.partner.QMgr == s.partner.QMgr &&
		(!lists(s.e.opt.AdoptCheck, "ADDRESS") || executor.SameHost(st.connName, s.connName))
}
