// Package abi has the structures of MQI calls as C programs on 64-bit little-endian Linux lay them out. They are generated
// from structures.tsv, like the headers and copybooks.
package abi

import (
	_ "embed" // for structures.tsv
	"unsafe"
)

//go:generate go run ../gen -go structures_gen.go -c ../../../../libmqm/src/tables_gen.h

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
}

func memory[T any](s *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(s)), unsafe.Sizeof(*s))
}
