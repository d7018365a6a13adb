// Package restore has the commands for backups, recovery groups, queue-sharing groups and transactions.
// It has no state. The list of commands in package main calls it.
package restore
