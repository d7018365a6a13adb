package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/changelog"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
)

func (e *env) changesCmd() *cobra.Command {
	var since string
	var asJSON bool
	var q changelog.Query
	c := &cobra.Command{Use: "changes QM [OBJECT]", Short: "show who changed definitions or discarded messages",
		Long: "Show the change log, oldest entry first. The queue manager need not be running.\n" +
			"OBJECT is the name of an object or user, or the profile of a record. It may end in *.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if q.Limit < 1 || q.Limit > changelog.MaxEntries {
				return fmt.Errorf("--limit %d: use 1 to %d", q.Limit, changelog.MaxEntries)
			}
			q.Object = cmp.Or(args[1:]...)
			if q.Since, err = parseSince(since); err != nil {
				return err
			}
			page, err := e.readChanges(dir, args[0], q)
			if err != nil {
				return err
			}
			return e.printChanges(page, asJSON, qmdir.IsReplicated(paths.Dir(paths.Locate(dir, args[0]), args[0])))
		}}
	c.Flags().StringVar(&since, "since", "", "only changes since this `time`: 90m, 1h, 7d, 2026-01-31 or '2026-01-31 14:00:00'")
	c.Flags().IntVar(&q.Limit, "limit", 1000, "show the newest `N` changes")
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each change")
	return c
}

func parseSince(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return time.Now().AddDate(0, 0, -int(days)), nil
	}
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return time.Now().Add(-age), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("--since %s: use an age such as 1h or 7d, or a time such as '2026-01-31 14:00:00'", text)
}

// readChanges reads the files. An administrator who may not open them asks the queue manager.
func (e *env) readChanges(dataDir, qm string, q changelog.Query) (changelog.Page, error) {
	cl, err := connect(dataDir, qm)
	if err != nil {
		return changelog.Page{}, err
	}
	page, err := changelog.Read(filepath.Join(paths.Dir(paths.Locate(dataDir, qm), qm), qmdir.ErrorsDir), q)
	if !errors.Is(err, fs.ErrPermission) {
		return page, err
	}
	return cl.Changes(e.ctx, q)
}

func (e *env) printChanges(page changelog.Page, asJSON, replicated bool) (err error) {
	for _, entry := range page.Entries {
		if asJSON {
			err = e.printJSON(entry, "")
		} else {
			_, err = io.WriteString(e.stdout, entry.Text())
		}
		if err != nil {
			return err
		}
	}
	if len(page.Entries) == 0 && !asJSON {
		fmt.Fprintln(e.stderr, "No recorded change matches.")
		if replicated {
			fmt.Fprintln(e.stderr, "Each instance has its own log of the changes made while it was active; run this command on the other instances too.")
		}
	}
	if page.More {
		fmt.Fprintln(e.stderr, "There are older changes; raise --limit to see them.")
	}
	if page.Damaged > 0 {
		fmt.Fprintf(e.stderr, "warning: %s of the change log could not be read\n", counted(page.Damaged, "line"))
	}
	return nil
}

// editUsers changes the users, and records that in the change log.
func (e *env) editUsers(dataDir, qm string, edit func(*auth.Users) error) error {
	store := func(edit func(*auth.Users) error) error { return qmdir.EditUsers(dataDir, qm, edit) }
	dir, err := qmdir.Find(dataDir, qm)
	if err != nil {
		return err
	}
	if qmdir.IsReplicated(dir) { // the active instance records it
		return store(edit)
	}
	warn := func(err error) { fmt.Fprintf(e.stderr, "warning: %v\n", err) }
	log := changelog.New(filepath.Join(dir, qmdir.ErrorsDir), changelog.NoRotation, time.Now, warn)
	defer log.Close()
	return log.EditUsers(e.actor("qmgrd user"), edit, store)
}

// actor describes this process for the change log.
func (e *env) actor(command string) changelog.Actor {
	by := changelog.Actor{User: "root", Origin: command, PID: os.Getpid()}
	if e.owner == "" {
		by.User, _ = qmdir.Account()
	}
	return by
}
