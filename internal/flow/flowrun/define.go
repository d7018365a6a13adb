package flowrun

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// A run takes from the scripts only what decides the work of flows. Nothing that listens, connects or starts a program is defined.
var (
	keptVerbs   = strings.Fields("DEFINE ALTER DELETE")
	keptObjects = strings.Fields("FLOW FNODE FWIRE ESQL AGGRPOL QLOCAL QALIAS QMODEL QREMOTE TOPIC SUB NAMELIST PROCESS QMGR")
	// keptOfQMgr are the attributes of ALTER QMGR that count.
	keptOfQMgr = strings.Fields("DEADQ DEFXMITQ MAXUMSGS MAXMSGL MAXHANDS MAXPROPL CCSID PSMODE")
	// keptOfRemote are those that a remote queue passes to the local queue that stands in for it.
	keptOfRemote = strings.Fields("REPLACE IGNSTATE PUT DEFPSIST DEFPRTY DESCR")
	// dropped are the attributes for more threads, and for queue-sharing groups.
	dropped = strings.Fields("ADDINST TMOTHRDS QSGDISP CFSTRUCT CMDSCOPE")

	namespaceConstant = regexp.MustCompile(`(?i)DECLARE\s+(\w+)\s+NAMESPACE\s+'([^']*)'`)
)

const maxErrors = 20

// definer is the mqsc.Executor and mqsc.Watcher of the scripts. As in a deployment, flows start after the last command.
type definer struct {
	*runner
	file    string
	runs    map[string]bool // by flow: its last START (true) or STOP (false)
	skipped int
	errs    []error
}

type done struct{ reply *attr.Reply }

func (d done) Wait(context.Context) *attr.Reply { return d.reply }

// define runs the scripts, and starts the flows.
func (r *runner) define() error {
	d := &definer{runner: r, runs: map[string]bool{}}
	d.mustRun("DEFINE QLOCAL(" + ReplyQueue + ") MAXDEPTH(999999999) MAXMSGL(104857600)")
	for _, script := range r.Scripts {
		d.file = script.Name
		options := mqsc.RunOptions{Each: d, InGroup: func() bool { return true }}
		if _, err := mqsc.Run(r.ctx, bytes.NewReader(script.Text), io.Discard, d, options); err != nil {
			return errors.Join(append(d.errs, fmt.Errorf("%s: %w", script.Name, err))...)
		}
	}
	if d.skipped > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("Commands skipped, because they define no flow, queue or topic: %d.", d.skipped))
	}
	for _, b := range r.BackEnds {
		if r.localQueue(b.Queue) == nil {
			d.errs = append(d.errs, fmt.Errorf("the scripts define no queue %s for a back end to read", b.Queue))
		}
	}
	d.errs = append(d.errs, r.checkServices()...)
	if len(d.errs) == 0 {
		d.startFlows()
	}
	return errors.Join(d.errs...)
}

func (d *definer) execute(c *attr.Command) *attr.Reply {
	return executor.For(d.qm).Execute(d.ctx, c, auth.System(user))
}

// mustRun runs a command of the runner's own.
func (d *definer) mustRun(text string) {
	c, syntax := mqsc.ParseCommand(text)
	if syntax != nil {
		d.errs = append(d.errs, syntax)
		return
	}
	d.file = ""
	d.record(text, d.execute(c))
}

func (d *definer) record(place string, reply *attr.Reply) {
	for _, problem := range diff.Problems(reply) {
		if !reply.Failed() {
			d.Notes = append(d.Notes, place+": "+problem)
		} else if !strings.HasPrefix(problem, "AMQ8987I") { // a note of START FLOW
			d.errs = append(d.errs, errors.New(place+": "+problem))
		}
	}
}

