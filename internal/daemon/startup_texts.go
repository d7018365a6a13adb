package daemon

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// startUpTexts remembers the scripts of this start, so that qmgrd apply --prune spares what they define.
type startUpTexts struct {
	mu      invariants.Mutex
	scripts []diff.Script // without a text for a regular file, which is read again
}

func (t *startUpTexts) add(name string, text []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scripts = append(t.scripts, diff.Script{Name: name, Text: text})
}

// scriptTexts returns the scripts as the next start would run them, with the variables of this start.
func (up *startup) scriptTexts() (scripts []diff.Script, err error) {
	up.texts.mu.Lock()
	scripts = slices.Clone(up.texts.scripts)
	up.texts.mu.Unlock()
	for i, s := range scripts {
		if s.Text != nil {
			continue
		}
		if scripts[i].Text, err = up.readAgain(s.Name); err != nil {
			return nil, fmt.Errorf("%w; restore the file, or restart the queue manager without it", err)
		}
	}
	return scripts, nil
}

func (up *startup) readAgain(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	script := textfile.DecodeLegacy(data) // as a start may read it
	if up.opt.Variables != nil {
		if err := up.checkValues([]load.Script{{Name: name, Text: []byte(script)}}, func(string) {}); err != nil {
			return nil, err
		}
	}
	var sourceErr error
	text, err := io.ReadAll(load.Expand(name, strings.NewReader(script), up.opt.Variables.ValuesOrNone(), func(err error) { sourceErr = err }))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, sourceErr
}
