package group_test

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/mq"
)

func TestIGQUsesTheMessageDescriptor(t *testing.T) {
	runPaths(t, node.Config{}, map[string]func(*paths){
		"expiry counts down on the transmission queue": func(p *paths) {
			const wait, rounding = time.Second, 100 * time.Millisecond
			expiring := persistent("expiring")
			expiring.Expiry = time.Hour
			p.a.PutMessage("RQ1", expiring, persistent("unlimited"))
			time.Sleep(wait + rounding)
			p.runAgent()
			if left := p.b.Get("LQ1").Expiry; left <= 0 || left > time.Hour-wait {
				p.Errorf("the expiry is %v, want a positive one of at most %v", left, time.Hour-wait)
			}
			equal(p, p.b.Get("LQ1").Expiry, 0)
		},
		"only CTX and ALTIGQ check the user": func(p *paths) {
			p.runAgent()
			for mode, checked := range map[string]bool{"DEF": false, "ONLYIGQ": false, "CTX": true, "ALTIGQ": true} {
				p.b.MQSC("ALTER QMGR IGQAUT(%s)", mode)
				check(p, p.sender.q.Put(p.Context(), persistent(mode), mq.PutOptions{Flags: mqi.MQPMO_NO_CONTEXT}))
				p.b.WaitFor("DISPLAY QSTATUS("+sharedXmitQ+") ALL", "CURDEPTH(0)", "UNCOM(NO)")
				if checked {
					equal(p, p.b.Depth("LQ1"), 0)
					p.deadLettered(mqi.MQRC_NOT_AUTHORIZED, "LQ1")
				} else {
					wantTexts(p, p.received(1), mode)
				}
			}
		},
		"the MQMDE of a message in a group counts towards the size limit": func(p *paths) {
			const longest = 63*1024 - mqi.MQXQH_CURRENT_LENGTH - mqi.MQMDE_CURRENT_LENGTH
			for excess := range 2 {
				m := mq.NewMessage(make([]byte, longest+excess))
				m.GroupID, m.Seq, m.Flags = mq.ID{1}, 1, mq.InGroup
				check(p, p.sender.send(m))
				p.waiting(1, excess)
			}
		},
	})
}
