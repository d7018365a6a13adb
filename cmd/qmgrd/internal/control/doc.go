// Package control has the commands that create, start, stop, show and delete queue managers.
// It has no state. The list of commands in package main calls it, and other commands ask it for the members of a group.
package control
