package messaging

import (
	"context"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// maxBlank is more than the longest message of a request, with its properties.
const maxBlank = 129 << 20

// blank returns zeros that take no memory, because nothing writes to them. They stand in for a body that exceeds MAXMSGL, so that
// the queue manager itself still chooses the reason code, and counts and traces the refusal.
var blank = sync.OnceValues(func() ([]byte, error) {
	return unix.Mmap(-1, 0, maxBlank, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
})

func blankBody(length int) ([]byte, error) {
	zeros, err := blank()
	if err != nil {
		return nil, err
	}
	return zeros[:length:length], nil
}

// tooLongToLoad reports whether a large message exceeds MAXMSGL wherever it is routed. queue is blank for a publication, and
// target is the queue manager that the caller named, if any.
func (s *Service) tooLongToLoad(queue, target string, length int) bool {
	if length <= membudget.Large() {
		return false
	}
	limit := s.opt.Manager.QmgrDef().Int("MAXMSGL")
	if o := s.opt.Manager.Lookup(qmgr.ClassQueue, queue); o != nil && target == "" {
		if def := o.Def(); def != nil && def.Kind == "QLOCAL" && !s.mayRouteElsewhere(def) {
			limit = min(limit, def.Int("MAXMSGL"))
		}
	}
	return length > int(limit)
}

// mayRouteElsewhere reports whether a cluster may choose another instance of a local queue.
func (s *Service) mayRouteElsewhere(queue *qmgr.Def) bool {
	use := queue.Get("CLWLUSEQ")
	if use == "QMGR" {
		use = s.opt.Manager.QmgrDef().Get("CLWLUSEQ")
	}
	return use == "ANY"
}

// refuseTooLong returns the queue manager's refusal of the next frame, and skips its n bytes, if it exceeds MAXMSGL.
func (p *putter) refuseTooLong(n int) error {
	length := len(p.header) + n
	if !p.s.tooLongToLoad(p.x.queue, p.x.target, length) {
		return nil
	}
	if err := p.commit(); err != nil { // so that the unit of work holds nothing else
		return err
	}
	refusal := p.x.refusalOfLength(p.r.Context(), *p.md, length)
	if refusal != nil {
		_, _ = p.in.Discard(n) // a sender that is still writing could miss the reply
	}
	return refusal
}

// refusalOfLength returns the error of a put of that length, and puts nothing. The session must have no unit of work.
func (x *session) refusalOfLength(ctx context.Context, md mqi.MD, length int) error {
	body, err := blankBody(length)
	if err != nil {
		return err
	}
	md.Format = "" // the zeros have no MQRFH2
	pmo := mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_SYNCPOINT | mqi.MQPMO_FAIL_IF_QUIESCING
	refusal := x.c.Put(ctx, x.h, &md, &pmo, body)
	if refusal == nil || isWarning(refusal) { // MAXMSGL was raised just now
		return x.c.Backout(ctx)
	}
	return refusal
}
