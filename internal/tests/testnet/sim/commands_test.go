package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

var (
	errDown        = errors.New("the queue manager is not running")
	errInterrupted = errors.New("the queue manager stopped during the command")
	errNoMatch     = errors.New("nothing matches")
)

var noMatchReasons = []int32{mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_NO_SUBSCRIPTION, mqi.MQRCCF_CHL_STATUS_NOT_FOUND, mqi.MQRCCF_NONE_FOUND,
	mqi.MQRCCF_TOPIC_STRING_NOT_FOUND}

// row is one object of a DISPLAY.
type row map[string]string

func (n *node) execute(text string) (rows []row, err error) {
	command, syntax := mqsc.ParseCommand(text)
	if syntax != nil {
		panic(text + ": " + syntax.Error())
	}
	p := n.process.Load()
	if p == nil {
		return nil, errDown
	}
	reply := executor.For(p.manager).Execute(background, command, administrator)
	if reply.Rows != nil {
		for r := range reply.Rows {
			values := row{}
			for _, item := range r.Items {
				values[item.Key] = item.Val
			}
			rows = append(rows, values)
		}
	}
	switch {
	case n.process.Load() != p:
		return nil, errInterrupted
	case reply.Failed() && slices.Contains(noMatchReasons, reply.RC):
		return nil, fmt.Errorf("%w: %v", errNoMatch, reply.Msgs)
	case reply.Failed():
		return nil, fmt.Errorf("reason %d: %v", reply.RC, reply.Msgs)
	}
	return rows, nil
}

func (n *node) display(format string, a ...any) []row {
	command := "DISPLAY " + fmt.Sprintf(format, a...)
	rows, err := n.execute(command)
	if err != nil && err != errDown && err != errInterrupted && !errors.Is(err, errNoMatch) {
		n.w.violate(failed, n, nil, "%s: %v", command, err)
	}
	return rows
}

// try runs a command that may fail.
func (n *node) try(command string) error {
	_, err := n.execute(command)
	if err == nil || err == errInterrupted {
		n.w.tell("%s: %s", n, command)
	}
	if err != nil {
		n.w.trace("%s: %s: %v", n, command, err)
	}
	return err
}

// insist repeats commands until all succeed in a row.
func (n *node) insist(commands ...string) {
	err := n.tryAll(commands)
	for began := time.Now(); err != nil && time.Since(began) < day/2; err = n.tryAll(commands) {
		time.Sleep(max(5*time.Second, time.Since(began)/8))
	}
	if err != nil {
		n.w.violate(failed, n, nil, "%v", err)
	}
}

func (n *node) tryAll(commands []string) error {
	for _, command := range commands {
		if err := n.try(command); err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
	}
	return nil
}
