package routes

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// jmsPeer is IBM's JMS client in a child process, qmgrd.e2e.Routes. Each request and reply is a line in the form of a URL's query.
type jmsPeer struct {
	requests io.Writer
	replies  *bufio.Reader
}

func startJMS(t *testing.T, classpath string) client {
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-Duser.language=en", "-cp", classpath, "qmgrd.e2e.Routes")
	cmd.Dir, cmd.Stderr = t.TempDir(), os.Stderr
	requests, err := cmd.StdinPipe()
	check(t, err)
	replies, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		requests.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the JMS client: %v", err)
		}
	})
	return jmsPeer{requests, bufio.NewReader(replies)}
}

func (j jmsPeer) call(s *site, queue string, request url.Values) (view, error) {
	_, port, _ := net.SplitHostPort(s.Addr)
	request["port"], request["channel"], request["queue"] = []string{port}, []string{testnet.ClientChannel}, []string{queue}
	if _, err := fmt.Fprintln(j.requests, request.Encode()); err != nil {
		return nil, err
	}
	line, err := j.replies.ReadString('\n')
	if err != nil {
		return nil, err
	}
	reply, err := url.ParseQuery(line[:len(line)-1])
	if reply.Has("error") {
		return nil, errors.New(reply.Get("error"))
	}
	v := view{}
	for name := range reply {
		v[name] = reply.Get(name)
	}
	return v, err
}

func (j jmsPeer) send(s *site, queue string, m *message) error {
	request := url.Values{"text": {m.text}, "replyTo": {m.ReplyTo}, "persistent": {fmt.Sprint(m.Persistence == mq.Persistent)},
		"priority": {fmt.Sprint(m.Priority)}, "ttl": {fmt.Sprint(m.Expiry.Milliseconds())}, "delay": {fmt.Sprint(m.delay.Milliseconds())}}
	if m.CorrelID != (mq.ID{}) {
		request.Set("correlation", "a correlation identifier of more than 24 characters")
	}
	for _, p := range m.properties {
		if name := typeName(p.value); name != "" {
			request.Set(name+"."+p.name, fmt.Sprint(p.value))
		}
	}
	_, err := j.call(s, queue, request)
	return err
}

func (j jmsPeer) receive(s *site, queue string, reply bool) (view, error) {
	request := url.Values{}
	if reply {
		request.Set("reply", replyText)
	}
	return j.call(s, queue, request)
}
