package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Check verifies the store in dir, which must not be open: format, structure of the state file, every record, the
// log, and the kept messages. The error says that it could not look; faults come as Problems. It changes nothing.
func Check(dir string, fs vfs.FS) ([]Problem, error) { return CheckAndName(dir, fs, nil) }

// CheckAndName is Check with Options.Namer.
func CheckAndName(dir string, fs vfs.FS, namer Namer) ([]Problem, error) {
	if fs == nil {
		fs = vfs.OS()
	}
	if ok, err := exists(fs, dir); err != nil || !ok {
		return nil, errors.Join(err, fmt.Errorf("store: there is no store in %s", dir))
	}
	lock, err := lockDir(fs, dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	c := &checker{ctx: context.Background(), fs: fs, dir: dir, namer: namer, bodies: map[Problem]damagedRecord{}}
	err = c.run()
	return c.out, err
}

const maxProblems = 1000 // a ruined file must not fill the screen

type checker struct {
	fs  vfs.FS
	dir string
	out []Problem

	bodies map[Problem]damagedRecord // the problems that affect only a body in the state file; nil for a snapshot

	namer Namer

	ctx  context.Context
	live *state // of a running store whose checkpoints are suspended; nil if the store is closed
}

// openState returns the state file and the function that releases it.
func (c *checker) openState() (*state, func() error, error) {
	if c.live != nil {
		return c.live, func() error { return nil }, nil
	}
	s, err := openState(Options{FS: c.fs, Dir: c.dir, ReadOnly: true, AcceptLoss: true, Namer: c.namer})
	return s, s.close, err
}

// describe is state.describe for a state file that may not open.
func (c *checker) describe(m messageKey, head []byte) string {
	s, release, err := c.openState()
	if err != nil {
		return fmt.Sprintf("message %d on queue number %d", m.s, m.q)
	}
	defer release()
	return s.describe(m, head)
}

// add reports whether there is room for another one.
func (c *checker) add(p Problem) bool {
	if len(c.out) < maxProblems {
		c.out = append(c.out, p)
	}
	return len(c.out) < maxProblems
}

// addErr turns an ErrCorrupt into a Problem; another error is handed back.
func (c *checker) addErr(file string, err error) error {
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		var errs []error
		for _, err := range several.Unwrap() {
			errs = append(errs, c.addErr(file, err))
		}
		return errors.Join(errs...)
	}
	if ce, ok := errors.AsType[*corruption](err); ok {
		c.add(ce.Problem)
	} else {
		c.add(Problem{file, "content", err.Error()})
	}
	return nil
}

func (c *checker) run() error {
	n, err := checkFormat(c.fs, c.dir)
	if err := c.addErr(formatPath(c.dir), err); err != nil {
		return err
	}
	there, err := exists(c.fs, statePath(c.dir))
	switch {
	case err != nil:
		return err
	case n == 0 && !there && len(c.out) == 0:
		return fmt.Errorf("store: there is no store in %s", c.dir)
	case !there:
		c.add(Problem{statePath(c.dir), "file", "missing"})
		return nil
	case n == 0 && len(c.out) == 0:
		c.add(Problem{formatPath(c.dir), "file", "missing"})
	}
	if err := c.checkState(); err != nil {
		return err
	}
	if n >= formatLog {
		if err := c.checkLog(isReplicatedFormat(n)); err != nil {
			return err
		}
	}
	return c.checkKept()
}

// checkKept verifies the kept messages, and that their file is there if the last end left some in it.
func (c *checker) checkKept() error {
	there, err := exists(c.fs, keptPath(c.dir))
	if err != nil {
		return err
	}
	if there {
		return c.addErr(keptPath(c.dir), browseKept(c.fs, c.dir, c.describe, func(keptRecord) {}))
	}
	nat, _ := c.fs.(vfs.Native)
	if verifyPages(nat, statePath(c.dir), salvaging, nil) != nil {
		return nil // reported already
	}
	said := uint64(0)
	st, release, err := c.openState()
	if err == nil {
		said, err = st.keptSaid()
		err = errors.Join(err, release())
	}
	switch {
	case errors.Is(err, ErrCorrupt): // reported already, too
		return nil
	case err != nil:
		return err
	case said > 0:
		c.add(Problem{keptPath(c.dir), "file", fmt.Sprintf("missing: the last shutdown saved %d nonpersistent messages in it", said)})
	}
	return nil
}

