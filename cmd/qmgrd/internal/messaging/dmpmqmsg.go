package messaging

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// messageDump is one run of dmpmqmsg.
type messageDump struct {
	*cli.Env
	*cli.Parsed
	managers                          []string // of the input and, if different, of the output
	inputQueue, inputFile, outputFile string
	outputMode                        mq.OpenMode
	style                             qload.Style
	transfer                          qload.Transfer

	conns         []*mq.Conn // one per manager
	input, output *os.File
	outputIsNew   bool         // this run created the file, and a second run with -f would refuse it
	syncOutput    func() error // nil unless the file gets the only copy
	uncommitted   fileTail     // what the open unit of work has written to output
}

// Dmpmqmsg is the MQ program dmpmqmsg.
var Dmpmqmsg = &cli.Program{
	Name:  "dmpmqmsg",
	Usage: "dmpmqmsg [-m QM] [-c] [-u USER] [-i QUEUE | -I QUEUE] [-f FILE | -F FILE] [[-m QM] -o QUEUE]... [-h] [OPTIONS]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true, Repeats: true}, {Name: "-c"}, {Name: "-u", HasValue: true},
		{Name: "-i", HasValue: true, Repeats: true}, {Name: "-I", HasValue: true, Repeats: true},
		{Name: "-o", HasValue: true, Repeats: true}, {Name: "-f", HasValue: true, Repeats: true},
		{Name: "-F", HasValue: true, Repeats: true}, {Name: "-a", HasValue: true}, {Name: "-C", HasValue: true},
		{Name: "-d", HasValue: true, Repeats: true}, {Name: "-h"}, {Name: "-q"}, {Name: "-t", HasValue: true},
		{Name: "-w", HasValue: true}, {Name: "-r", HasValue: true, Repeats: true}, {Name: "-g", HasValue: true, Repeats: true},
		{Name: "-T", HasValue: true, Repeats: true}, {Name: "-s", HasValue: true, Repeats: true},
		{Name: "-S", HasValue: true, Repeats: true}, {Name: "-x", HasValue: true, Repeats: true},
		{Name: "-X", HasValue: true, Repeats: true}, {Name: "-e", HasValue: true, Repeats: true},
		{Name: "-E", HasValue: true, Repeats: true}, {Name: "-b", HasValue: true, Ignored: true},
		{Name: "-p", Refused: "unselected messages are never purged; use CLEAR QLOCAL"},
		{Name: "-P", HasValue: true, Refused: "messages keep their code page"},
		{Name: "-D", HasValue: true, Refused: "delays are not supported"},
	},
	Run: dmpmqmsg,
	Help: `Copy or move messages between queues and files.

Descriptors and properties are kept. A message leaves its queue only after its copy is
synced or committed. qmgrd help dmpmqmsg has the details of the options.

Options:
  -m QM            the queue manager; a second -m names the one for output
  -c               connect as a client, by MQSERVER or MQCCDTURL
  -u USER          connect as this user, with a password from standard input
  -i QUEUE         copy from this queue
  -I QUEUE         move from this queue
  -o QUEUE         put to this queue; may be repeated
  -f FILE          write this new file; without -i and -I, read it
  -F FILE          the same, but overwrite the file
  -a a             append to the file
  -r RANGE         select by position: N, N.., N..M, N#COUNT or #COUNT
  -g ID            select by message (m), correlation (c) or group (g) identifier
  -T AGE           select by age, as [[DAYS:]HOURS:]MINUTES
  -s TEXT, -S TEXT  select or exclude messages that contain the text
  -x HEX, -X HEX   the same for hexadecimal bytes
  -e TEXT, -E TEXT  the same for EBCDIC text
  -h               remove dead-letter and transmission headers
  -C CONTEXT       keep all context (A), the identity (I), the default (d) or none (n)
  -d STYLE         the style of the file; -ds prints a summary
  -t COUNT         commit after so many messages (default 200)
  -w SECONDS       wait for further messages
  -q               omit the summary

Exit codes:
  36  the arguments are invalid
  71  any other failure

Examples:
  dmpmqmsg -m QM1 -i ORDERS -f orders.txt
  dmpmqmsg -m QM1 -I DLQ -o ORDERS -h`,
}

