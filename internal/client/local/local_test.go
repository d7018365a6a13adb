package local

import (
	"io"
	"net/http"
	"os"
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

func TestFindFollowsALinkAndNamesAMissingVolume(t *testing.T) {
	data, volume := t.TempDir(), t.TempDir()
	getenv := func(name string) string { return map[string]string{"QMGRD_DATA": data}[name] }
	if err := os.Symlink(volume, data+"/QM1"); err != nil {
		t.Fatal(err)
	}
	if _, err := Find(getenv, "QM1"); err == nil || !strings.Contains(err.Error(), "2059") || !strings.Contains(err.Error(), volume) {
		t.Errorf("with an empty mount point: %v", err)
	}
	if err := os.WriteFile(volume+"/qm.ini", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if socket, err := Find(getenv, "QM1"); err != nil || socket != data+"/QM1/admin.sock" {
		t.Errorf("%s, %v", socket, err)
	}
}
