// Package diagnose has the commands that show what a queue manager does, and why.
// It has no state. The list of commands in package main calls it.
package diagnose
