package cli

import (
	"io"
	"strings"
	"testing"
)

func TestExportToATerminalMasksControls(t *testing.T) {
	got, err := io.ReadAll(maskControls(strings.NewReader("SUB('é\x1b[2J\u009b')\n")))
	if string(got) != "SUB('é.[2J.')\n" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}
