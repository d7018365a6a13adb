package group

import (
	"math"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The group marks which revision of each definition a member has copied. The member stores the revision of its newest mark
// under copiedKey. A later mark shows that the member's directory was put back to an earlier state, and lacks that copy.
const copiedKey = "qsg-copied"

// copyMarks returns this member's marks by the key of their definition.
func (s *Service) copyMarks() map[string]sharing.Entry {
	marks := map[string]sharing.Entry{}
	for name, e := range s.Entries(sharing.Copies) {
		if key, own := strings.CutPrefix(name, sharing.Scoped(s.config.Member, "")); own {
			marks[key] = e
		}
	}
	return marks
}

// forgetLostCopies resets the marks that are newer than the local store, once after each start.
func (s *Service) forgetLostCopies() error {
	if s.copiedUpTo != "" {
		return nil
	}
	known := int64(math.MaxInt64) // earlier releases stored nothing
	err := s.manager.RangeState(store.TableMeta, []byte(copiedKey), func(_, value []byte) (err error) {
		known, err = strconv.ParseInt(string(value), 10, 64)
		return err
	})
	for key, mark := range s.copyMarks() {
		if err == nil && mark.Revision > known {
			err = s.Swap(sharing.Copies, sharing.Scoped(s.config.Member, key), mark.Revision, "0")
		}
	}
	if err == nil {
		s.copiedUpTo = strconv.FormatInt(known, 10)
	}
	return err
}

func (s *Service) saveCopied() error {
	var newest int64
	for _, mark := range s.copyMarks() {
		newest = max(newest, mark.Revision)
	}
	value := strconv.FormatInt(newest, 10)
	if value == s.copiedUpTo {
		return nil
	}
	err := s.manager.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(copiedKey), Value: []byte(value)}).Wait(s.ctx)
	if err == nil {
		s.copiedUpTo = value
	}
	return err
}
