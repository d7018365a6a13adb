package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/chzyer/readline"
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/backup"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/vfs"
)

func (e *env) backupCmd() *cobra.Command {
	var output string
	var acceptLoss bool
	c := &cobra.Command{Use: "backup QM", Short: "write a consistent copy of a queue manager", Args: cobra.ExactArgs(1),
		Long: "backup copies the definitions, persistent messages, users and keys of a running or stopped queue manager.\n" +
			"It checks the store as restore does. An existing file is replaced only when the new backup is complete.",
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if output == "" || output == "-" && isTerminal(e.stdout) {
				return errors.New("name the backup with -o FILE, or pipe it with -o -")
			}
			ctx, stop := signal.NotifyContext(e.ctx, os.Interrupt, syscall.SIGTERM)
			defer stop()
			write := func(w io.Writer) error { return e.backup(ctx, w, dir, args[0], acceptLoss) }
			if output == "-" {
				return write(e.stdout)
			}
			if err := replaceFile(output, write); err != nil {
				return err
			}
			fmt.Fprintf(e.stdout, "queue manager %s backed up to %s\n", args[0], output)
			return nil
		}}
	c.Flags().StringVarP(&output, "output", "o", "", "write to `file`, or - for standard output")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "do not check the store, so that a damaged one is backed up too")
	return c
}

// backup verifies the archive as it writes it.
func (e *env) backup(ctx context.Context, w io.Writer, dir, qm string, acceptLoss bool) error {
	in, err := openBackup(ctx, dir, qm, acceptLoss)
	if err != nil {
		return err
	}
	defer in.Close()
	_, err = e.readArchive(io.TeeReader(in, w), (*backup.Reader).Verify)
	return err
}

func openBackup(ctx context.Context, dir, qm string, acceptLoss bool) (io.ReadCloser, error) {
	cl, err := connect(dir, qm)
	if err != nil {
		return nil, err
	}
	archive, err := cl.Backup(ctx, acceptLoss)
	if errors.Is(err, qmdir.ErrNotRunning) {
		return pipeFrom(ctx, func(w io.Writer) error { return qmdir.BackupStopped(ctx, w, dir, qm, acceptLoss) }), nil
	}
	return archive, err
}

// pipeFrom returns what write produces. Reads fail as soon as ctx ends, even if write is blocked.
func pipeFrom(ctx context.Context, write func(io.Writer) error) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		defer context.AfterFunc(ctx, func() { w.CloseWithError(context.Cause(ctx)) })()
		w.CloseWithError(write(w))
	}()
	return r
}

// replaceFile writes a private file that takes its name only when it is complete and on disk.
func replaceFile(name string, write func(io.Writer) error) error {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	return vfs.Replace(name, 0o600, func(f *os.File) error { return write(vfs.SyncInSteps(f)) })
}

func (e *env) restoreCmd() *cobra.Command {
	var verifyOnly, acceptLoss bool
	c := &cobra.Command{Use: "restore FILE", Short: "re-create a queue manager from a backup", Args: cobra.ExactArgs(1),
		Long: "restore re-creates the queue manager in FILE (- for standard input) in the data directory.\n" +
			"It never overwrites a queue manager, and does not start the new one.",
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			use, outcome := func(r *backup.Reader) error { return qmdir.Restore(dir, r) }, "restored in "+dir
			if verifyOnly {
				use, outcome = func(r *backup.Reader) error { return qmdir.VerifyBackup(dir, r) }, "is intact"
			} else if acceptLoss {
				use = func(r *backup.Reader) error {
					return qmdir.RestoreAcceptingLoss(dir, r, func(loss string) { fmt.Fprintln(e.stderr, loss) })
				}
			}
			ctx, stop := signal.NotifyContext(e.ctx, os.Interrupt, syscall.SIGTERM)
			defer stop()
			in := pipeFrom(ctx, func(w io.Writer) error { return e.copyInput(w, args[0]) })
			if !verifyOnly { // by then the file, which may be root's alone, is open
				restore := use
				use = func(r *backup.Reader) error {
					if err := e.actAsOwner(dir, ""); err != nil {
						return err
					}
					return restore(r)
				}
			}
			defer in.Close()
			manifest, err := e.readArchive(in, use)
			if err == nil {
				fmt.Fprintf(e.stdout, "backup of queue manager %s from %s %s\n", manifest.QueueManager, manifest.Created.Format(time.RFC3339), outcome)
			}
			if err == nil && !verifyOnly {
				for _, name := range qmdir.MissingFiles(dir, manifest.QueueManager) {
					fmt.Fprintf(e.stderr, "warning: qm.ini names %s, which is not in the backup and cannot be read here; provide it before starting\n", name)
				}
			}
			return err
		}}
	c.Flags().BoolVar(&verifyOnly, "verify", false, "check the backup in a temporary directory and restore nothing")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "discard damaged messages, and the log from the first damage on")
	c.MarkFlagsMutuallyExclusive("verify", "accept-loss")
	return c
}

func (e *env) copyInput(w io.Writer, name string) error {
	in := e.stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		in = f
	}
	_, err := io.Copy(w, in)
	return err
}

// readArchive passes an archive to use, and shows the progress on a terminal.
func (e *env) readArchive(in io.Reader, use func(*backup.Reader) error) (backup.Manifest, error) {
	archive, err := backup.NewReader(in)
	if err != nil {
		return backup.Manifest{}, err
	}
	if isTerminal(e.stderr) {
		archive.Progress = func(done, total int64) {
			fmt.Fprintf(e.stderr, "\r%s: %3d%% of %.1f MiB", archive.QueueManager, 100*done/max(total, 1), float64(total)/(1<<20))
		}
		defer fmt.Fprintln(e.stderr)
	}
	if err = use(archive); err == nil && archive.GroupMember {
		fmt.Fprintf(e.stderr, "note: this backup has no shared messages (see qmgrd group backup); after a restore, run qmgrd group join %s --qsg GROUP\n",
			archive.QueueManager)
	}
	return archive.Manifest, err
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && readline.IsTerminal(int(f.Fd()))
}
