// Package version holds the release number of the programs.
package version

// Version is the release number. The Makefile reads it from this line for the packages, and `make VERSION=…` overrides it.
var Version = "0.11.0"
