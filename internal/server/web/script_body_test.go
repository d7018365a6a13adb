package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

func TestScriptsCanTakeThreeSixteenthsOfTheMemoryLimit(t *testing.T) {
	const limit = 16 << 20
	quota := newScriptsQuota()
	quota.Size = limit
	send := func(size int) (*scriptsBody, error) {
		text := `[{"name":"s","text":"` + strings.Repeat("AAAA", size/3) + `"}]`
		body, request := &scriptsBody{quota: quota}, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
		return body, body.decode(httptest.NewRecorder(), request, new([]diff.Script), "scripts")
	}
	const fitting = limit/16*3 - 100
	for range 2 { // neither a refused request nor a finished one keeps its room
		first, err := send(fitting)
		if err != nil {
			t.Fatal(err)
		}
		second, err := send(200)
		if err == nil || !strings.Contains(err.Error(), "allows 3 MiB") {
			t.Fatalf("a request beyond the limit got %v", err)
		}
		first.release()
		second.release()
	}
}
