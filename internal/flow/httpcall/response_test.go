package httpcall

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestRetryAfterAsServersWriteIt(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 5, 0, 0, time.UTC)
	for text, want := range map[string]time.Duration{
		"3": 3 * time.Second, "2.5": 2500 * time.Millisecond, "9223372037": time.Minute, "Fri, 01 Jan 2027 12:00:20 GMT": 20 * time.Second,
		"-5": -1, "NaN": -1, "soon": -1,
	} {
		r := Response{Status: 503, Header: http.Header{"Retry-After": {text}, "Date": {"Fri, 01 Jan 2027 12:00:00 GMT"}}}
		if pause, given := r.RetryAfter(now); given != (want >= 0) || given && pause != want {
			t.Errorf("%q gives %v and %t, want %v", text, pause, given, want)
		}
	}
}

func TestResponseNamesACharsetThatIsNotSupported(t *testing.T) {
	const unsupported = `the charset "tis-620" is not supported, so the body is read as UTF-8`
	for charset, want := range map[string]string{"utf-8": "", "tis-620": unsupported} {
		answer := &http.Response{StatusCode: 200, Header: http.Header{"Content-Type": {"application/json; charset=" + charset}},
			Body: io.NopCloser(strings.NewReader(""))}
		response, err := new(Client).readResponse(t.Context(), answer, http.MethodHead, nil)
		if err != nil || response.Header.Get(causeHeader) != want {
			t.Errorf("%s: %v, %v", charset, response, err)
		}
	}
}
