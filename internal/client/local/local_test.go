package local

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestRefusalIsPlainText(t *testing.T) {
	for body, want := range map[string]string{
		`{"error":[{"type":"rest","message":"QM1 is a replica."}]}`: "QM1 is a replica.",
		"busy\n": "503 Service Unavailable: busy",
	} {
		err := refusal(&http.Response{Status: "503 Service Unavailable", Body: io.NopCloser(strings.NewReader(body))})
		if err.Error() != want {
			t.Errorf("%s: got %q, want %q", body, err, want)
		}
	}
}
