package main

import (
	"bufio"
	"io"
	"log"
	"os"
	"os/exec"
	"syscall"

	"github.com/creack/pty"
)

// runWithTerminal is the scripts' program `terminal [-stdin] KEYS COMMAND…`. It runs the command with a controlling terminal, types the
// file KEYS and Ctrl-D there, and writes what the terminal shows to the file screen. With -stdin the terminal is also the standard input.
// The ttyout of testscript closes the terminal before it has read everything, and so can lose the last lines.
func runWithTerminal(args []string) {
	master, terminal, err := pty.Open()
	orExit(err)
	input := os.Stdin
	if args[0] == "-stdin" {
		input, args = terminal, args[1:]
	}
	keys := must(os.ReadFile(args[0]))
	cmd := exec.Command(args[1], args[2:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = input, os.Stdout, os.Stderr, []*os.File{terminal}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 3}
	orExit(cmd.Start())
	must(master.Write(append(keys, 4)))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err := cmd.Wait()
		if cmd.ProcessState == nil {
			log.Fatal(err)
		}
		// A detached server can keep the terminal open, so a mark ends the output.
		must(io.WriteString(terminal, endOfScreen))
	}()
	screen := must(bufio.NewReader(master).ReadBytes(endOfScreen[0]))
	<-ended
	orExit(os.WriteFile("screen", screen[:len(screen)-1], 0o600))
	os.Exit(cmd.ProcessState.ExitCode())
}

// endOfScreen is a byte that UTF-8 never has.
const endOfScreen = "\xff"
