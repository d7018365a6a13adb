package main

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// actAsOwner is called by every command before it writes to a queue manager's directory. qm is empty for one that does not exist yet.
func (e *env) actAsOwner(dataDir, qm string) error {
	name, err := qmdir.BecomeOwner(dataDir, qm)
	if name != "" {
		e.owner = name
	}
	return err
}

// withOwnerHint explains a lack of permission that root would not expect.
func (e *env) withOwnerHint(text string) string {
	if e.owner != "" && strings.Contains(text, "permission denied") {
		return text + " (the command acts as user " + e.owner + ", who owns the data)"
	}
	return text
}
