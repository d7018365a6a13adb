package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	lineSize           = 100
	storedSize         = 2000
	messagesForEachApp = 25 // the scripts define one application for this many messages
	maxHistoryEvents   = 1000
	queueOne, queueTwo = "ONE", "TWO"
)

// numberedLines returns n distinct lines, each of size bytes and a line end.
func numberedLines(n, size int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%0*d\n", size, i)
	}
	return b.String()
}

// holds checks the depths of the two queues.
func (r *commandRun) holds(one, two int) {
	for queue, want := range map[string]int{queueOne: one, queueTwo: two} {
		depth, err := strconv.Atoi(between(r.mqsc("DISPLAY QLOCAL("+queue+") CURDEPTH"), "CURDEPTH(", ")"))
		r.err = cmp.Or(r.err, err)
		r.expect("messages on "+queue, depth, want)
	}
}

// messageCommands passes the same messages from one command to the next, so each get also checks the commands before it.
func (r *commandRun) messageCommands() {
	n, lines := r.items, numberedLines(r.items, lineSize)
	r.mqsc("DEFINE QLOCAL("+queueOne+") DEFPSIST(YES)"+unlimitedDepth, "DEFINE QLOCAL("+queueTwo+") LIKE("+queueOne+")")
	fill := func() time.Duration {
		r.mqsc("CLEAR QLOCAL(" + queueOne + ")")
		_, took := r.run(lines, "qmgrd", "put", qmgrdName, queueOne)
		return took
	}
	put := r.reference("A local `put`", fill)
	r.holds(n, 0)
	// do times a command, and checks the depths after it.
	do := func(work string, one, two int, input string, argv ...string) string {
		output := r.compare(work, put, input, argv...)
		r.holds(one, two)
		return output
	}
	printsAll := func(output string) {
		if r.err == nil && output != lines {
			r.err = fmt.Errorf("%s: the output differs from the messages that were put", r.last)
		}
	}
	remote := func(verb, queue string) []string {
		return []string{"qmgrd", verb, qmgrdName, queue, "--connect", r.conn.addr, "--channel", "BENCH.SVRCONN"}
	}
	dump := filepath.Join(r.dir, "dump")

	printsAll(do("`browse --connect`", n, 0, "", remote("browse", queueOne)...))
	do("`dmpmqmsg` copies them to a file", n, 0, "", "dmpmqmsg", "-m", qmgrdName, "-i", queueOne, "-f", dump)
	printsAll(do("A local `get`", 0, 0, "", "qmgrd", "get", qmgrdName, queueOne))
	do("`dmpmqmsg` loads them", n, 0, "", "dmpmqmsg", "-m", qmgrdName, "-f", dump, "-o", queueOne)
	do("`dmpmqmsg` moves them", 0, n, "", "dmpmqmsg", "-m", qmgrdName, "-I", queueOne, "-o", queueTwo)
	do("`messages move`", n, 0, "", "qmgrd", "messages", "move", qmgrdName, queueTwo, "--all", "--to", queueOne)
	r.report(timing{"The console moves them", r.console("move?queue="+queueOne, `{"all":true,"to":"`+queueTwo+`"}`)}, put)
	r.holds(0, n)
	printsAll(do("`get --connect`", 0, 0, "", remote("get", queueTwo)...))
	do("`put --connect`", n, 0, lines, remote("put", queueOne)...)
	do("`messages delete`", 0, 0, "", "qmgrd", "messages", "delete", qmgrdName, queueOne, "--all")

	r.putDeadLetters(lines)
	do("`runmqdlq` retries them", n, 0, "WAIT(NO)\nACTION(RETRY)\n", "runmqdlq", queueTwo, qmgrdName)
	r.report(timing{"The console deletes them", r.console("delete?queue="+queueOne, `{"all":true}`)}, put)
	r.holds(0, 0)
	r.putDeadLetters(lines)
	counted := do("`messages count` groups them as dead letters", 0, n, "", "qmgrd", "messages", "count", qmgrdName, queueTwo)
	r.expect("lines with the number and the reason", countLines(counted, strconv.Itoa(n), "MQRC_Q_FULL"), 1)
	do("`messages retry`", n, 0, "", "qmgrd", "messages", "retry", qmgrdName, queueTwo, "--all")

	limit := min(n, maxHistoryEvents)
	events := r.compare("`history` of a queue, after the rows above", put, "", "qmgrd", "history", qmgrdName, "--queue", queueOne,
		"--limit", strconv.Itoa(limit), "--json")
	r.expect("events", countLines(events, `"`+queueOne+`"`), limit)
	id := lastMessageID(events)
	story := r.compare("`history` of one message", put, "", "qmgrd", "history", qmgrdName, "--msgid", id, "--json")
	r.expect("stories of the message", min(1, countLines(story, `"msgId":"`+id+`"`)), 1) // the history may have gaps after such a burst
	r.mqsc("CLEAR QLOCAL(" + queueOne + ")")
}

// countLines counts the lines that contain all of some texts.
func countLines(text string, parts ...string) (n int) {
	for line := range strings.Lines(text) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			n++
		}
	}
	return n
}

func lastMessageID(events string) string {
	const member = `"msgId":"`
	return between(events[max(0, strings.LastIndex(events, member)):], member, `"`)
}

