package console

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// logWindow is the most bytes that one page reads.
const logWindow = 1 << 20

// LogQuery selects a page of the error log.
type LogQuery struct {
	Before   int64  // Next of the previous page; 0 for the newest entries
	Match    string // part of the entry, in any case
	Problems bool   // leave out information messages
	Limit    int
}

// LogPage lists entries, newest first. It can be short without being the last page.
type LogPage struct {
	Entries []obs.ErrorLogEntry `json:"entries"`
	Next    int64               `json:"next"` // 0 on the last page
}

// ReadLog reads a page of an error log.
func ReadLog(ctx context.Context, name string, q LogQuery) (LogPage, error) {
	f, err := os.Open(name)
	if err != nil {
		return LogPage{}, err
	}
	defer f.Close()
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return LogPage{}, err
	}
	if q.Before > 0 {
		end = min(end, q.Before)
	}
	start := max(0, end-logWindow)
	window := make([]byte, end-start)
	if _, err := f.ReadAt(window, start); err != nil {
		return LogPage{}, err
	}
	return parseLog(ctx, string(window), start, q), ctx.Err()
}

// parseLog reads the part of a log that begins at the file offset start.
func parseLog(ctx context.Context, window string, start int64, q LogQuery) LogPage {
	page := LogPage{Entries: []obs.ErrorLogEntry{}, Next: start + int64(len(window))}
	match := strings.ToLower(q.Match)
	for i, text := range slices.Backward(strings.SplitAfter(window, obs.ErrorLogSeparator)) {
		// The next page gets an entry that the window cuts, unless no window can hold it.
		if cut := i == 0 && start > 0 && len(text) < len(window); cut || len(page.Entries) == q.Limit || ctx.Err() != nil {
			break
		}
		page.Next -= int64(len(text))
		e, ok := obs.ParseErrorLogEntry(text)
		if ok && !(q.Problems && strings.HasSuffix(e.ID, "I")) && strings.Contains(strings.ToLower(e.ID+" "+e.Text), match) {
			page.Entries = append(page.Entries, e)
		}
	}
	return page
}
