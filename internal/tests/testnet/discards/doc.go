// Package discards tests when a queue manager with default settings discards a message, and when it must not.
package discards
