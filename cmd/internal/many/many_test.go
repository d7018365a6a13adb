package many

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
)

func TestContextsRunAtOnceAndPrintInOrder(t *testing.T) {
	var names []string
	var want, out strings.Builder
	for i := range 20 {
		names = append(names, fmt.Sprint("@s", i))
		fmt.Fprintf(&want, "{\"context\":\"s%d\",\"a\":1}\n@s%[1]d: no line end\n", i)
	}
	var begun sync.WaitGroup
	begun.Add(len(names))
	code := Output{Stdout: &out, Stderr: &out, JSON: true}.Run(names, func(name string, stdout, stderr io.Writer) int {
		begun.Done()
		begun.Wait()
		fmt.Fprint(stdout, `{"a"`)
		fmt.Fprint(stdout, ":1}\n")
		fmt.Fprint(stderr, "no line end")
		return map[string]int{"@s3": 10, "@s7": 2}[name]
	})
	if code != 10 || out.String() != want.String() {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}
