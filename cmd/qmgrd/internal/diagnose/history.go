package diagnose

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// maxRounds is how often the queue managers are asked while they lead to further messages of a story.
const maxRounds = 8

// historyFilters are the flags of history that are also parameters of its request.
var historyFilters = map[string]string{
	"queue":    traceFilters["queue"],
	"topic":    traceFilters["topic"],
	"msgid":    "the story of the message with this MsgId, `hex`, with its replies and reports and what flows have put for it",
	"correlid": traceFilters["correlid"],
	"since":    "only events since this `time`: " + cli.TimeForms,
	"until":    "only events until this `time`",
	"limit":    fmt.Sprintf("show the newest `N` events of each queue manager (default %d)", history.DefaultLimit),
}

// HistoryCommand returns qmgrd history.
func HistoryCommand(e *cli.Env) *cobra.Command {
	var asJSON, depth bool
	c := &cobra.Command{Use: "history QM", Short: "show what happened to a message, or when a queue began to grow",
		Example: cli.Examples("qmgrd history QM1 --queue ORDERS --since 1h", "qmgrd history '@*' --msgid 414D5120514D31",
			"qmgrd history QM1 --depth --queue ORDERS --since 2d"),
		Long: "Print the recorded events that match all filters, oldest first, and the period that the history covers.\n" +
			"A local queue manager need not be running. QM may be a list of queue managers, or a list or pattern of contexts.\n" +
			"It shows the queues that you may browse, and no bodies.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			parameters, err := historyParameters(c)
			if err != nil {
				return err
			}
			q, err := history.ParseQuery(parameters)
			if err != nil {
				return err
			}
			names := strings.Split(args[0], ",")
			if contexts.SelectsSeveral(args[0]) {
				if names, err = contexts.Expand(args[0]); err != nil {
					return err
				}
			}
			s := &historySources{names: names, several: len(names) > 1 || names[0] != args[0], dataDir: dir}
			if !depth {
				return s.printEvents(e, parameters, q, asJSON)
			}
			if _, err := q.DepthQueues(); err != nil {
				return err
			}
			return s.each(e, asJSON, func(e *cli.Env, source *historySource) error { return printDepths(e, source, parameters, asJSON) })
		}}
	for name, usage := range historyFilters {
		c.Flags().StringArray(name, nil, usage) // an array, so that a repeated flag is refused
	}
	c.Flags().BoolVar(&depth, "depth", false, "draw the depth of the --queue, or else TPCOUNT")
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each event or point, and one for the period covered")
	c.MarkFlagsMutuallyExclusive("depth", "limit")
	return c
}

func historyParameters(c *cobra.Command) (url.Values, error) {
	parameters := url.Values{}
	for name := range historyFilters {
		if c.Flags().Changed(name) {
			parameters[name], _ = c.Flags().GetStringArray(name)
		}
	}
	for _, name := range []string{"since", "until"} {
		for i, text := range parameters[name] {
			t, err := cli.ParseTime(name, text)
			if err != nil {
				return nil, err
			}
			if text != "" {
				parameters[name][i] = t.Format(time.RFC3339Nano)
			}
		}
	}
	return parameters, nil
}

// historySource is one queue manager, and what it has answered last.
type historySource struct {
	name    string
	dataDir string
	client  *api.Client
	files   history.Reader // of a local one
	answer  *history.Answer
	failure error // why there is no answer
}

// historySources are the queue managers of a command.
type historySources struct {
	names   []string
	several bool
	dataDir string
	list    []historySource
}

