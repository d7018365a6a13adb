package main

// Help at a terminal. It adds examples and the queue manager's manual to the syntax, which is all that a script gets.

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

const firstHelp = `Examples:
  DEFINE QLOCAL(ORDERS)                 create a queue
  DISPLAY QLOCAL(ORDERS) CURDEPTH       count its messages
  ALTER QLOCAL(ORDERS) MAXDEPTH(50000)  change an attribute
  DEFINE SUB(ALL) TOPICSTR('prices/#') DEST(ORDERS)
  DISPLAY CHSTATUS(*)                   show the state of the channels

Names without quotes are folded to upper case. END leaves.

Help:
  Tab              completes keywords and names
  ? DEFINE QLOCAL  shows the syntax of a command, with an example
  ? MAXDEPTH       explains a keyword
  ? 2035           explains a reason code or an AMQ message
  ? WORDS          searches the manual
  \?               lists the shell's own commands, such as \dq for the queues

`

// manualWait keeps a busy queue manager from blocking the shell.
const manualWait = 5 * time.Second

// helpRequest returns what a line asks about, if it is one of MQSC's requests for help.
func helpRequest(line string) (words []string, asks bool) {
	line = strings.TrimSuffix(strings.TrimSpace(line), ";")
	if strings.Contains(line, ";") || strings.HasPrefix(line, "*") || strings.HasSuffix(line, "+") || strings.HasSuffix(line, "-") {
		return nil, false
	}
	switch words = strings.Fields(line); {
	case len(words) == 0:
		return nil, false
	case line[0] == '?':
		return strings.Fields(line[1:]), true
	case strings.EqualFold(words[0], "help"):
		return words[1:], true
	}
	return words[:len(words)-1], words[len(words)-1] == "?" && !strings.Contains(line, "(")
}

// help returns the answer to a request for help.
func (s *session) help(ctx context.Context, words []string) string {
	topic := strings.Join(words, " ")
	syntax, verbs := mqsc.Help(topic), mqsc.Help("")
	if len(words) == 0 {
		_, list, _ := strings.Cut(verbs, "\n")
		return firstHelp + textwrap.Text("Verbs: ", "  ", strings.Join(strings.Fields(list), " "), s.width())
	}
	verb, isVerb := attr.CanonVerb(strings.ToUpper(words[0]))
	switch {
	case isVerb && len(words) > 1:
		name, _, _ := strings.Cut(strings.ToUpper(words[1]), "(")
		object, _ := attr.CanonObject(name)
		if _, exists := attr.LookupVerb(verb, object); exists {
			if text := s.manual(ctx, url.Values{"page": {"mqsc/" + object}}); text != "" {
				return syntax + "\n" + text
			}
		}
		return syntax
	case isVerb, syntax != verbs && len(words) == 1:
		return syntax
	}
	if text := s.manual(ctx, url.Values{"search": {topic}}); text != "" {
		return text
	}
	if syntax != verbs {
		return syntax
	}
	return fmt.Sprintf("Nothing about %s was found here. Try qmgrd help %[1]s, or ? alone.\n", textfile.Escape(topic))
}

// manual returns a text from the manual of a local queue manager, or "".
func (s *session) manual(ctx context.Context, query url.Values) string {
	d, isLocal := s.door.(*door)
	if !isLocal {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, manualWait)
	defer cancel()
	query.Set("columns", strconv.Itoa(s.width()))
	var reply struct{ Text string }
	_ = d.fetch(ctx, adminsock.Request{Method: http.MethodGet, Path: "/qmgrd/manual/text", Query: query}, &reply) // the help does without it
	return textfile.EscapeLines(reply.Text)
}