// Submit implements mqsc.Executor.
func (d *definer) Submit(_ context.Context, c *attr.Command) mqsc.Pending {
	switch {
	case c.Object == "FLOW" && (c.Verb == "START" || c.Verb == "STOP"):
		if !d.qm.Defined(graph.ClassFlow, c.Name) {
			return done{d.execute(c)} // it fails, unless it has IGNSTATE(YES)
		}
		d.runs[c.Name] = c.Verb == "START"
		return done{command.Done("")}
	case !slices.Contains(keptVerbs, c.Verb), !slices.Contains(keptObjects, c.Object):
		d.skipped++
		return done{command.Done("")}
	case c.Object == "FLOW" && c.Verb != "ALTER":
		delete(d.runs, c.Name)
	case c.Object == "ESQL" && c.Verb == "DEFINE":
		d.noteSource(c)
	case c.Object == "QREMOTE" && d.isRemoteQueue(c):
		return done{d.executeAsLocal(c)}
	}
	c.Params = slices.DeleteFunc(c.Params, func(p attr.Param) bool {
		return slices.Contains(dropped, p.Key) || c.Object == "QMGR" && !slices.Contains(keptOfQMgr, p.Key)
	})
	return done{d.execute(c)}
}

// isRemoteQueue tells a remote queue from an alias for a queue manager or a reply queue, which no message is put to by name.
func (d *definer) isRemoteQueue(c *attr.Command) bool {
	if c.Verb != "DEFINE" {
		return d.localQueue(c.Name) != nil
	}
	return !objdef.Blank(command.ParamOf(c, "RNAME")) || d.localQueue(command.ParamOf(c, "LIKE")) != nil
}

func (d *definer) executeAsLocal(c *attr.Command) *attr.Reply {
	text := c.Verb + " QLOCAL(" + mqsc.QuoteString(c.Name) + ")"
	local, syntax := mqsc.ParseCommand(text)
	if syntax != nil {
		return command.Interrupted(syntax)
	}
	local.Params = slices.DeleteFunc(c.Params, func(p attr.Param) bool { return !slices.Contains(keptOfRemote, p.Key) })
	return d.execute(local)
}

// noteSource remembers where an ESQL file is, and the names that it gives to namespaces.
func (d *definer) noteSource(c *attr.Command) {
	if name := command.ParamOf(c, "SRCFILE"); name != "" && !filepath.IsAbs(name) {
		d.sources[name] = filepath.Join(filepath.Dir(d.file), name)
	}
	source, _ := mqsc.UnescapeSource(command.ParamOf(c, "SOURCE")) // the command reports an error
	for _, m := range namespaceConstant.FindAllSubmatch(source, -1) {
		if d.prefixes[string(m[2])] == "" {
			d.prefixes[string(m[2])] = string(m[1])
		}
	}
}

// Command implements mqsc.Watcher.
func (d *definer) Command(src *mqsc.Source, reply *attr.Reply, syntax *mqsc.SyntaxError) error {
	if syntax != nil {
		note := diff.SyntaxNote(d.file, src, syntax)
		d.errs = append(d.errs, fmt.Errorf("%s: %s", note.Place, strings.Join(note.Messages, " ")))
	} else {
		line, _ := src.Place(0)
		d.record(fmt.Sprintf("%s:%d", d.file, line), reply)
	}
	if len(d.errs) >= maxErrors {
		return errors.New("the rest was not read")
	}
	return nil
}

// startFlows starts those that a queue manager would run, except the ones that a back end replaces.
func (d *definer) startFlows() {
	started := false
	for _, def := range d.qm.Definitions("*", graph.ClassFlow) {
		if runs, asked := d.runs[def.Name]; !runs && (asked || !def.Yes("AUTOSTART")) || d.isReplaced(def.Name) {
			continue
		}
		if name := strings.TrimSpace(def.Get("USERID")); name != "" {
			grant := "SET AUTHREC PRINCIPAL(" + mqsc.QuoteString(name) + ") AUTHADD(ALL) OBJTYPE"
			d.mustRun(grant + "(QMGR)")
			d.mustRun(grant + "(QUEUE) PROFILE('**')")
			d.mustRun(grant + "(TOPIC) PROFILE('**')")
		}
		d.mustRun("START FLOW(" + mqsc.QuoteString(def.Name) + ")")
		started = true
	}
	if !started {
		d.errs = append(d.errs, errors.New("no flow runs: the scripts start none, or --reply and --silent replace them all"))
	}
}

func (d *definer) isReplaced(flow string) bool {
	return slices.ContainsFunc(d.qm.Definitions(graph.Key(flow, "*"), graph.ClassNode), func(node *objdef.Def) bool {
		return node.Get("NTYPE") == "MQINPUT" && slices.ContainsFunc(d.BackEnds, func(b BackEnd) bool {
			return d.localQueue(b.Queue) == d.localQueue(node.Get("QNAME"))
		})
	})
}
