// Package configure has the commands for authority, users, exports, differences, flows, channels and listeners.
// It has no state. The list of commands in package main calls it.
package configure
