//go:build !linux

package store

func dontNeed(uintptr, int64) error { return nil }

func willNeed(_, _ uintptr) {}
