package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// A change of the users applies within two seconds. Polling also sees an editor, a mounted secret and another host of a
// multi-instance queue manager.
const (
	usersPollInterval = 500 * time.Millisecond
	// An editor empties or removes a file before it writes it. So the files are read once they have rested for settleTime,
	// but after maxSettleRounds even if they keep changing.
	settleTime      = 200 * time.Millisecond
	maxSettleRounds = 4
)

// usersReading is the outcome of the latest reading of the users.
type usersReading struct {
	stamp   string // taken before it
	problem string // blank if it succeeded
	retry   bool   // the problem may pass without a change of the files
}

// usersStamp changes when the users may have.
func (s *security) usersStamp() string {
	var files []string
	if s.opt.inContainer() {
		files = secretUserFiles()
	}
	if s.ha != nil {
		return fmt.Sprint(stampOf(files...), s.ha.instance.Load().Users().Changes())
	}
	return stampOf(append(files, qmdir.UsersFile(s.dir))...)
}

// readAllUsers returns the stored users and those of a secret. If only the secret is unusable, it returns a table beside the error.
func (s *security) readAllUsers() (*auth.Users, error) {
	users, err := s.readUsers()
	if err != nil {
		return nil, paths.ExplainDenied(err)
	}
	if s.opt.inContainer() {
		err = s.secretUsers.addTo(users, s.changes)
	}
	return users, paths.ExplainDenied(errors.Join(err, s.noteAppPassword(users)))
}

func (s *security) watchUsers(ctx context.Context) error {
	isCurrent := func(stamp string) bool {
		last := s.usersRead.Load()
		return stamp == last.stamp && !last.retry
	}
	pollFiles(ctx, s.clk, s.usersStamp, isCurrent, s.reloadUsers)
	return nil
}

// pollFiles calls reload whenever the stamp is not current, until ctx ends.
func pollFiles(ctx context.Context, clk clock.Clock, stamp func() string, isCurrent func(stamp string) bool, reload func()) {
	pause := func(d time.Duration) bool {
		select {
		case <-ctx.Done():
			return false
		case <-clk.After(d):
			return true
		}
	}
	for pause(usersPollInterval) {
		latest := stamp()
		if isCurrent(latest) {
			continue
		}
		for round, previous := 0, ""; round < maxSettleRounds && latest != previous; round++ {
			if !pause(settleTime) {
				return
			}
			previous, latest = latest, stamp()
		}
		reload()
	}
}

// reloadUsers applies what it can read, and logs a new problem or a change.
func (s *security) reloadUsers() {
	var before, now usersReading
	changed := s.qm.Access().ReloadUsers(func() *auth.Users {
		now.stamp = s.usersStamp()
		users, err := s.readAllUsers()
		if err != nil {
			now.problem = fmt.Sprintf("the users cannot be read: %v; until you correct this, the previous users remain in effect", err)
			_, now.retry = errors.AsType[*fs.PathError](err)
		}
		before = *s.usersRead.Swap(&now)
		return users
	})
	if now.problem != "" && now.problem != before.problem {
		s.warn(now.problem)
	}
	if changed || now.problem == "" && before.problem != "" {
		s.log.Info().Msg("the users have been reloaded")
	}
}
