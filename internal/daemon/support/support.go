// Package support writes the support file: a .tar.gz with what a bug report needs, and no password, key, token or message data.
//
// No file is copied. Each is parsed, and what is known to be safe is written again. The daemon uses the package for its HTTP route,
// and qmgrd support uses it for a queue manager that does not answer.
package support

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxPart is the greatest size of one file in the archive.
const maxPart = 16 << 20

// Source is what is known of a queue manager.
type Source struct {
	Name, Dir string

	// Reports are written as JSON, by file name. They and Definitions may block on the queue manager's locks.
	Reports     map[string]func() (any, error)
	Definitions func(objdef.Class) ([]*objdef.Def, error)

	// NoProcess says why this is not the queue manager's own process, which alone can take its profiles.
	NoProcess error
}

// Collector writes support files, one at a time. The zero value is ready.
type Collector struct {
	busy    atomic.Bool
	running sync.Map // the names of the parts being collected. It limits each part to one abandoned goroutine
}

// ErrBusy means that another support file is being written.
var ErrBusy = errors.New("another support file is being collected; try again shortly")

// part is one file of the archive.
type part struct {
	name, about string
	write       func(io.Writer) error

	data []byte
	err  error // why data is missing or incomplete
}

// Write collects in two steps, and waits at most limit for each. A part that fails or is late is reported in contents.txt.
// It calls begin, which may be nil, before it collects.
func (c *Collector) Write(ctx context.Context, w io.Writer, s Source, limit time.Duration, begin func()) error {
	busy := c.busy.Swap(true)
	if busy {
		return ErrBusy
	}
	if begin != nil {
		begin()
	}
	// The definitions come first, because they tell the filter which quoted texts are names. If they block, the stacks show where.
	names := &filter{}
	parts := c.collect(ctx, limit, []part{releasePart(s), definitionsPart(s, names)})
	parts = append(parts, c.collect(ctx, limit, slices.Concat(reportParts(s, names), fileParts(s.Dir, names), profileParts(s, limit)))...)
	c.busy.Store(false)
	if err := ctx.Err(); err != nil {
		return err
	}
	return writeArchive(w, append([]part{{name: ContentsName, data: contents(s.Name, parts)}}, parts...))
}

// collect runs the parts concurrently. A goroutine that waits for a lock or a disk cannot be stopped, so a late one is abandoned.
func (c *Collector) collect(ctx context.Context, limit time.Duration, parts []part) []part {
	if ctx.Err() != nil {
		return nil
	}
	step, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var all sync.WaitGroup
	for i := range parts {
		p := &parts[i]
		_, blocked := c.running.LoadOrStore(p.name, true)
		if blocked {
			p.err = errors.New("an earlier attempt to collect it is still blocked")
			continue
		}
		done := make(chan part, 1)
		go func(p part) {
			p.run(ctx)
			c.running.Delete(p.name)
			done <- p
		}(*p)
		all.Go(func() {
			select {
			case *p = <-done:
			case <-step.Done():
				p.err = fmt.Errorf("no result within %v", limit)
			}
		})
	}
	all.Wait()
	return parts
}

func (p *part) run(ctx context.Context) {
	out := limitedBuffer{ctx: ctx}
	defer func() {
		cause := recover()
		if cause != nil {
			p.err = fmt.Errorf("internal error of type %T", cause)
		}
		p.data = out.data
	}()
	p.err = p.write(&out)
}

var errTooLarge = fmt.Errorf("it is larger than %d MiB", maxPart>>20)

// limitedBuffer holds the first maxPart bytes. It takes no more once ctx has ended.
type limitedBuffer struct {
	ctx  context.Context
	data []byte
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	n := min(len(p), maxPart-len(b.data))
	b.data = append(b.data, p[:n]...)
	if n < len(p) {
		return n, errTooLarge
	}
	return n, nil
}

// ContentsName is the first file of the archive.
const ContentsName = "contents.txt"

func contents(qm string, parts []part) []byte {
	var collected, missing bytes.Buffer
	var names filter
	for _, p := range parts {
		if len(p.data) > 0 || p.err == nil {
			fmt.Fprintf(&collected, "  %-22s %9d  %s\n", p.name, len(p.data), p.about)
		}
		if p.err != nil {
			fmt.Fprintf(&missing, "  %-22s %s\n", p.name, names.text(p.err.Error()))
		}
	}
	if missing.Len() == 0 {
		missing.WriteString("  nothing\n")
	}
	return fmt.Appendf(nil, "Support file of queue manager %s\n\nCollected, with the size in bytes:\n%s\nMissing or incomplete:\n%s\n%s",
		qm, &collected, &missing, neverCollected)
}

const neverCollected = `Never collected: messages, passwords, keys, tokens, the environment, ESQL source, errors/flowtrace.log,
and the text that flows write to the logs. Other text that could hold them reads ` + withheld + `.
The names of objects, topics, users, applications, hosts and files are included.
`

func writeArchive(w io.Writer, parts []part) error {
	compressed := gzip.NewWriter(w)
	archive, now := tar.NewWriter(compressed), time.Now().Truncate(time.Second) // tar would round it into the future
	for _, p := range parts {
		if len(p.data) == 0 && p.err != nil {
			continue
		}
		if err := archive.WriteHeader(&tar.Header{Name: p.name, Mode: 0o600, Size: int64(len(p.data)), ModTime: now}); err != nil {
			return err
		}
		if _, err := archive.Write(p.data); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// Contents returns the list of contents of a support file, after it has checked that the file is complete.
func Contents(file io.Reader) ([]byte, error) {
	plain, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	archive := tar.NewReader(plain)
	first, err := archive.Next()
	if err != nil {
		return nil, err
	}
	if first.Name != ContentsName {
		return nil, errors.New("the file does not begin with " + ContentsName)
	}
	list, err := io.ReadAll(io.LimitReader(archive, maxPart))
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(io.Discard, plain)
	return list, err
}
