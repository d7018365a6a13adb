package changelog

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// MaxEntries is the largest Query.Limit.
const MaxEntries = 100_000

// Query selects the newest entries.
type Query struct {
	Object      string // a name or a record's profile, which may end in an asterisk; blank selects all
	Origin      string // blank selects all
	Application string // blank selects all
	Type        string // blank selects all
	Since       time.Time
	Limit       int
	Sees        func(kind attr.Kind, name string) bool // nil selects all
	Stop        func() error                           // if not nil, its error ends the query, such as that of Context.Err

	checksCoverage bool // every line is decoded, because the times and damage of all count
}

// Page is the result of a query.
type Page struct {
	Entries []Entry `json:"entries"` // oldest first
	More    bool    `json:"more"`    // there are older ones
	Damaged int     `json:"damaged"` // lines that could not be read

	marks       []Entry   // oldest first; complete only with Query.checksCoverage
	oldest      time.Time // of all entries that were read
	lastDamage  time.Time // no line that could not be read is later
	endsDamaged bool      // the file that was read last
	rotated     bool      // older files may have been removed
}

// Read queries the log's own files.
func (l *Log) Read(q Query) (Page, error) {
	if l == nil {
		return Page{}, nil
	}
	return Read(l.dir, q)
}

// Read queries the log in a directory.
func Read(dir string, q Query) (Page, error) {
	main, applications, err := readShares(dir, q)
	entries := merge(main.Entries, applications.Entries)
	excess := max(0, len(entries)-q.Limit)
	return Page{Entries: entries[excess:], More: main.More || applications.More || excess > 0,
		Damaged: main.Damaged + applications.Damaged}, err
}

// readFiles queries the files of one share, which are named from the newest to the oldest.
func readFiles(names []string, q Query) (Page, error) {
	var page Page
	var files []*os.File // all are opened first, because a rotation renames them
	for _, name := range names {
		f, err := os.Open(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return page, err
		}
		defer f.Close()
		files = append(files, f)
	}
	for i := 0; i < len(files) && !page.More; i++ {
		if err := page.prepend(files[i], q); err != nil {
			return page, fmt.Errorf("%s: %w", files[i].Name(), err)
		}
		if info, err := files[i].Stat(); err == nil && page.endsDamaged && info.ModTime().After(page.lastDamage) {
			page.lastDamage = info.ModTime()
		}
	}
	page.rotated = len(files) == len(names)
	return page, nil
}

// prepend adds the entries of an older file.
func (p *Page) prepend(file io.Reader, q Query) error {
	var found, marks []Entry
	nameStart := bytes.TrimSuffix(encode(strings.TrimSuffix(q.Object, "*")), []byte(`"`))
	originStart := bytes.TrimSuffix(encode(q.Origin), []byte(`"`))
	damagedBefore := p.Damaged
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, FileSize)
	for lines.Scan() {
		if q.Stop != nil {
			if err := q.Stop(); err != nil {
				return err
			}
		}
		line := lines.Bytes()
		if !q.checksCoverage && (!bytes.Contains(line, nameStart) || !bytes.Contains(line, originStart)) { // much cheaper than decoding
			continue
		}
		if start := bytes.LastIndex(line, []byte(`{"v":`)); start > 0 { // after a line that a crash cut short
			p.Damaged++
			line = line[start:]
		}
		var stored storedEntry
		if json.Unmarshal(line, &stored) != nil {
			p.Damaged++
			continue
		}
		e := stored.Entry
		e.seq = stored.Seq
		if p.oldest.IsZero() || e.Time.Before(p.oldest) {
			p.oldest = e.Time
		}
		if p.Damaged > damagedBefore && e.Time.After(p.lastDamage) {
			p.lastDamage = e.Time
		}
		damagedBefore = p.Damaged
		if e.Action.isMark() {
			marks = append(marks, e)
			continue
		}
		if q.Application != "" && e.Application != q.Application {
			continue
		}
		if e.Time.Before(q.Since) || q.Origin != "" && e.Origin != q.Origin || q.Object != "" && !objdef.Generic(q.Object, cmp.Or(e.Object, e.Name)) {
			continue
		}
		if q.Type != "" && e.Type != q.Type || q.Sees != nil && !q.Sees(attr.Kind(e.Type), e.Name) {
			continue
		}
		found = append(found, e)
		if len(found)+len(p.Entries) > q.Limit {
			found, p.More = found[1:], true
		}
	}
	p.endsDamaged = p.Damaged > damagedBefore
	p.Entries = slices.Insert(p.Entries, 0, found...)
	p.marks = slices.Insert(p.marks, 0, marks...)
	return lines.Err()
}
