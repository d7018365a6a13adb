package daemon

import (
	"context"
	"io"
	"os"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// readWithVariables reads all start-up scripts, and checks their variables before any command runs. It returns the texts by their names.
// Without --var or --var-file it returns none, and each script is read as it runs.
func (up *startup) readWithVariables(ctx context.Context, files []startUpFile) (map[string][]byte, error) {
	vars := up.opt.Variables
	if vars == nil {
		return nil, nil
	}
	var names []string
	for _, file := range files {
		names = append(names, file.name)
	}
	scripts, err := load.Read(names, func(name string) (io.ReadCloser, error) { return openUntil(ctx, name) })
	if err == nil {
		err = load.CheckUsed(scripts, vars.Assigned)
	}
	if err == nil {
		err = up.checkValues(scripts, func(text string) { up.log.Warn().Msg(text) })
	}
	texts := map[string][]byte{}
	for _, script := range scripts {
		texts[script.Name] = script.Text
	}
	return texts, err
}

// checkValues refuses scripts with a variable for which the start has no value.
func (up *startup) checkValues(scripts []load.Script, warn func(string)) error {
	return load.CheckValues(scripts, up.opt.Variables.Values, executor.For(up.qm).WithInserts, warn)
}

// openUntil opens a file that closes when ctx ends, because it may be a pipe.
func openUntil(ctx context.Context, name string) (io.ReadCloser, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return stoppableFile{f, context.AfterFunc(ctx, func() { f.Close() })}, nil
}

type stoppableFile struct {
	*os.File
	stopWatching func() bool
}

func (f stoppableFile) Close() error {
	f.stopWatching()
	return f.File.Close()
}
