package obs

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestStalledLogReaderLosesCountedLines(t *testing.T) {
	r, w := io.Pipe()
	defer r.Close()
	log, before := NewLossyWriter(w), DroppedLogLines()
	const lines = 3000
	for range lines {
		fmt.Fprintln(log, strings.Repeat("x", 1000))
	}
	dropped := int(DroppedLogLines() - before)
	if dropped == 0 {
		t.Fatal("the queue is unbounded")
	}
	in, read := bufio.NewScanner(r), 0
	for in.Scan() && in.Text()[0] == 'x' {
		read++
	}
	if read+dropped != lines || !strings.Contains(in.Text(), fmt.Sprintf(`"dropped":%d,`, dropped)) {
		t.Errorf("%d read, %d dropped, then %s", read, dropped, in.Text())
	}
}
