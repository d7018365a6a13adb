// Package executor runs MQSC and PCF commands on a queue manager: commands in, replies out. It uses only exported calls of
// the core, takes no queue lock, and sees no handle or unit of work.
//
// # Types
//
// A Registry holds the handlers and checks that features supply. It is one of the queue manager's components: In finds it
// in the options before the queue manager opens, and For returns the Executor of an open one. A Request is one command in
// execution. A Script runs commands in order and lets them share syncs. A Scratch tries commands on a copy.
//
// # The path of a command
//
// Request.run expands the inserts, finds the handler, checks the user's authority and lets a queue-sharing group
// intercept. A handler that changes definitions latches them, checks its rules, and submits a catalog change. The reply
// follows once that is durable, and so does the command event.
//
// The package has no goroutine and no lock. A Request, a Script and a Scratch each belong to one goroutine.
//
// # Files
//
// Read execute.go, then define.go and rules.go. script.go and script_sub.go have the rules for overlapping commands,
// authority.go the checks for users who are not administrators, and unread.go the check that no parameter is ignored.
package executor
