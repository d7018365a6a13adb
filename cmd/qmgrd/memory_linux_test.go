package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// peakMiB returns the largest resident size of a process so far.
func peakMiB(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kilobytes int
	if _, scanErr := fmt.Sscan(rest, &kilobytes); scanErr != nil {
		t.Fatal(err, scanErr)
	}
	return kilobytes >> 10
}

// startWithSmallBudget starts QM1 with a memory budget of 100 MiB. checkGrowth limits the rise of its peak since then.
func startWithSmallBudget(t *testing.T, script string) (data string, checkGrowth func(mostMiB int)) {
	t.Setenv("GOMEMLIMIT", "100MiB")
	data = startWithScript(t, script)
	pid := statusJSON(t, data, "QM1").PID
	before := peakMiB(t, pid)
	return data, func(mostMiB int) {
		t.Helper()
		after := peakMiB(t, pid)
		t.Logf("the peak rose from %d to %d MiB", before, after)
		if after-before > mostMiB {
			t.Errorf("that is more than %d MiB", mostMiB)
		}
	}
}

// restReply returns the body of a reply on the socket of QM1, or the error as text.
func restReply(t *testing.T, data string, request adminsock.Request) string {
	socket := adminsock.New(paths.Socket(data, "QM1"))
	defer socket.Close()
	resp, err := socket.Do(t.Context(), request)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(body)
}

func TestAMessageOverMAXMSGLTakesNoMemory(t *testing.T) {
	testtier.Long(t)
	data, checkGrowth := startWithSmallBudget(t, "DEFINE QLOCAL(Q)\nDEFINE QALIAS(ALIAS) TARGET(Q)")
	body := make([]byte, 100_000_000)
	for command, want := range map[string]string{
		"explain QM1 Q --size 100000000": "2030", "explain QM1 --topic t --size 100000000": "2031",
		"put QM1 Q --file": "2030", "put QM1 ALIAS --file": "2030", "publish QM1 t --file": "2031",
	} {
		out, err := qmgrd(data, bytes.NewReader(body), strings.Fields(command+" --property a=b")...)
		if err == nil || !strings.Contains(string(out)+err.Error(), want) {
			t.Errorf("%s: %s, %v; want %s", command, out, err, want)
		}
	}
	if out, err := qmgrd(data, nil, "top", "QM1", "--once", "--json", "--interval", "100ms"); !bytes.Contains(out, []byte("TOO_BIG")) {
		t.Errorf("top does not report the refusals: %s, %v", out, err)
	}
	for destination, want := range map[string]string{"queue/Q": "2030", "queue/ALIAS": "2030", "topic/t": "2031"} {
		chunked := adminsock.Request{Method: "POST", Path: "/ibmmq/rest/v3/messaging/qmgr/QM1/" + destination + "/message",
			Body: io.MultiReader(bytes.NewReader(body))}
		if reply := restReply(t, data, chunked); !strings.Contains(reply, want) || strings.Contains(reply, `"call"`) {
			t.Errorf("a chunked put to %s: %s", destination, reply)
		}
	}
	checkGrowth(40)
}

func TestALargeMessageKeepsItsPropertiesAndBody(t *testing.T) {
	testtier.Long(t)
	data := startWithScript(t, "ALTER QMGR MAXMSGL(9000000)\nDEFINE QLOCAL(Q) MAXMSGL(6000000)")
	fits := strings.Repeat("x", 5_000_000)
	_, err := qmgrd(data, strings.NewReader(fits+"\nshort\n"+strings.Repeat("y", 7_000_000)), "put", "QM1", "Q", "--property", "a=b")
	if err == nil || !strings.Contains(err.Error(), "(MQRC_MSG_TOO_BIG_FOR_Q) (accepted before the error: 2 messages)") {
		t.Errorf("put: %v", err)
	}
	out, err := qmgrd(data, nil, "get", "QM1", "Q", "--json")
	for part, want := range map[string]int{"\n": 2, `"a":"b"`: 2, `"body":"` + fits + `"`: 1, `"body":"short"`: 1} {
		if got := strings.Count(string(out), part); got != want {
			t.Errorf("%.20q occurs %d times, want %d; %v", part, got, want, err)
		}
	}
}

func TestListsOfManyQueuesStayNearTheBudget(t *testing.T) {
	testtier.Long(t)
	const queues = 10_000
	var script strings.Builder
	for i := range queues {
		fmt.Fprintf(&script, "DEFINE QLOCAL(MANY.%d)\n", i)
	}
	data, checkGrowth := startWithSmallBudget(t, script.String())
	const display = `{"type":"runCommandJSON","command":"display","qualifier":"qlocal","name":"*","responseParameters":["all"]}`
	var callers sync.WaitGroup
	for range 3 {
		callers.Go(func() {
			for _, request := range []adminsock.Request{
				{Method: "GET", Path: "/ibmmq/rest/v1/admin/qmgr/QM1/queue", Query: url.Values{"attributes": {"*"}, "status": {"*"}}},
				{Method: "POST", Path: adminsock.MQSCPath("QM1"), Body: strings.NewReader(display)},
			} {
				if reply := restReply(t, data, request); strings.Count(reply, `"MANY.`) != queues || !json.Valid([]byte(reply)) {
					t.Errorf("%s: %.200s", request.Path, reply)
				}
			}
		})
	}
	callers.Wait()
	checkGrowth(100)
}
