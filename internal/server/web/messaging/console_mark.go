package messaging

import (
	"encoding/hex"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// mark returns the depth of a local queue, and a text with which a selection can leave out later messages.
func (s *Service) mark(queue string) (depth int, mark string) {
	var token mqi.Token // selects nothing, if the queue has just been deleted
	if o := s.opt.Manager.Lookup(qmgr.ClassQueue, queue); o != nil && o.Queue != nil {
		depth, token = o.Queue.Mark()
	}
	return depth, s.markPrefix + hex.EncodeToString(token[:])
}

// parseMark refuses a mark from before a restart, because new messages can then have earlier tokens.
func (s *Service) parseMark(mark string) (*mqi.Token, error) {
	digits, current := strings.CutPrefix(mark, s.markPrefix)
	token, err := hex.DecodeString(digits)
	if !current || err != nil || len(token) != len(mqi.Token{}) {
		return nil, exchange.Refuse("MQWB9104E", `"before" is not a mark, or the queue manager has restarted; list the messages again`)
	}
	return (*mqi.Token)(token), nil
}
