// Package agent runs the MQI calls of one program that uses the C library in libmqm/src. It is a separate process, because
// Go's runtime inside the program would not survive a fork.
//
// The process ends when the program does, without stopping its goroutines: closing the sockets is what backs out open work.
package agent

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// generationShift leaves the high bits of a connection handle to the agent's generation, by which the library routes calls.
const generationShift = 20

type agent struct {
	generation int32 // distinguishes this agent from the earlier ones of the program and its ancestors
	pid        int   // of the program
	messages   messageHandles
	noticed    sync.Map // the notices that the program has printed

	mu          sync.Mutex
	connections map[int32]*connection
	last        int32
}

func newAgent(generation int32, pid int) *agent {
	return &agent{generation: generation, pid: pid, connections: map[int32]*connection{},
		messages: messageHandles{all: map[int64]*messageHandle{}, last: int64(generation) << 48}}
}

// Serve greets the library on its control socket, and serves the channels that arrive there until the socket closes.
func Serve(control int) error {
	var hello [12]byte
	if _, _, _, _, err := syscall.Recvmsg(control, hello[:], nil, 0); err != nil {
		return fmt.Errorf("no control socket: %w", err)
	}
	if _, err := syscall.Write(control, appendInts(nil, protocolVersion)); err != nil {
		return err
	}
	if version := intAt(hello[:], 0); version != protocolVersion {
		return fmt.Errorf("the library has protocol version %d, not %d", version, protocolVersion)
	}
	a := newAgent(intAt(hello[:], 1), int(intAt(hello[:], 2)))
	rights := make([]byte, syscall.CmsgSpace(4))
	for {
		n, length, _, _, err := syscall.Recvmsg(control, hello[:], rights, 0)
		if err == syscall.EINTR {
			continue
		}
		if err != nil || n == 0 {
			return err
		}
		socket, err := receivedSocket(rights[:length])
		if err != nil {
			return err
		}
		go func() {
			defer socket.Close()
			a.serveChannel(newChannel(socket))
		}()
	}
}

func receivedSocket(rights []byte) (*os.File, error) {
	if messages, _ := syscall.ParseSocketControlMessage(rights); len(messages) == 1 {
		if fds, _ := syscall.ParseUnixRights(&messages[0]); len(fds) == 1 && syscall.SetNonblock(fds[0], true) == nil {
			return os.NewFile(uintptr(fds[0]), "channel"), nil
		}
	}
	return nil, errors.New("a control message has no socket")
}

func (a *agent) serveChannel(ch *channel) {
	for {
		r, err := ch.readRequest()
		if err != nil || ch.sendResult(r, a.run(r)) != nil {
			return
		}
	}
}

// connectionCalls need their connection for themselves.
var connectionCalls = map[verb]func(*connection, *request) error{
	verbDisc:     (*connection).disconnect,
	verbOpen:     (*connection).open,
	verbClose:    (*connection).close,
	verbPut:      (*connection).put,
	verbPut1:     (*connection).put1,
	verbGet:      (*connection).get,
	verbInq:      (*connection).inquire,
	verbSet:      (*connection).set,
	verbBegin:    (*connection).begin,
	verbCmit:     (*connection).commit,
	verbBack:     (*connection).backout,
	verbSub:      (*connection).subscribe,
	verbSubRq:    (*connection).requestPublications,
	verbCB:       (*connection).manageCallback,
	verbCtl:      (*connection).control,
	verbDispatch: (*connection).dispatch,
}

func (a *agent) run(r *request) error {
	if r.verb == verbConn {
		return a.connect(r)
	}
	c := a.connection(r.hconn)
	if c != nil {
		r.charsets = c.charsets
	}
	switch {
	case r.verb >= verbCrtMH && (c != nil || r.hconn == mqi.MQHC_UNASSOCIATED_HCONN):
		return a.messages.run(r)
	case c == nil:
		return failure(mqi.MQRC_HCONN_ERROR)
	case r.verb == verbStat:
		return c.status(r)
	}
	return c.exclusively(r, connectionCalls[r.verb])
}

func (a *agent) connection(hconn int32) *connection {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.connections[hconn]
}

// add gives a connection its handle. Numbers are reused as late as possible, so that a stale handle stays invalid.
// Descriptors run out long before they do.
func (a *agent) add(c *connection) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c.hconn == 0 || a.connections[c.hconn] != nil {
		a.last = (a.last + 1) % (1 << generationShift)
		c.hconn = a.generation<<generationShift | a.last
	}
	a.connections[c.hconn] = c
}

func (a *agent) remove(c *connection) {
	a.messages.deleteAll(c.hconn)
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.connections, c.hconn)
}

// existing returns the working connection that a thread has made with the same parameters, or nil.
// A local queue manager is identified by its socket, because the default one also has a blank name.
func (a *agent) existing(o origin, socket string) *connection {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.connections {
		same := c.origin
		if c.local && c.socket == socket {
			same.name = o.name
		}
		if same == o && !c.ended() {
			return c
		}
	}
	return nil
}
