// Package daemon builds a running queue manager from its options, and ends it again.
//
// Invariants
//   - One process holds DIR/<QM>/lock for as long as it may touch the manager's data. A standby writes none of that data.
//   - Nobody is admitted, and "ready" is not said, until every start-up script has run and every endpoint is bound.
//   - A start that fails or is stopped saves the NPMCLASS(HIGH) messages again.
//   - A step-down drops the clients before any write, even to the log.
//   - STOPPING=1 follows the closing of the store, and admin.sock answers until then.
//
// Start at run.go, which lists the steps. Package lifecycle has the state, and qmdir the files on disk.
package daemon
