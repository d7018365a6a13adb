package pcf

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	// maxWaiting limits the commands that are set aside. It is below the command queue's initial MAXDEPTH.
	maxWaiting = 2048
	// waitingBytes is the length for which a command counts once more against maxWaiting.
	waitingBytes = 32 << 10
)

// scheduler runs one command at a time. It sets a command aside when that starts to wait for the directory, and likewise the
// same user's later commands, so that they keep their order and delay no other user's.
type scheduler struct {
	group sync.WaitGroup
	room  *semaphore.Weighted
	users map[string]*userJobs
}

// userJobs are the commands of one user.
type userJobs struct {
	last    <-chan struct{}               // closed when those that were set aside have ended; nil if there are none
	stalled atomic.Pointer[chan struct{}] // closed while one of them waits for the directory
}

func newScheduler() *scheduler {
	return &scheduler{room: semaphore.NewWeighted(maxWaiting), users: map[string]*userJobs{}}
}

func pending(done <-chan struct{}) bool {
	select {
	case <-done:
		return false
	default:
		return done != nil
	}
}

func (s *scheduler) jobsOf(user string) *userJobs {
	maps.DeleteFunc(s.users, func(_ string, u *userJobs) bool { return !pending(u.last) })
	if s.users[user] == nil {
		s.users[user] = &userJobs{}
		s.users[user].resume()
	}
	return s.users[user]
}

func (u *userJobs) stall()  { close(*u.stalled.Load()) }
func (u *userJobs) resume() { u.stalled.Store(new(make(chan struct{}))) }

// awaitTurn waits until previous is closed, and calls setAside if that depends on the directory. It fails if setAside does.
func (u *userJobs) awaitTurn(previous <-chan struct{}, setAside func() bool) bool {
	if previous == nil {
		return true
	}
	select {
	case <-previous:
	case <-*u.stalled.Load():
		if !setAside() {
			return false
		}
		<-previous
	}
	return true
}

// run returns when the job has been committed or set aside. A job that is set aside keeps its connection, which has the get in
// its unit of work, and closes in. If ctx ends before it starts, or its commit fails, its command returns to the queue.
func (s *scheduler) run(ctx context.Context, j *job, in qmgr.Handle) (aside bool, err error) {
	user, weight := s.jobsOf(j.md.UserIdentifier), int64(1+len(j.body)/waitingBytes)
	previous, left, finished := user.last, make(chan struct{}), make(chan struct{})
	setAside := sync.OnceValue(func() bool {
		if !s.room.TryAcquire(weight) {
			return false
		}
		_ = j.c.Close(j.ctx, in, mqi.MQCO_NONE) // after a failure, the server's next open fails and is logged
		close(left)
		return true
	})
	j.ctx = auth.WithWaitPolicy(j.ctx, func(wait func()) bool {
		if !setAside() {
			return false
		}
		user.stall()
		defer user.resume()
		wait()
		return true
	})
	var result error
	s.group.Go(func() {
		defer close(finished)
		j.turnedAway = !user.awaitTurn(previous, setAside) || !j.awaitUser(ctx)
		if ctx.Err() == nil && (pending(left) || !ended(j.c)) {
			j.run()
			result = j.close()
		}
		if !pending(left) {
			j.c.Break()
			s.room.Release(weight)
		}
	})
	select {
	case <-left:
	case <-finished:
	}
	if pending(left) {
		return false, result
	}
	user.last = finished
	return true, nil
}

// awaitUser waits until the lookup of the job's user, if one is needed, or ctx has ended. It returns false if it may not wait.
func (j *job) awaitUser(ctx context.Context) bool {
	lookup := j.s.m.Access().GroupLookup(j.md.UserIdentifier)
	return lookup == nil || auth.Await(j.ctx, func() {
		select {
		case <-lookup:
		case <-ctx.Done():
		}
	})
}
