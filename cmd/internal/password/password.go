// Package password reads a password from a file, or from a terminal without showing it.
package password

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
)

// Read turns the echo off, prompts on out, and reads one line. It restores the terminal, also after Ctrl-C. After an error the
// read may still be waiting, so the caller must end the program, or close a terminal that it has opened itself.
func Read(terminal *os.File, out io.Writer, prompt string) (string, error) {
	fd, err := descriptor(terminal)
	if err != nil {
		return "", err
	}
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return "", err
	}
	signals := make(chan os.Signal, 3)
	interrupt.Notify(signals, os.Interrupt, unix.SIGTERM, unix.SIGCONT)
	defer interrupt.Stop(signals)
	silent := *before
	silent.Lflag = silent.Lflag&^unix.ECHO | unix.ICANON | unix.ISIG
	silent.Iflag |= unix.ICRNL
	if err := unix.IoctlSetTermios(fd, setTermios, &silent); err != nil {
		return "", err
	}
	defer func() {
		_ = unix.IoctlSetTermios(fd, setTermios, before) // fails only if the terminal is gone
		fmt.Fprintln(out)
	}()
	fmt.Fprint(out, prompt)

	var line strings.Builder
	done := make(chan error, 1)
	go func() { done <- copyLine(&line, terminal) }()
	for {
		select {
		case err := <-done:
			return strings.TrimRight(line.String(), "\r\n"), err
		case received := <-signals:
			if received != unix.SIGCONT {
				return "", errors.New("interrupted")
			}
		}
		// The shell has turned the echo on while the program was suspended.
		if err := unix.IoctlSetTermios(fd, setTermios, &silent); err != nil {
			return "", err
		}
		fmt.Fprint(out, "\r", prompt)
	}
}

// descriptor avoids File.Fd, after which Close would not end a read.
func descriptor(f *os.File) (fd int, err error) {
	raw, err := f.SyscallConn()
	if err == nil {
		err = raw.Control(func(n uintptr) { fd = int(n) })
	}
	return fd, err
}

// copyLine reads no further than the end of the line.
func copyLine(line *strings.Builder, in io.Reader) (err error) {
	for err == nil && !strings.HasSuffix(line.String(), "\n") {
		_, err = io.CopyN(line, in, 1)
	}
	if errors.Is(err, io.EOF) && line.Len() > 0 {
		return nil
	}
	return err
}