func dmpmqmsg(e *cli.Env, p *cli.Parsed) (err error) {
	d := &messageDump{Env: e, Parsed: p}
	if err := cmp.Or(d.parseEndpoints(), d.parseOptions()); err != nil {
		return cli.UsageError(err)
	}
	for _, step := range []func() error{d.openInputFile, d.connect, d.openQueues, d.refuseLoop, d.openOutputFile, d.copyMessages} {
		if err = step(); err != nil {
			break
		}
	}
	for _, conn := range d.conns {
		err = closeRemote(e.Ctx, conn, err)
	}
	for _, f := range []*os.File{d.input, d.output} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	if err != nil && d.outputIsNew {
		err = errors.Join(err, removeIfEmpty(d.outputFile))
	}
	return cli.Coded(err, nil)
}

func removeIfEmpty(name string) error {
	info, err := os.Stat(name)
	if err != nil || info.Size() > 0 {
		return err
	}
	return os.Remove(name)
}

// openInputFile checks a regular file completely, so that a syntax error loads nothing.
func (d *messageDump) openInputFile() (err error) {
	if d.inputFile == "" {
		return nil
	}
	if d.readsSeries() {
		for check := (&qload.SeriesReader{Pattern: d.inputFile}); err == nil; {
			_, err = check.Next()
		}
		if err != io.EOF {
			return err
		}
		d.transfer.FromFile = &qload.SeriesReader{Pattern: d.inputFile}
		return nil
	}
	if d.input, err = os.Open(d.inputFile); err != nil {
		return err
	}
	if info := regularFile(d.input); info != nil {
		if out, err := os.Stat(d.outputFile); err == nil && os.SameFile(info, out) {
			return errors.New("the input file cannot also be the output file")
		}
		for r := qload.NewReader(io.NewSectionReader(d.input, 0, info.Size())); err == nil; {
			_, err = r.Next()
		}
		if err != io.EOF {
			return fmt.Errorf("%s: %w", d.inputFile, err)
		}
	}
	d.transfer.FromFile = qload.NewReader(d.input)
	return nil
}

func isSeries(name string) bool { return strings.Contains(name, qload.NumberInsert) }

// readsSeries reports whether the input is numbered files. A file whose name really contains %n is read as it is.
func (d *messageDump) readsSeries() bool {
	_, err := os.Stat(d.inputFile)
	return err != nil && isSeries(d.inputFile)
}

// regularFile describes a stream that is a regular file, and is nil for any other.
func regularFile(stream io.Writer) fs.FileInfo {
	if f, ok := stream.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return info
		}
	}
	return nil
}

func (d *messageDump) connect() (err error) {
	if d.inputQueue == "" && !d.Has("-o") {
		return nil
	}
	options, dial := mq.Options{ApplName: "dmpmqmsg", User: d.Flags["-u"]}, connectLocal
	if d.Has("-c") {
		dial = connectClient
	}
	if options.User != "" {
		if options.Password, err = d.askPassword(); err != nil {
			return err
		}
	}
	for _, options.QueueManager = range d.managers {
		conn, err := dial(d.Ctx, options)
		if err != nil {
			return err
		}
		d.conns = append(d.conns, conn)
	}
	return nil
}

func (d *messageDump) askPassword() (string, error) {
	f, ok := d.Stdin.(*os.File)
	if !ok || !cli.IsTerminal(f) {
		return password.ReadFile("-", d.Env.Stdin)
	}
	return password.Read(f, d.Stderr, "Password: ")
}

func (d *messageDump) openQueues() (err error) {
	t := &d.transfer
	if d.inputQueue != "" {
		mode := mq.BrowseMode
		if t.Remove {
			mode |= mq.InputShared
		}
		if t.FromQueue, err = d.conns[0].Open(d.Ctx, d.inputQueue, mode); err != nil {
			return err
		}
	}
	for _, name := range d.All["-o"] {
		queue, err := d.conns[len(d.conns)-1].Open(d.Ctx, name, d.outputMode)
		if errors.Is(err, mq.NotAuthorized) && d.outputMode != mq.Output {
			return fmt.Errorf("%w; keeping the context needs SETALL or SETID authority, and -C d does not", err)
		}
		if err != nil {
			return err
		}
		if queue.Name() != name { // the messages could vanish with the dynamic queue
			return errors.Join(fmt.Errorf("%s is a model queue", name), queue.Delete(d.Ctx, false))
		}
		t.ToQueues = append(t.ToQueues, queue)
	}
	return nil
}

// refuseLoop prevents a transfer that would read its own output, through an alias, without end.
func (d *messageDump) refuseLoop() error {
	t := &d.transfer
	if t.FromQueue == nil || len(t.ToQueues) == 0 || len(d.conns) > 1 {
		return nil
	}
	input := d.baseQueue(t.FromQueue.Name())
	for _, output := range t.ToQueues {
		if d.baseQueue(output.Name()) == input {
			return fmt.Errorf("%s and %s are the same queue", d.inputQueue, output.Name())
		}
	}
	return nil
}

