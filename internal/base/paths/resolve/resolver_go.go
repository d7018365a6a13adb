//go:build linux && !cgo

package resolve

const usesGoResolver = true
