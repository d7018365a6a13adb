// Package messaging has the commands that put and get messages: qmgrd's own, the samples, dmpmqmsg and the trigger monitors.
// It has no state. The list of commands in package main calls it.
package messaging
