package cli

import (
	"fmt"
	"sync"

	"github.com/qmgrd/qmgrd/docs"
	"github.com/qmgrd/qmgrd/internal/admin/manual"
)

// Manual returns the manual that is part of the program.
var Manual = sync.OnceValue(func() *manual.Manual { return manual.New(docs.Files) })

// hintRemedy tells a user at a terminal where the manual explains an error's reason code. Call it after printing the error.
func (e *Env) hintRemedy(err error) {
	rc := ReasonOf(err)
	if rc == 0 || !IsTerminal(e.Stderr) {
		return
	}
	if code := Manual().Code(fmt.Sprint(int32(rc))); code != nil {
		for _, fact := range code.Facts {
			e.Hint("%s: %s.", fact.Label, fact.Text)
		}
		e.Hint("qmgrd help %d says more.", int32(rc))
	}
}
