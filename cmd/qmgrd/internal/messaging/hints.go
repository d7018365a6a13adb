package messaging

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// What the commands add at a terminal.

// lookupTimeout keeps a busy queue manager from delaying an error.
const lookupTimeout = 2 * time.Second

// withOtherCase adds to reason 2085 the queue whose name differs only in case, if the user may display it.
func withOtherCase(e *cli.Env, cl *api.Client, queue string, err error) error {
	if cli.ReasonOf(err) != mqi.MQRC_UNKNOWN_OBJECT_NAME || queue == "" || !cli.IsTerminal(e.Stderr) {
		return err
	}
	ctx, cancel := context.WithTimeout(e.Ctx, lookupTimeout)
	defer cancel()
	for _, initial := range slices.Compact([]string{strings.ToUpper(queue[:1]), strings.ToLower(queue[:1])}) {
		queues, _ := api.Display[struct{ Queue string }](ctx, cl, mqsc.JSONCommand{Qualifier: "queue", Name: initial + "*"}) // it is only a hint
		for _, q := range queues {
			if q.Queue != queue && strings.EqualFold(q.Queue, queue) {
				return cli.Reword(fmt.Sprintf("%v, but there is a queue %s", err, q.Queue), err)
			}
		}
	}
	return err
}

const grantAdvice = "grant the authority with SET AUTHREC; the queue manager's error log says which one is missing"

// withGrantAdvice adds the remedy to reason 2035 of an HTTP request. A refused login has no reason code there.
func withGrantAdvice(err error) error {
	if cli.ReasonOf(err) != mqi.MQRC_NOT_AUTHORIZED {
		return err
	}
	return cli.Reword(fmt.Sprintf("%v; %s", err, grantAdvice), err)
}

// announceInput tells a person who has given no input why the command waits.
func announceInput(e *cli.Env, f messageFlags) {
	switch {
	case f.message != nil, !e.ReadsTerminal():
	case f.file:
		e.Hint("Type the message. Ctrl-D on an empty line sends it.")
	default:
		e.Hint("Type one message on each line. Ctrl-D ends.")
	}
}

// announceRemoved says how many messages a command has taken from a source, if it has one.
func announceRemoved(e *cli.Env, n int, source string) {
	if n > 0 && source != "" && e.PrintsToTerminal() {
		e.Hint("Removed %s from %s.", cli.Counted(n, "message"), source)
	}
}

// topicPrefix returns what precedes the body of a publication.
func topicPrefix(topic any, f messageFlags) []byte {
	if text, _ := topic.(string); text != "" && f.showsTopic {
		return []byte("[" + text + "] ")
	}
	return nil
}
