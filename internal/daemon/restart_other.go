//go:build !linux

package daemon

func holdStopSignals() {}
