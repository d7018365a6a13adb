package daemon

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc"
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

// read returns the scripts as the next start would run them.
func (t *startUpTexts) read() (scripts []diff.Script, err error) {
	t.mu.Lock()
	scripts = slices.Clone(t.scripts)
	t.mu.Unlock()
	for i, s := range scripts {
		if s.Text != nil {
			continue
		}
		if scripts[i].Text, err = readStartUpFile(s.Name); err != nil {
			return nil, fmt.Errorf("%w; restore the file, or restart the queue manager without it", err)
		}
	}
	return scripts, nil
}

func readStartUpFile(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	script := strings.NewReader(textfile.DecodeLegacy(data)) // as a start may read it
	var sourceErr error
	text, err := io.ReadAll(mqsc.AttachSources(script, paths.OpenBeside(name), func(err error) { sourceErr = err }))
	if err != nil {
		return nil, err
	}
	return text, sourceErr
}
