package controller

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

const (
	// Name is the name of the process.
	Name = "amqzxma0"
	// childVariable tells the child from a link to the program that has the same name.
	childVariable = "QMGRD_CONTROLLER_CHILD"
)

// The child starts here and not in main, so that it does not use memory to initialize the server's packages.
func init() {
	if len(os.Args) != 3 || os.Args[0] != Name || os.Getenv(childVariable) == "" {
		return
	}
	if err := runChild(); err != nil {
		os.Exit(1)
	}
	os.Exit(0)
}

// runChild has the lifeline as standard input. It writes a zero byte when it is ready, and then the number of each stop signal.
func runChild() error {
	stops := make(chan os.Signal, 2)
	signal.Notify(stops, syscall.SIGINT, syscall.SIGTERM)
	signal.Ignore(syscall.SIGHUP) // as the queue manager does
	// Unlike /proc/self/comm, this name is writable whatever the process's credentials are.
	if err := os.WriteFile(fmt.Sprintf("/proc/self/task/%d/comm", os.Getpid()), []byte(Name), 0); err != nil {
		return err
	}
	if _, err := os.Stdout.Write([]byte{0}); err != nil {
		return err
	}
	go func() {
		for s := range stops {
			_, _ = os.Stdout.Write([]byte{byte(s.(syscall.Signal))}) // fails only if the queue manager has ended
		}
	}()
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}
