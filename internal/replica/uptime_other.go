//go:build !linux

package replica

func uptime() func() int64 { return nil }