// baseQueue returns the target of an alias. For any other queue, or without INQ authority, it returns name.
func (d *messageDump) baseQueue(name string) string {
	queue, err := d.conns[0].Open(d.Ctx, name, mq.InquireMode)
	if err != nil {
		return name
	}
	defer queue.Close(d.Ctx)
	attrs, err := queue.Inquire(d.Ctx, mq.BaseObject, mqi.MQIA_BASE_TYPE)
	if err != nil || attrs.Int(mqi.MQIA_BASE_TYPE) != mqi.MQOT_Q {
		return name
	}
	return attrs.Text(mq.BaseObject)
}

func (d *messageDump) openOutputFile() error {
	out := d.MessageOutput(false)
	newWriter := func(w io.Writer) *qload.Writer {
		return qload.NewWriter(w, d.style, d.managers[0], d.inputQueue, time.Now())
	}
	switch {
	case d.outputFile == "":
		return nil
	case isSeries(d.outputFile):
		d.transfer.ToFile = &qload.SeriesWriter{Pattern: d.outputFile, NewWriter: newWriter, Overwrite: d.Has("-F"), Sync: d.transfer.Remove}
		return nil
	case d.outputFile == "stdout":
	default:
		if err := d.createOutputFile(); err != nil {
			return err
		}
		out = d.output
	}
	if regularFile(out) != nil && d.transfer.Remove {
		d.syncOutput = out.(*os.File).Sync
	}
	if d.output != nil && regularFile(d.output) != nil {
		d.uncommitted.file = d.output
		out = &d.uncommitted
	}
	d.transfer.ToFile = newWriter(out)
	return nil
}

func (d *messageDump) createOutputFile() (err error) {
	mode := os.O_EXCL
	info, err := os.Stat(d.outputFile)
	exists := err == nil
	if strings.Contains(d.Flags["-a"], "a") || exists && !info.Mode().IsRegular() {
		mode = os.O_APPEND
	} else if d.Has("-F") {
		mode = os.O_TRUNC
	}
	d.output, err = os.OpenFile(d.outputFile, os.O_WRONLY|os.O_CREATE|mode, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; -F overwrites it and -a a appends to it", d.outputFile)
	}
	if err != nil || exists {
		return err
	}
	d.outputIsNew = mode == os.O_EXCL
	return vfs.OS().SyncDir(filepath.Dir(d.outputFile))
}

// commit secures the copies before it removes the originals: a failure can duplicate messages but not lose them.
func (d *messageDump) commit() (err error) {
	if d.transfer.ToFile != nil {
		err = d.transfer.ToFile.Flush()
	}
	if err == nil && d.syncOutput != nil {
		err = d.syncOutput()
	}
	if err == nil && d.outputFile == "stdout" && d.Has("-I") {
		err = d.AwaitReader(0)
	}
	if err != nil {
		return err
	}
	for _, conn := range slices.Backward(d.conns) {
		if err == nil {
			err = conn.Commit(d.Ctx)
		}
	}
	if err == nil || interrupted(err) || d.transfer.Remove { // a move risks a duplicate rather than the only copy
		d.uncommitted.keep()
	}
	return err
}

func (d *messageDump) copyMessages() error {
	t := &d.transfer
	t.Commit, t.OneConnection = d.commit, len(d.conns) == 1
	t.Backout = func() error { return d.conns[len(d.conns)-1].Backout(d.Ctx) }
	err := t.Run(d.Ctx)
	if !d.Has("-q") || err != nil {
		read, written := min(len(d.inputFile), 1), min(len(d.outputFile), 1)
		if series, ok := t.FromFile.(*qload.SeriesReader); ok {
			read = series.Files
		}
		if series, ok := t.ToFile.(*qload.SeriesWriter); ok {
			written = series.Files
		}
		d.summarize("Read   ", read, t.Read)
		if t.ToFile != nil || len(t.ToQueues) > 0 {
			d.summarize("Written", written, t.Written)
		}
	}
	if t.Summary != nil && d.outputFile == "stdout" {
		t.Summary.Print(d.Stderr)
	} else if t.Summary != nil {
		t.Summary.Print(d.Stdout)
	}
	if err != nil {
		dropped := d.uncommitted.drop()
		return d.withAdvice(err, dropped)
	}
	return nil
}

func (d *messageDump) summarize(label string, files int, c qload.Count) {
	fmt.Fprintf(d.Stderr, "%s - Files:%4d  Messages:%6d  Bytes:%10d\n", label, files, c.Messages, c.Bytes)
}
