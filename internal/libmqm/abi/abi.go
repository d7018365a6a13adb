// Package abi has the MQI structures as C programs on 64-bit little-endian Linux lay them out. They are generated from
// structures.tsv, like the headers and copybooks.
package abi

import (
	_ "embed" // for structures.tsv
	"unsafe"
)

//go:generate go run ../gen -go structures_gen.go

// Table is the text of structures.tsv, for the generator.
//
//go:embed structures.tsv
var Table string

// Pointer is an address in the C program.
type Pointer uint64

// Struct is a pointer to one of the structures.
type Struct interface {
	// Bytes returns the structure's own memory.
	Bytes() []byte
	Layout() *Layout
}

// Layout describes the versions of a structure.
type Layout struct {
	Name    string
	StrucID string // empty if the structure has none
	Lengths []int  // by version, from 1; 0 for a version that does not exist
}

// Length returns the size in bytes of a version, and whether that version exists. Like C's MQ*_LENGTH_n, it includes padding at
// the end, where the next version may have its first field.
func (l *Layout) Length(version int32) (n int, ok bool) {
	if version < 1 || version > l.CurrentVersion() {
		return 0, false
	}
	n = l.Lengths[version-1]
	return n, n > 0
}

// CurrentVersion returns the highest version.
func (l *Layout) CurrentVersion() int32 { return int32(len(l.Lengths)) }

func memory[T any](s *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(s)), unsafe.Sizeof(*s))
}
