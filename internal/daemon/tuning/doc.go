// Package tuning adapts the garbage collector and the CPUs' idle states to the load. Its state is the process's one pacer of the
// collector, and a count of the clients' traffic. The daemon calls it during a start.
package tuning
