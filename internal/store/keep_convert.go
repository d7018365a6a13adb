package store

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// moveSavedToKeptFile gives an ordinary store the messages that it saved while it was replicated. The table is cleared only when
// the kept file is durable, and a repetition skips the messages that the file has. So an interruption loses and doubles nothing.
func (s *logStore) moveSavedToKeptFile() error {
	if err := s.view.load(); errors.Is(err, ErrCorrupt) {
		s.notice(WideDamage, fmt.Sprintf("%v: damaged nonpersistent messages are discarded", err))
	} else if err != nil {
		return err
	}
	missing := false
	err := s.eachSavedOnlyInTable(func(QID, Seq, Rec) error { missing = true; return nil })
	if err == nil && missing {
		err = s.copySavedToKeptFile()
	}
	if err != nil {
		return err
	}
	return s.clearSaved()
}

func (s *logStore) eachSavedOnlyInTable(fn func(QID, Seq, Rec) error) error {
	return s.Range(tableSaved, nil, nil, func(key, value []byte) error {
		q, seq, rec, ok := parseSaved(key, value)
		if !ok {
			return fmt.Errorf("store: the saved message %x cannot be read", key)
		}
		if _, inFile := s.view.find(q, seq); inFile {
			return nil
		}
		return fn(q, seq, rec)
	})
}

// copySavedToKeptFile replaces the kept file. Up to 0.9.0, a conversion that failed could leave some of the messages in that.
func (s *logStore) copySavedToKeptFile() error {
	var inFile int64
	for _, messages := range s.view.queues {
		for _, m := range messages {
			inFile += keptHeaderLen + m.at.size()
		}
	}
	if err := s.checkSpaceForKeptFile(inFile); err != nil {
		return err
	}
	w := &keptWriter{vol: s.vol, lost: map[QID]bool{}}
	add := func(q QID, seq Seq, rec Rec) error {
		w.addRecord(q, seq, rec)
		return w.cause
	}
	err := w.writeFile(s.opt.FS, s.opt.Dir, func() error {
		for _, q := range s.view.qids() {
			for _, m := range s.view.queues[q] {
				rec, err := s.view.record(q, m)
				if err == nil {
					err = add(q, m.s, rec)
				}
				if err != nil {
					return err
				}
			}
		}
		if err := s.eachSavedOnlyInTable(add); err != nil {
			return err
		}
		w.flush()
		return w.cause
	})
	if isFull(err) {
		return full(fmt.Errorf("the saved NPMCLASS(HIGH) messages cannot be converted: %w", err))
	}
	if err != nil {
		return err
	}
	_ = s.opt.FS.Remove(keptSpillPath(s.opt.Dir)) // nothing refers to it any more; otherwise the next start frees it
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if err := s.state.sayKept(w.count); !isFull(err) {
		return err
	}
	return nil
}

// checkSpaceForKeptFile returns ErrFull unless a kept file can take the table's messages and some more bytes.
func (s *logStore) checkSpaceForKeptFile(more int64) error {
	saved := s.measureSaved()
	if saved.size == 0 {
		return nil
	}
	if err := s.disk.refresh().Check(space.Stop, space.Cost{Files: saved.size + more + saved.rewritten + savedBatchBytes}); err != nil {
		return full(fmt.Errorf("the saved NPMCLASS(HIGH) messages cannot be converted: %w", err))
	}
	return nil
}
