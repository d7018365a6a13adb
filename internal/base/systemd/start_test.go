package systemd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestStartKnowsABusyQueueManagerByTheErrno(t *testing.T) {
	const systemctl = "#!/bin/sh\n[ $1 = show ] && echo StatusErrno=$ERRNO && echo 'StatusText=Failed: any words'\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte(systemctl), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for errno, busy := range map[string]bool{"0": false, BusyErrno: true} {
		t.Setenv("ERRNO", errno)
		err := (&Unit{Name: "qmgrd@QM1.service"}).Start(t.Context())
		if err == nil || errors.Is(err, ErrBusy) != busy {
			t.Errorf("StatusErrno=%s gives %v", errno, err)
		}
	}
}