// each reaches the queue managers if necessary, and calls do for them at the same time.
func (s *historySources) each(e *cli.Env, asJSON bool, do func(*cli.Env, *historySource) error) error {
	if s.list == nil {
		s.list = make([]historySource, len(s.names))
	}
	one := func(e *cli.Env, name string) (err error) {
		source := &s.list[slices.Index(s.names, name)]
		if source.name == "" {
			source.name, source.dataDir = name, s.dataDir
			if source.client, err = cli.Reach(s.dataDir, name); err == nil && !source.client.Remote() {
				dir := paths.Dir(paths.Locate(s.dataDir, name), name)
				source.files = history.Reader{FS: vfs.OS(), Dir: filepath.Join(dir, history.Folder)}
			}
		}
		if source.client == nil { // the first call has reported why
			source.failure = cmp.Or(source.failure, err)
			return err
		}
		return do(e, source)
	}
	if !s.several {
		return one(e, s.names[0])
	}
	return e.Labelled(slices.Compact(slices.Sorted(slices.Values(s.names))), many.Output{JSON: asJSON}, one)
}

// inactive reports whether the files are to be read instead, because the local instance is not running or not active.
func (s *historySource) inactive(e *cli.Env, err error) bool {
	if s.files.FS == nil {
		return false
	}
	if failure, failed := errors.AsType[*api.Failure](err); failed && failure.ID == "MQWB9111E: " { // also that of a busy one
		status, err := qmdir.StatusOf(e.Ctx, s.dataDir, s.name)
		return err == nil && status.Status != "Running"
	}
	return errors.Is(err, qmdir.ErrNotRunning)
}

// reader returns the reader of the files, which knows whether a process may still be writing them.
func (s *historySource) reader(e *cli.Env) history.Reader {
	r := s.files
	locked, _ := qmdir.Locked(filepath.Dir(r.Dir)) // reading the files reports a lack of permission
	r.InUse = locked || qmdir.HasProcess(e.Ctx, s.dataDir, s.name)
	return r
}

func (s *historySource) events(e *cli.Env, parameters url.Values) error {
	answer, err := s.client.History(e.Ctx, parameters)
	if s.inactive(e, err) {
		q, _ := history.ParseQuery(parameters) // the command has checked it
		answer, err = s.reader(e).Events(e.Ctx, q)
	}
	if err != nil {
		s.client, s.answer, s.failure = nil, nil, err
		return err
	}
	s.answer = &answer
	return nil
}

// follow asks all queue managers, and again with the messages to which any of them has led.
func (s *historySources) follow(e *cli.Env, parameters url.Values, q history.Query) (failure error) {
	var ids []string
	for _, id := range q.MsgIDs {
		ids = append(ids, trace.IDText(id))
	}
	for round := 1; ; round++ {
		err := s.each(e, false, func(e *cli.Env, source *historySource) error { return source.events(e, parameters) })
		failure = cmp.Or(failure, err)
		known, answers := len(ids), s.answers()
		for _, source := range answers {
			for _, id := range source.answer.Followed {
				if _, err := trace.ParseID(id); err != nil || slices.Contains(ids, id) {
					continue
				}
				if len(ids) == history.MaxFollowed || round == maxRounds {
					source.answer.Unfollowed = true
				} else {
					ids = append(ids, id)
				}
			}
		}
		if len(ids) == known || len(answers) == 1 {
			return failure
		}
		parameters["msgid"] = ids
	}
}

func (s *historySources) answers() (list []*historySource) {
	for i := range s.list {
		if s.list[i].answer != nil {
			list = append(list, &s.list[i])
		}
	}
	return list
}

// place begins a line of JSON.
type place struct {
	QMgr    string `json:"qmgr"`
	Context string `json:"context,omitempty"`
}

func (s *historySource) place() place {
	if s.client.Remote() {
		return place{s.client.QM, s.name}
	}
	return place{QMgr: s.name}
}

type placedEvent struct {
	place
	history.Event
}

type placedCoverage struct {
	place
	Op         string `json:"op"`
	More       bool   `json:"more,omitempty"`
	Unfollowed bool   `json:"unfollowed,omitempty"`
	history.Coverage
	Growth *history.Growth `json:"growth,omitempty"`
	Notice string          `json:"notice,omitempty"`
}

