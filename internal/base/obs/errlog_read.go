package obs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const (
	maxErrorLogEntry = 4 << 20 // bytes; a reader skips a longer one
	followInterval   = 250 * time.Millisecond
)

// ErrorLogSeparator ends each entry.
var ErrorLogSeparator = "\n" + strings.Repeat("-", 79) + "\n"

// errorLogFiles returns the names of the files, newest first.
func errorLogFiles(dir string) []string {
	return []string{filepath.Join(dir, "AMQERR01.LOG"), filepath.Join(dir, "AMQERR02.LOG"), filepath.Join(dir, "AMQERR03.LOG")}
}

// ErrorLogEntry is an entry of the error log.
type ErrorLogEntry struct {
	Time        string `json:"time"`
	ID          string `json:"id"`
	Text        string `json:"text"`
	Inserts     string `json:"inserts,omitempty"`
	Explanation string `json:"explanation"`
}

// ParseErrorLogEntry reads an entry with its separator.
func ParseErrorLogEntry(text string) (e ErrorLogEntry, ok bool) {
	text, complete := strings.CutSuffix(text, ErrorLogSeparator)
	heading, text, _ := strings.Cut(text, "\n\n")
	_, stamp, dated := strings.Cut(heading, " Time(")
	e.Time, _, _ = strings.Cut(stamp, ")")
	_, inserts, _ := strings.Cut(stamp, " CommentInsert1(")
	e.Inserts = strings.TrimSuffix(inserts, ")")
	text, e.Explanation, _ = strings.Cut(text, "\n\n")
	if strings.Join(strings.Fields(e.Explanation), " ") == "EXPLANATION: ACTION:" { // the sections are there even if empty
		e.Explanation = ""
	}
	e.ID, text, _ = strings.Cut(text, ": ")
	e.Text, e.Explanation = attachColons(strings.TrimPrefix(text, e.ID+": ")), attachColons(e.Explanation)
	return e, complete && dated
}

// ErrorLogReader passes on the entries of all files of an error log, oldest first.
type ErrorLogReader struct {
	Since  time.Time
	Follow bool // wait for further entries, until the context ends
	Visit  func(ErrorLogEntry) error
	Flush  func() error // called before each wait, and at the end

	file    *os.File // open, so that a rotation cannot hide its end
	pending []byte   // the beginning of an entry
}

// Read reads the log in a directory.
func (r *ErrorLogReader) Read(ctx context.Context, dir string, clk clock.Clock) error {
	defer func() { r.file.Close() }()
	for {
		if err := errors.Join(r.catchUp(ctx, dir), r.Flush()); err != nil || !r.Follow {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-clk.After(followInterval):
		}
	}
}

// catchUp lists the newer files first: if there are any, the current one is complete.
func (r *ErrorLogReader) catchUp(ctx context.Context, dir string) error {
	newer, err := r.openNewer(dir)
	if err == nil && r.file != nil {
		err = r.drain(ctx)
	}
	for _, f := range slices.Backward(newer) {
		r.file.Close() // which a nil file allows
		r.file, r.pending = f, nil
		if err == nil {
			err = r.drain(ctx)
		}
	}
	return err
}

// openNewer opens the files that follow the current one, newest first. In that order a rotation can repeat a file, but not skip one.
func (r *ErrorLogReader) openNewer(dir string) (files []*os.File, err error) {
	for _, name := range errorLogFiles(dir) {
		f, err := os.Open(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return files, err
		case isSameFile(f, r.file):
			return files, f.Close()
		case slices.ContainsFunc(files, func(opened *os.File) bool { return isSameFile(f, opened) }):
			f.Close()
		default:
			files = append(files, f)
		}
	}
	return files, nil
}

func isSameFile(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (r *ErrorLogReader) drain(ctx context.Context) error {
	const chunk = 256 << 10
	for ctx.Err() == nil {
		r.pending = slices.Grow(r.pending, chunk)
		n, err := r.file.Read(r.pending[len(r.pending):][:chunk])
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r.pending = r.pending[:len(r.pending)+n]
		if err := r.visitComplete(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (r *ErrorLogReader) visitComplete() error {
	separator := []byte(ErrorLogSeparator)
	for {
		_, rest, found := bytes.Cut(r.pending, separator)
		if !found {
			if len(r.pending) > maxErrorLogEntry {
				r.pending = bytes.Clone(r.pending[len(r.pending)-len(separator):])
			}
			return nil
		}
		e, ok := ParseErrorLogEntry(string(r.pending[:len(r.pending)-len(rest)]))
		r.pending = rest
		if at, err := time.Parse(time.RFC3339, e.Time); !ok || err != nil || at.Before(r.Since) {
			continue
		}
		if err := r.Visit(e); err != nil {
			return err
		}
	}
}
