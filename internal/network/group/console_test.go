package group_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
)

func TestConsoleCountsWhatAnotherMemberHasJustPut(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	b.Put("Q", "1", "2") // the page is full, so its browse does not reach the end of the queue
	b.WaitDepth("Q", 2)
	b.faults.watchDelay.Store(int64(300 * time.Millisecond))
	defer b.faults.watchDelay.Store(0)

	a.Put("Q", "3")
	var page struct{ Depth int }
	check(t, json.Unmarshal(b.Request("GET", "/qmgrd/messages?queue=Q&limit=1"), &page))
	equal(t, page.Depth, 3)

	a.Put("Q", "4")
	request, err := http.NewRequest("POST", "http://qmgrd/qmgrd/messages/count?queue=Q", strings.NewReader(`{"all":true}`))
	check(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "1")
	request.Header.Set("Content-Type", "application/json")
	response, err := b.HTTP().Do(request)
	check(t, err)
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	check(t, err)
	if !strings.Contains(string(reply), `{"end":4}`) {
		t.Errorf("the count of 4 messages: %s", reply)
	}
}