// putDeadLetters puts each line on the second queue, as a message that the first has refused.
func (r *commandRun) putDeadLetters(lines string) {
	if r.err != nil {
		return
	}
	coding := mqi.Coding{Encoding: mqi.MQENC_NATIVE, CCSID: 1208}
	header, headerErr := (&mqi.DLH{Reason: mqi.MQRC_Q_FULL, DestQName: queueOne, DestQMgrName: qmgrdName, Encoding: coding.Encoding,
		CodedCharSetID: coding.CCSID, Format: mqi.MQFMT_STRING}).Append(nil, coding)
	q, err := r.conn.queue(queueTwo)
	r.err = cmp.Or(headerErr, err)
	for chunk := range slices.Chunk(strings.Fields(lines), unit) {
		for i := 0; i < len(chunk) && r.err == nil; i++ {
			m := qmgrdMessage(append(slices.Clip(header), chunk[i]...), true)
			m.Format = mqi.MQFMT_DEAD_LETTER_HEADER
			r.err = q.Put(bg, m, mq.PutOptions{Async: true, Syncpoint: true})
		}
		r.err = cmp.Or(r.err, r.conn.c.Commit(bg))
	}
	r.holds(0, r.items)
}

// console times the request that the console sends for an action on messages.
func (r *commandRun) console(action, body string) time.Duration {
	request, err := http.NewRequest(http.MethodPost, "http://localhost/qmgrd/messages/"+action, strings.NewReader(body))
	r.err = cmp.Or(r.err, err)
	if r.err != nil {
		return 0
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "Ibm-Mq-Rest-Csrf-Token": {"bench"}}
	client := adminClient(r.dir)
	defer client.CloseIdleConnections()
	began := time.Now()
	reply, err := client.Do(request)
	if err != nil {
		r.err = err
		return 0
	}
	defer reply.Body.Close()
	progress, err := io.ReadAll(reply.Body)
	r.err = err
	if reply.StatusCode != http.StatusOK {
		r.err = fmt.Errorf("%s: %s: %s", action, reply.Status, progress)
	}
	return time.Since(began)
}

// adminClient sends requests to the local socket of the queue manager in a data directory.
func adminClient(dir string) *http.Client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", filepath.Join(dir, qmgrdName, "admin.sock"))
	}
	return &http.Client{Transport: &http.Transport{DisableCompression: true, DialContext: dial}}
}

// applicationScript defines a queue, an authority record and a subscription for each of n applications.
func applicationScript(prefix string, n int, byKind bool) string {
	kinds := []string{"DEFINE QLOCAL(%s.%d)\n", "SET AUTHREC PROFILE(%s.%d) OBJTYPE(QUEUE) GROUP('readers') AUTHADD(GET)\n",
		"DEFINE SUB(%s.%d) TOPICSTR('%[1]s/%[2]d') DEST(%[1]s.%[2]d)\n"}
	var b strings.Builder
	for i := range n * len(kinds) {
		kind, application := i%len(kinds), i/len(kinds)
		if byKind {
			kind, application = i/n, i%n
		}
		fmt.Fprintf(&b, kinds[kind], prefix, application)
	}
	return b.String()
}

func (r *commandRun) scriptCommands() {
	n := r.items / messagesForEachApp
	defined := func(prefix string) {
		r.expect("queues", countLines(r.mqsc("DISPLAY QLOCAL("+prefix+".*)"), " QUEUE("+prefix+"."), n)
		r.expect("subscriptions", countLines(r.mqsc("DISPLAY SUB("+prefix+".*)"), " SUB("+prefix+"."), n)
		r.expect("records", countLines(r.mqsc("DISPLAY AUTHREC GROUP('readers')"), " PROFILE("+prefix+"."), n)
	}
	round := 0
	sorted := r.reference("The script sorted by kind", func() time.Duration {
		round++
		prefix := fmt.Sprint("SORTED", round)
		_, took := r.run(applicationScript(prefix, n, true), "runmqsc", qmgrdName)
		defined(prefix)
		return took
	})
	r.compare("`runmqsc` with a mixed script of "+separated(3*n)+" commands", sorted,
		applicationScript("MIXED", n, false), "runmqsc", qmgrdName)
	defined("MIXED")
	script := r.file("applied.mqsc", applicationScript("APPLIED", n, false))
	r.compare("`apply` of such a script", sorted, "", "qmgrd", "apply", qmgrdName, script)
	defined("APPLIED")
	// A dry run fails, with exit code 2, if it finds a change.
	r.compare("`apply --dry-run` finds nothing left to change", sorted, "", "qmgrd", "apply", qmgrdName, script, "--dry-run")
}

// storeCommands works on the stopped queue manager, and finally restores its backup.
func (r *commandRun) storeCommands() {
	n, p := 2*r.items, r.conn.peer
	r.run(numberedLines(n, storedSize), "qmgrd", "put", qmgrdName, queueOne)
	if r.err != nil {
		return
	}
	r.err = r.stop(&p.proc)
	archive, backup := filepath.Join(r.dir, "copy.tar"), filepath.Join(r.dir, "copy.bak")
	tar := r.reference("`tar` and `sync` of its directory", func() time.Duration {
		r.run("", "sync")
		_, copied := r.run("", "tar", "-cf", archive, "-C", r.dir, qmgrdName)
		_, synced := r.run("", "sync", archive)
		r.err = cmp.Or(r.err, os.Remove(archive))
		return copied + synced
	})
	r.run("", "sync")
	r.compare("`backup` of a stopped queue manager with "+separated(n)+" messages", tar, "", "qmgrd", "backup", qmgrdName, "-o", backup)
	r.compare("`check` of it", tar, "", "qmgrd", "check", qmgrdName)
	r.err = cmp.Or(r.err, os.RemoveAll(filepath.Join(r.dir, qmgrdName)))
	r.run("", "qmgrd", "restore", backup)
	if r.err == nil {
		r.err = p.startWith(r.dir)
	}
	r.holds(n, 0)
}