// mergeEvents orders the events by time. Two names can lead to one queue manager, so it leaves out what an earlier answer has too.
// It compares events, because the instances of a replicated queue manager share a name and a QMID, but not a history.
func mergeEvents(answers []*historySource) (events []placedEvent) {
	listed := map[placedEvent]int{}
	for _, source := range answers {
		inAnswer := map[placedEvent]int{} // one answer can have equal events, such as two copies of a publication
		for _, event := range source.answer.Events {
			key := placedEvent{place{QMgr: source.place().QMgr}, event}
			if inAnswer[key]++; inAnswer[key] > listed[key] {
				listed[key]++
				events = append(events, placedEvent{source.place(), event})
			}
		}
	}
	slices.SortStableFunc(events, func(a, b placedEvent) int { return a.Time.Compare(b.Time) })
	return events
}

func (s *historySources) printEvents(e *cli.Env, parameters url.Values, q history.Query, asJSON bool) error {
	failure := s.follow(e, parameters, q)
	answers := s.answers()
	events := mergeEvents(answers)
	for _, source := range answers {
		source.answer.Coverage.Describe(time.Local)
	}
	out := bufio.NewWriter(e.Stdout)
	if asJSON {
		for _, event := range events {
			_ = cli.WriteJSON(out, event, "") // Flush returns the error
		}
		for _, source := range answers {
			last := placedCoverage{place: source.place(), Op: "coverage", More: source.answer.More, Unfollowed: source.answer.Unfollowed,
				Coverage: source.answer.Coverage}
			_ = cli.WriteJSON(out, last, "")
		}
	} else if len(answers) > 0 {
		s.printStory(out, events, q)
	}
	return cmp.Or(failure, out.Flush())
}

func (s *historySources) printStory(out io.Writer, events []placedEvent, q history.Query) {
	asked := ""
	if len(q.MsgIDs) == 1 {
		asked = trace.IDText(q.MsgIDs[0])
	}
	for _, event := range events {
		line := cli.Timestamp(event.Time.Local()) + " "
		if s.several {
			line += event.QMgr + " "
		}
		if line += event.Text; event.MsgID != "" && event.MsgID != asked {
			line += " (MsgId " + event.MsgID + ")"
		}
		fmt.Fprintln(out, textfile.Escape(line))
	}
	if len(events) == 0 {
		fmt.Fprintln(out, history.NotFound)
	}
	fmt.Fprintln(out)
	for _, source := range s.answers() {
		notes := source.answer.Coverage.Notes
		if source.answer.More && len(source.answer.Events) >= q.Limit && q.Limit < history.MaxLimit {
			notes = append(notes, "Some events are left out; raise --limit, or choose a shorter period.")
		} else if source.answer.More {
			notes = append(notes, "Some events are left out; choose a shorter period.")
		}
		if source.answer.Unfollowed {
			notes = append(notes, "The story leads to further messages; continue it with the --msgid of a later one.")
		}
		if len(q.MsgIDs) > 0 && slices.ContainsFunc(source.answer.Events, isBackedOutGet) {
			notes = append(notes, fmt.Sprintf("A get was backed out. If a flow did that, qmgrd log %s has the error.", source.name))
		}
		for _, note := range notes {
			if s.several {
				note = source.name + ": " + note
			}
			fmt.Fprintln(out, textfile.Escape(note))
		}
	}
	for _, source := range s.list {
		if source.answer == nil && source.name != "" {
			fmt.Fprintln(out, textfile.Escape(source.name+": "+whyUnanswered(source.failure)+", so its events are missing."))
		}
	}
}

func isBackedOutGet(e history.Event) bool {
	return e.Op == string(trace.Get) && e.Outcome == trace.Backout
}

func whyUnanswered(err error) string {
	refusal, refused := errors.AsType[*adminsock.Refusal](err)
	switch {
	case !refused:
		return "It has not answered"
	case refusal.Status == http.StatusUnauthorized:
		return "It refused the login"
	case refusal.Status == http.StatusForbidden:
		return "It refused the request for lack of authority"
	}
	return "It refused the request"
}
