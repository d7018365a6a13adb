package main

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
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/vfs"
	"github.com/qmgrd/qmgrd/mq"
)

// messageDump is one run of dmpmqmsg.
type messageDump struct {
	*env
	*parsed
	managers                          []string // of the input and, if different, of the output
	inputQueue, inputFile, outputFile string
	outputMode                        mq.OpenMode
	style                             qload.Style
	transfer                          qload.Transfer

	conns         []*mq.Conn // one per manager
	input, output *os.File
	syncOutput    func() error // nil unless the file gets the only copy
}

func (e *env) dmpmqmsg(args []string) error {
	p, err := e.parseMQ("dmpmqmsg", dmpmqmsgFlags, args)
	if err != nil {
		return usageError(err)
	}
	d := &messageDump{env: e, parsed: p}
	if err := cmp.Or(d.parseEndpoints(), d.parseOptions()); err != nil {
		return usageError(err)
	}
	for _, step := range []func() error{d.openInputFile, d.connect, d.openQueues, d.refuseLoop, d.openOutputFile, d.copyMessages} {
		if err = step(); err != nil {
			break
		}
	}
	for _, conn := range d.conns {
		err = closeRemote(e.ctx, conn, err)
	}
	for _, f := range []*os.File{d.input, d.output} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	return coded(err, nil)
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
	if d.inputQueue == "" && !d.has("-o") {
		return nil
	}
	options, dial := mq.Options{ApplName: "dmpmqmsg", User: d.flags["-u"]}, connectLocal
	if d.has("-c") {
		dial = connectClient
	}
	if options.User != "" {
		if options.Password, err = d.askPassword(); err != nil {
			return err
		}
	}
	for _, options.QueueManager = range d.managers {
		conn, err := dial(d.ctx, options)
		if err != nil {
			return err
		}
		d.conns = append(d.conns, conn)
	}
	return nil
}

func (d *messageDump) askPassword() (string, error) {
	f, ok := d.stdin.(*os.File)
	if !ok || !isTerminal(f) {
		return d.password("-")
	}
	return password.Read(f, d.stderr, "Password: ")
}

func (d *messageDump) openQueues() (err error) {
	t := &d.transfer
	if d.inputQueue != "" {
		mode := mq.BrowseMode
		if t.Remove {
			mode |= mq.InputShared
		}
		if t.FromQueue, err = d.conns[0].Open(d.ctx, d.inputQueue, mode); err != nil {
			return err
		}
	}
	for _, name := range d.all["-o"] {
		queue, err := d.conns[len(d.conns)-1].Open(d.ctx, name, d.outputMode)
		if errors.Is(err, mq.NotAuthorized) && d.outputMode != mq.Output {
			return fmt.Errorf("%w; keeping the context needs SETALL or SETID authority, and -C d does not", err)
		}
		if err != nil {
			return err
		}
		if queue.Name() != name { // the messages could vanish with the dynamic queue
			return errors.Join(fmt.Errorf("%s is a model queue", name), queue.Delete(d.ctx, false))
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
	queue, err := d.conns[0].Open(d.ctx, name, mq.InquireMode)
	if err != nil {
		return name
	}
	defer queue.Close(d.ctx)
	attrs, err := queue.Inquire(d.ctx, mq.BaseObject, mqi.MQIA_BASE_TYPE)
	if err != nil || attrs.Int(mqi.MQIA_BASE_TYPE) != mqi.MQOT_Q {
		return name
	}
	return attrs.Text(mq.BaseObject)
}

func (d *messageDump) openOutputFile() error {
	out := d.messageOutput(false)
	newWriter := func(w io.Writer) *qload.Writer {
		return qload.NewWriter(w, d.style, d.managers[0], d.inputQueue, time.Now())
	}
	switch {
	case d.outputFile == "":
		return nil
	case isSeries(d.outputFile):
		d.transfer.ToFile = &qload.SeriesWriter{Pattern: d.outputFile, NewWriter: newWriter, Overwrite: d.has("-F"), Sync: d.transfer.Remove}
		return nil
	case d.outputFile == "stdout":
	default:
		if err := d.createOutputFile(); err != nil {
			return err
		}
		out = d.output
	}
	d.transfer.ToFile = newWriter(out)
	if regularFile(out) != nil && d.transfer.Remove {
		d.syncOutput = out.(*os.File).Sync
	}
	return nil
}

func (d *messageDump) createOutputFile() (err error) {
	mode := os.O_EXCL
	info, err := os.Stat(d.outputFile)
	exists := err == nil
	if strings.Contains(d.flags["-a"], "a") || exists && !info.Mode().IsRegular() {
		mode = os.O_APPEND
	} else if d.has("-F") {
		mode = os.O_TRUNC
	}
	d.output, err = os.OpenFile(d.outputFile, os.O_WRONLY|os.O_CREATE|mode, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; -F overwrites it and -a a appends to it", d.outputFile)
	}
	if err != nil || exists {
		return err
	}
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
	for _, conn := range slices.Backward(d.conns) {
		if err == nil {
			err = conn.Commit(d.ctx)
		}
	}
	return err
}

func (d *messageDump) copyMessages() error {
	t := &d.transfer
	t.Commit = d.commit
	err := t.Run(d.ctx)
	if !d.has("-q") || err != nil {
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
		t.Summary.Print(d.stderr)
	} else if t.Summary != nil {
		t.Summary.Print(d.stdout)
	}
	switch {
	case errors.Is(err, mq.Reason(mqi.MQRC_SYNCPOINT_LIMIT_REACHED)):
		return fmt.Errorf("%w; commit more often with -t", err)
	case err != nil && t.Done > 0 && !t.Remove:
		return fmt.Errorf("%w; continue with -r %d.. once that is fixed", err, t.Done+1)
	}
	return err
}

func (d *messageDump) summarize(label string, files int, c qload.Count) {
	fmt.Fprintf(d.stderr, "%s - Files:%4d  Messages:%6d  Bytes:%10d\n", label, files, c.Messages, c.Bytes)
}