// checkLog replays the log as a start would, reads every value that is alive, and changes nothing.
func (c *checker) checkLog(replicated bool) error {
	before := len(c.out)
	for _, sub := range []string{"log", "big"} {
		name := filepath.Join(c.dir, sub)
		if st, err := c.fs.Stat(name); err == nil && !st.IsDir() {
			c.add(Problem{name, "file", "expected a directory"})
		}
	}
	if len(c.out) > before {
		return nil
	}
	nat, _ := c.fs.(vfs.Native)
	if verifyPages(nat, statePath(c.dir), salvaging, nil) != nil {
		return nil // reported already; without the state file nobody knows where the log begins
	}
	st, release, err := c.openState()
	if err != nil {
		return c.addErr(statePath(c.dir), err)
	}
	start, err := st.replayFrom()
	var applied Applied
	if err == nil && replicated {
		applied, err = st.applied()
	}
	if cerr := release(); err != nil || cerr != nil {
		return c.addErr(statePath(c.dir), errors.Join(err, cerr))
	}
	g, files := newGeneration(), newFiles(c.fs, c.dir)
	defer files.close()
	if replicated && len(c.bodies) == 0 {
		return c.addErr(files.dir, checkEntries(files, start, applied, func(*logOp) {}))
	}
	if replicated {
		g.recovered = true // the state file may have any message of the log
		err := checkEntries(files, start, applied, g.apply)
		c.forgetConsumed(g)
		return c.addErr(files.dir, err)
	}
	rep := &replayer{apply: func(ops []logOp) {
		for i := range ops {
			g.apply(&ops[i])
		}
	}}
	sc := &scanner{files: files, flag: os.O_RDONLY, visit: rep.visit, vouched: files.durable()}
	if err := sc.run(start); err != nil {
		return c.addErr(files.dir, err)
	}
	read := map[ref]bool{} // long values, which many messages may share
	return g.refs(func(r ref) error {
		if r.n == 0 || read[r] || len(c.out) >= maxProblems {
			return nil
		}
		if r.n >= filePage {
			read[r] = true
		}
		err := files.verifyBig(r)
		if r.seg != segBig {
			_, err = files.read(r)
		}
		if errors.Is(err, errMoved) {
			err = corrupt(files.segName(r.seg), "file", "missing, though the log names it")
		}
		if r.seg == segBig && err == nil {
			name := files.bigName(r.off)
			if st, serr := c.fs.Stat(name); serr == nil && st.Size() != int64(r.n) {
				err = corrupt(name, "size", fmt.Sprintf("%d bytes, the log says %d", st.Size(), r.n))
			}
		}
		return c.addErr(files.dir, err)
	})
}

// forgetConsumed drops the damaged bodies of messages that the log removes. A replicated store can deliver a message from another
// instance's copy, and its own stays until the next checkpoint.
func (c *checker) forgetConsumed(log *generation) {
	if len(c.out) == maxProblems { // those that are not listed may matter
		return
	}
	c.out = slices.DeleteFunc(c.out, func(p Problem) bool {
		d, isBody := c.bodies[p]
		return isBody && d.supersededBy(&delta{cur: log})
	})
}

// noteIfBody records whether the last problem concerns a message whose header is intact.
func (c *checker) noteIfBody(s *state, d damagedRecord) {
	m, isMessage := d.message()
	if !isMessage || c.bodies == nil {
		return
	}
	if s.view(func(tx *bolt.Tx) error { _, err := s.messageIn(tx, m); return err }) == nil {
		c.bodies[c.out[len(c.out)-1]] = d
	}
}

func (c *checker) checkState() error {
	nat, ok := c.fs.(vfs.Native)
	if !ok {
		return errors.New("store: this file system has no real files, bbolt needs one")
	}
	before := len(c.out)
	if err := walkPages(nat, statePath(c.dir), strictly, nil, c.add); err != nil {
		return fmt.Errorf("store: read %s: %w", statePath(c.dir), err)
	}
	if len(c.out) > before {
		return nil // bbolt must not map this
	}
	s, release, err := c.openState()
	if err != nil {
		return c.addErr(statePath(c.dir), err)
	}
	defer release()
	if c.live == nil { // it repeats the page walk, and must not overlap a checkpoint that resumes
		err = s.view(func(tx *bolt.Tx) error {
			for err := range tx.Check() {
				c.add(Problem{s.path, "bbolt", err.Error()})
			}
			return nil
		})
	}
	var found []damagedRecord
	err = errors.Join(err, s.findDamage(c.ctx.Err, func(d damagedRecord, first bool) {
		if first && len(found) < maxProblems {
			found = append(found, d)
		}
	}))
	for _, d := range found {
		err = errors.Join(err, c.addErr(s.path, affecting(d.cause, s.describeRecord(d))))
		c.noteIfBody(s, d)
	}
	return err
}

// affecting adds to a report of damage what it costs.
func affecting(err error, what string) error {
	if c, ok := errors.AsType[*corruption](err); ok {
		return corrupt(c.File, c.Where, c.What+"; this affects "+what)
	}
	return err
}

// checkRecord verifies a record and, for a message, its counterpart.
func (s *state) checkRecord(tx *bolt.Tx, name, key, rec []byte, bodies *checkedBodies) error {
	_, err := openRecord(s.path, name, key, rec)
	if s.touched(tx, len(rec)); err != nil || sealedHere(name) {
		return err
	}
	return checkMessage(s, tx, name, key, rec, bodies)
}

func checkMessage(s *state, tx *bolt.Tx, name, key, rec []byte, bodies *checkedBodies) error {
	if name[0] == bucketBody && len(key) == chunkKeyLen {
		return nil // checked with its message; an interrupted checkpoint may have left it without one
	}
	if len(key) != 8 {
		return corrupt(s.path, placeOf(name, key), "key is not a message number")
	}
	q := QID(be.Uint32(name[1:]))
	if name[0] == bucketHead {
		h, err := s.fullHead(tx, name, key, rec)
		if err != nil {
			return err
		}
		n := h.bodyLen
		if body, pinned, err := s.bodyRef(tx, q, key, n); pinned && err == nil {
			_, err = bodies.check(s, body, q, key)
			return err
		}
		_, err = s.body(tx, q, key, n, nil, s.readPinnedPiece)
		s.touched(tx, int(n))
		return err
	}
	if h := tx.Bucket(queueBucket(bucketHead, q)); h == nil || h.Get(key) == nil {
		return corrupt(s.path, placeOf(name, key), "body without header")
	}
	return nil
}
