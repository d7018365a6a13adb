package stranded

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// kind says what the operator is to do with a file.
type kind int

const (
	toLoad kind = iota
	consumed
	inSentBatch
	inEarlierBatch
	inBothBatches
	inReceivedBatch
	delayedElsewhere
)

const (
	channelFirst      = "First get the channel running at the live site. "
	delayRule         = "A message that had a delivery delay is available as soon as it is loaded."
	uncomparedHeading = "Exported messages. The other group has no list of what it had, so loading any of these may deliver it twice.\n" + delayRule
	// arrivalRule does not use sequence numbers, because both sites may have given the same ones to different batches.
	arrivalRule = "A batch has arrived only if its CURLUWID is the receiver's LSTLUWID in an AMQ9507 or AMQ9526 of either end,\n" +
		"or in DISPLAY CHSTATUS SAVED ALL at the receiver, now or as you recorded it after the switch."
)

var kinds = [...]struct {
	prefix, heading string
	named           bool // the report lists each message
}{
	toLoad: {heading: "Exported messages. The other group did not have them at its last forced switch. If there was none, it may have them too.\n" + delayRule},
	consumed: {prefix: "consumed-", heading: "Set apart: messages that the other group has had, and no longer has. Loading them delivers them again.\n" +
		"After a restore this is judged by the put time, so look for a retained publication that a new subscription got later,\n" +
		"and for messages that were put after the clock was set back."},
	inSentBatch: {prefix: "in-doubt-", named: true, heading: "Set apart: batches that a sender had in doubt.\n" +
		channelFirst + "Load a file unless its batch has arrived.\n" + arrivalRule},
	inEarlierBatch: {prefix: "backed-out-", named: true, heading: "Set apart: messages of a batch that the other group had in doubt, and that this one has backed out.\n" +
		channelFirst + "Load a file only if you resolved the channel there with ACTION(COMMIT)."},
	inBothBatches: {prefix: "sent-again-", named: true, heading: "Set apart: messages of a batch that the other group had in doubt, and that this one has sent again in the batch shown.\n" +
		channelFirst + "Load a file only if you used ACTION(COMMIT) there and this batch has not arrived.\n" +
		"If it has arrived and you used ACTION(BACKOUT), its messages were delivered twice.\n" + arrivalRule},
	inReceivedBatch: {prefix: "received-", named: true, heading: "Set apart: the last batch of each receiver.\n" +
		channelFirst + "Load a file unless the sender has sent its batch again.\n" +
		"Its error log then has AMQ8025I \"backed out in-doubt batch\" with this LSTLUWID."},
	delayedElsewhere: {prefix: "delayed-", heading: "Set apart: delayed messages for a topic or another queue manager. Load them into an alias or a remote queue for it."},
}

// partialSuffix ends the name of a file until the export is complete.
const partialSuffix = ".partial"

// file identifies a file of the export. where is a batch, a topic or a queue manager, as the report shows it.
type file struct {
	kind         kind
	queue, where string
}

// contents is what has been written to a file.
type contents struct {
	name     string // relative to the export
	messages int
	named    []string
}

// fileSet writes the files of an export. It keeps only one open, because there may be thousands.
type fileSet struct {
	manager, dir string
	all          map[file]*contents
	uncompared   bool // the other group may have any message, so the report names all

	current file
	open    *os.File // or nil
	writer  *qload.Writer
}

func (s *fileSet) write(f file, m *mq.Message) error {
	if s.open == nil || f != s.current {
		if err := s.switchTo(f); err != nil {
			return err
		}
	}
	c := s.all[f]
	c.messages++
	if kinds[f.kind].named || s.uncompared {
		var correlID mqi.ID
		if m.Format == mqi.MQFMT_XMIT_Q_HEADER {
			correlID = mqi.ID(m.CorrelID)
		}
		c.named = append(c.named, identifiers(mqi.ID(m.MsgID), correlID))
	}
	return s.writer.Write(m)
}

func (s *fileSet) switchTo(f file) (err error) {
	if err := s.close(); err != nil {
		return err
	}
	if s.all[f] == nil {
		folder, name := "", kinds[f.kind].prefix+url.PathEscape(f.queue)+".msgs"
		if f.kind != toLoad {
			folder = ApartDir
		}
		if err := os.MkdirAll(filepath.Join(s.dir, folder), 0o700); err != nil {
			return err
		}
		if _, err := os.Lstat(filepath.Join(s.dir, folder, name+partialSuffix)); err == nil { // also if the file system ignores case
			name = fmt.Sprint(len(s.all), "-", name)
		}
		s.all[f] = &contents{name: filepath.Join(folder, name)}
	}
	c := s.all[f]
	if s.open, err = os.OpenFile(filepath.Join(s.dir, c.name+partialSuffix), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
		return err
	}
	s.current = f
	s.writer = qload.NewWriter(s.open, qload.Style{Strings: true, NoHeader: c.messages > 0}, s.manager, f.queue, time.Now())
	return nil
}

func (s *fileSet) close() error {
	if s.open == nil {
		return nil
	}
	err := errors.Join(s.writer.Flush(), s.open.Close())
	s.open = nil
	return err
}

// finish syncs the files, and gives them their names.
func (s *fileSet) finish() error {
	if err := s.close(); err != nil {
		return err
	}
	folders := map[string]bool{s.dir: true}
	for _, c := range s.all {
		name := filepath.Join(s.dir, c.name)
		folders[filepath.Dir(name)] = true
		f, err := os.OpenFile(name+partialSuffix, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
		if err := os.Rename(name+partialSuffix, name); err != nil {
			return err
		}
	}
	for folder := range folders {
		if err := vfs.OS().SyncDir(folder); err != nil {
			return err
		}
	}
	return nil
}

// reportFiles lists the files by kind, and counts their messages.
func (e *export) reportFiles() {
	ordered := slices.SortedFunc(maps.Keys(e.files.all), func(a, b file) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.queue, b.queue), cmp.Compare(a.where, b.where))
	})
	section, heading := toLoad, kinds[toLoad].heading
	if e.files.uncompared {
		heading = uncomparedHeading
	}
	fmt.Fprintln(&e.report, heading)
	if len(ordered) == 0 || ordered[0].kind != toLoad {
		e.endSection(0)
	}
	for _, f := range ordered {
		if f.kind != section {
			section = f.kind
			fmt.Fprintln(&e.report, kinds[section].heading)
		}
		c := e.files.all[f]
		if f.kind == toLoad {
			e.Exported += c.messages
		} else {
			e.Apart += c.messages
		}
		fmt.Fprintf(&e.report, "  QUEUE(%s) MESSAGES(%d) FILE(%s)", f.queue, c.messages, c.name)
		if f.where != "" {
			fmt.Fprint(&e.report, " ", f.where)
		}
		fmt.Fprintln(&e.report)
		for _, line := range c.named {
			fmt.Fprintf(&e.report, "    %s\n", line)
		}
	}
}
