package textwrap

import "testing"

func TestHelpFitsATerminal(t *testing.T) {
	const text = `One sentence that is much too long for
this terminal.
Another.

Examples:
  qmgrd explain QM1 ORDERS --route --size 100

Flags:
      --json   print JSON, and nothing else at all
      --a-very-long-flag value   set it
`
	const want = `One sentence that is much too
long for this terminal.
Another.

Examples:
  qmgrd explain QM1 ORDERS --route --size 100

Flags:
      --json   print JSON, and
               nothing else at
               all
      --a-very-long-flag value
        set it
`
	if got := Help(text, 30); got != want || Help(text, 0) != text {
		t.Error(got)
	}
}
