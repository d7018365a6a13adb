package codec

import (
	"encoding/binary"
	"math"
)

// Bool encodes a boolean.
func Bool(b bool) Value {
	if b {
		return Value{codeTrue}
	}
	return Value{codeFalse}
}

// fixed encodes the low bytes of n, as many as the format code has.
func fixed(code byte, n uint64) Value {
	width := fixedWidths[code>>4]
	return binary.BigEndian.AppendUint64(append(make(Value, 0, 9), code), n<<(64-8*width))[:1+width]
}

// Ubyte encodes an unsigned 8-bit integer.
func Ubyte(n uint8) Value { return fixed(codeUbyte, uint64(n)) }

// Ushort encodes an unsigned 16-bit integer.
func Ushort(n uint16) Value { return fixed(codeUshort, uint64(n)) }

// Uint encodes an unsigned 32-bit integer.
func Uint(n uint32) Value { return fixed(codeUint, uint64(n)) }

// Ulong encodes an unsigned 64-bit integer.
func Ulong(n uint64) Value { return fixed(codeUlong, n) }

// Byte encodes a signed 8-bit integer.
func Byte(n int8) Value { return fixed(codeByte, uint64(n)) }

// Short encodes a signed 16-bit integer.
func Short(n int16) Value { return fixed(codeShort, uint64(n)) }

// Int encodes a signed 32-bit integer.
func Int(n int32) Value { return fixed(codeInt, uint64(n)) }

// Long encodes a signed 64-bit integer.
func Long(n int64) Value { return fixed(codeLong, uint64(n)) }

// Timestamp encodes milliseconds since the Unix epoch.
func Timestamp(millis int64) Value { return fixed(codeTimestamp, uint64(millis)) }

// Float encodes a 32-bit floating-point number.
func Float(f float32) Value { return fixed(codeFloat, uint64(math.Float32bits(f))) }

// Double encodes a 64-bit floating-point number.
func Double(f float64) Value { return fixed(codeDouble, math.Float64bits(f)) }

// appendSize appends the narrow format code or its wide form, and a size.
func appendSize(dst []byte, code byte, size int) []byte {
	if size <= math.MaxUint8 {
		return append(dst, code, byte(size))
	}
	return binary.BigEndian.AppendUint32(append(dst, code|0x10), uint32(size))
}

func variable[T string | []byte](code byte, data T) Value {
	return append(appendSize(make([]byte, 0, 5+len(data)), code, len(data)), data...)
}

// Binary encodes bytes.
func Binary(b []byte) Value { return variable(codeBinary8, b) }

// String encodes a string, which must be valid UTF-8.
func String(s string) Value { return variable(codeString8, s) }

// Symbol encodes a symbol.
func Symbol(s string) Value { return variable(codeSymbol8, s) }

// Optional returns null for the zero value, and otherwise encodes v.
func Optional[T comparable](v T, encode func(T) Value) Value {
	var zero T
	if v == zero {
		return nil
	}
	return encode(v)
}

// Symbols encodes an array of symbols, or null if there are none.
func Symbols(list ...string) Value {
	if len(list) == 0 {
		return nil
	}
	data := append(binary.BigEndian.AppendUint32(nil, uint32(len(list))), codeSymbol32)
	for _, s := range list {
		data = append(binary.BigEndian.AppendUint32(data, uint32(len(s))), s...)
	}
	return append(binary.BigEndian.AppendUint32(Value{codeArray32}, uint32(len(data))), data...)
}

func appendItems(dst []byte, code byte, items []Value) []byte {
	size := 0
	for _, item := range items {
		size += max(1, len(item))
	}
	if size < math.MaxUint8 {
		dst = append(dst, code, byte(size+1), byte(len(items)))
	} else {
		dst = binary.BigEndian.AppendUint32(append(dst, code|0x10), uint32(size+4))
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(items)))
	}
	for _, item := range items {
		if len(item) == 0 {
			dst = append(dst, codeNull)
		}
		dst = append(dst, item...)
	}
	return dst
}

// Map encodes alternating keys and values.
func Map(items ...Value) Value { return appendItems(nil, codeMap8, items) }

func appendDescriptor(dst []byte, d Descriptor) []byte {
	if d <= math.MaxUint8 {
		return append(dst, codeDescribed, codeUlong8, byte(d))
	}
	return append(append(dst, codeDescribed), Ulong(uint64(d))...)
}

// Describe encodes v, which must not be nil, with a descriptor.
func Describe(d Descriptor, v Value) Value { return append(appendDescriptor(nil, d), v...) }

// Composite encodes a described list, without its trailing nil fields.
func Composite(d Descriptor, fields ...Value) Value {
	for len(fields) > 0 && fields[len(fields)-1] == nil {
		fields = fields[:len(fields)-1]
	}
	return appendItems(appendDescriptor(make([]byte, 0, 48), d), codeList8, fields)
}
