package qload

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/mq"
)

// NumberInsert in a file name stands for 1, 2, 3 and so on.
const NumberInsert = "%n"

func numbered(pattern string, n int) string {
	return strings.ReplaceAll(pattern, NumberInsert, strconv.Itoa(n))
}

// SeriesReader reads numbered files, from 1 up to the first that is missing.
type SeriesReader struct {
	Pattern string
	Files   int // opened so far

	file   *os.File
	reader *Reader
}

// Next implements Source.
func (s *SeriesReader) Next() (*mq.Message, error) {
	for {
		if s.file == nil {
			f, err := os.Open(numbered(s.Pattern, s.Files+1))
			if errors.Is(err, fs.ErrNotExist) && s.Files > 0 {
				return nil, io.EOF
			}
			if err != nil {
				return nil, err
			}
			s.Files++
			s.file, s.reader = f, NewReader(f)
		}
		m, err := s.reader.Next()
		if err == nil {
			return m, nil
		}
		s.file.Close()
		if s.file = nil; err != io.EOF {
			return nil, fmt.Errorf("%s: %w", numbered(s.Pattern, s.Files), err)
		}
	}
}

// SeriesWriter writes each message to a numbered file of its own.
type SeriesWriter struct {
	Pattern   string
	NewWriter func(io.Writer) *Writer
	Overwrite bool // otherwise existing files are skipped
	Sync      bool // the files get the only copy
	Files     int  // written so far

	number int
}

// Write implements Sink.
func (s *SeriesWriter) Write(m *mq.Message) error {
	f, err := s.create()
	if err != nil {
		return err
	}
	w := s.NewWriter(f)
	if err = errors.Join(w.Write(m), w.Flush()); err == nil && s.Sync {
		err = errors.Join(f.Sync(), vfs.OS().SyncDir(filepath.Dir(f.Name())))
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	s.Files++
	return nil
}

func (s *SeriesWriter) create() (*os.File, error) {
	mode := os.O_EXCL
	if s.Overwrite {
		mode = os.O_TRUNC
	}
	for {
		s.number++
		if f, err := os.OpenFile(numbered(s.Pattern, s.number), os.O_WRONLY|os.O_CREATE|mode, 0o600); !errors.Is(err, fs.ErrExist) {
			return f, err
		}
	}
}

// Flush implements Sink. Write leaves nothing buffered.
func (s *SeriesWriter) Flush() error { return nil }
