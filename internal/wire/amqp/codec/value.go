// Package codec reads and writes the types, frames and message sections of AMQP 1.0 (OASIS, parts 1 to 3 and 5).
// Values stay in their encoded form, so those that the queue manager does not interpret pass through unchanged.
package codec

import (
	"encoding/binary"
	"iter"
	"math"
	"unicode/utf8"
)

// MaxDepth limits the nesting of lists, maps, arrays and described values.
const MaxDepth = 32

// Format codes. The high four bits give the width of the value.
const (
	codeDescribed = 0x00
	codeNull      = 0x40
	codeTrue      = 0x41
	codeFalse     = 0x42
	codeUint0     = 0x43
	codeUlong0    = 0x44
	codeList0     = 0x45
	codeUbyte     = 0x50
	codeByte      = 0x51
	codeUint8     = 0x52
	codeUlong8    = 0x53
	codeInt8      = 0x54
	codeLong8     = 0x55
	codeBool      = 0x56
	codeUshort    = 0x60
	codeShort     = 0x61
	codeUint      = 0x70
	codeInt       = 0x71
	codeFloat     = 0x72
	codeUlong     = 0x80
	codeLong      = 0x81
	codeDouble    = 0x82
	codeTimestamp = 0x83
	codeBinary8   = 0xa0
	codeString8   = 0xa1
	codeSymbol8   = 0xa3
	codeBinary32  = 0xb0
	codeString32  = 0xb1
	codeSymbol32  = 0xb3
	codeList8     = 0xc0
	codeMap8      = 0xc1
	codeList32    = 0xd0
	codeMap32     = 0xd1
	codeArray8    = 0xe0
	codeArray32   = 0xf0
)

// Type is the type of a value, whatever its encoding.
type Type uint8

// TypeOther stands for char, uuid and the decimal types.
const (
	typeInvalid Type = iota
	TypeNull
	TypeBool
	TypeUbyte
	TypeUshort
	TypeUint
	TypeUlong
	TypeByte
	TypeShort
	TypeInt
	TypeLong
	TypeFloat
	TypeDouble
	TypeTimestamp
	TypeBinary
	TypeString
	TypeSymbol
	TypeList
	TypeMap
	TypeArray
	TypeDescribed
	TypeUUID
	TypeOther
)

var types = [256]Type{
	codeDescribed: TypeDescribed, codeNull: TypeNull, codeTrue: TypeBool, codeFalse: TypeBool, codeBool: TypeBool,
	codeUbyte: TypeUbyte, codeUshort: TypeUshort, codeUint0: TypeUint, codeUint8: TypeUint, codeUint: TypeUint,
	codeUlong0: TypeUlong, codeUlong8: TypeUlong, codeUlong: TypeUlong,
	codeByte: TypeByte, codeShort: TypeShort, codeInt8: TypeInt, codeInt: TypeInt, codeLong8: TypeLong, codeLong: TypeLong,
	codeFloat: TypeFloat, codeDouble: TypeDouble, codeTimestamp: TypeTimestamp,
	codeBinary8: TypeBinary, codeBinary32: TypeBinary, codeString8: TypeString, codeString32: TypeString,
	codeSymbol8: TypeSymbol, codeSymbol32: TypeSymbol, codeList0: TypeList, codeList8: TypeList, codeList32: TypeList,
	codeMap8: TypeMap, codeMap32: TypeMap, codeArray8: TypeArray, codeArray32: TypeArray,
	0x73: TypeOther, 0x74: TypeOther, 0x84: TypeOther, 0x94: TypeOther, 0x98: TypeUUID,
}

var (
	errTruncated = Errorf(DecodeError, "a value is longer than the data that contains it")
	errTooDeep   = Errorf(DecodeError, "values are nested more than %d deep", MaxDepth)
	errCount     = Errorf(DecodeError, "the count of a list, map or array does not match its size")
)

// Value is one well-formed encoded value. It comes from Parse or from a constructor. nil means null.
type Value []byte

// Parse checks the first value of b, with all that it contains, and returns it and the remaining bytes.
func Parse(b []byte) (v Value, rest []byte, err error) {
	if rest, err = checkValue(b, 0); err != nil {
		return nil, nil, err
	}
	return Value(b[:len(b)-len(rest)]), rest, nil
}

func checkValue(b []byte, depth int) ([]byte, error) {
	code, b, err := checkConstructor(b, depth)
	if err != nil {
		return nil, err
	}
	return checkData(code, b, depth)
}

// checkConstructor skips any descriptors and returns the format code.
func checkConstructor(b []byte, depth int) (code byte, rest []byte, err error) {
	for ; ; depth++ {
		switch {
		case depth > MaxDepth:
			return 0, nil, errTooDeep
		case len(b) == 0:
			return 0, nil, errTruncated
		case types[b[0]] == typeInvalid:
			return 0, nil, Errorf(DecodeError, "0x%02x is not a format code", b[0])
		case b[0] != codeDescribed:
			return b[0], b[1:], nil
		}
		if b, err = checkValue(b[1:], depth+1); err != nil {
			return 0, nil, err
		}
	}
}

func checkData(code byte, b []byte, depth int) ([]byte, error) {
	data, rest, ok := cutData(code, b)
	switch t := types[code]; {
	case !ok:
		return nil, errTruncated
	case t == TypeString && !utf8.Valid(data):
		return nil, Errorf(DecodeError, "a string is not valid UTF-8")
	case code >= codeList8:
		return rest, checkItems(code, data, depth+1)
	}
	return rest, nil
}

func checkItems(code byte, data []byte, depth int) (err error) {
	count, data, ok := cutNumber(code, data)
	if !ok || types[code] == TypeMap && count%2 != 0 {
		return errCount
	}
	next := func() ([]byte, error) { return checkValue(data, depth) }
	if types[code] == TypeArray {
		var element byte
		if element, data, err = checkConstructor(data, depth); err != nil {
			return err
		}
		if element>>4 == codeNull>>4 { // elements without data: any count fits
			count = 0
		}
		next = func() ([]byte, error) { return checkData(element, data, depth) }
	}
	for ; count > 0; count-- {
		if data, err = next(); err != nil {
			return err
		}
	}
	if len(data) > 0 {
		return errCount
	}
	return nil
}

// cutNumber reads a size or a count, which has one byte or four according to the format code.
func cutNumber(code byte, b []byte) (n uint64, rest []byte, ok bool) {
	switch wide := code&0x10 != 0; {
	case wide && len(b) >= 4:
		return uint64(binary.BigEndian.Uint32(b)), b[4:], true
	case !wide && len(b) >= 1:
		return uint64(b[0]), b[1:], true
	}
	return 0, nil, false
}

var fixedWidths = [...]uint64{0x4: 0, 0x5: 1, 0x6: 2, 0x7: 4, 0x8: 8, 0x9: 16}

// cutData returns the data that follows a format code, without its size.
func cutData(code byte, b []byte) (data, rest []byte, ok bool) {
	var size uint64
	if code < codeBinary8 {
		size = fixedWidths[code>>4]
	} else if size, b, ok = cutNumber(code, b); !ok {
		return nil, nil, false
	}
	if size > uint64(len(b)) {
		return nil, nil, false
	}
	return b[:size], b[size:], true
}

// cutValue is Parse for bytes that are known to be well formed.
func cutValue(b []byte) (Value, []byte) {
	rest := b
	for rest[0] == codeDescribed {
		_, rest = cutValue(rest[1:])
	}
	_, rest, _ = cutData(rest[0], rest[1:])
	return Value(b[:len(b)-len(rest)]), rest
}

// Type returns the value's type.
func (v Value) Type() Type {
	if len(v) == 0 {
		return TypeNull
	}
	return types[v[0]]
}

// IsNull reports whether the value is null or absent.
func (v Value) IsNull() bool { return v.Type() == TypeNull }

// Bytes returns the content of a binary, string, symbol or uuid, and the big-endian data of a number.
func (v Value) Bytes() []byte {
	if len(v) == 0 || v[0] == codeDescribed {
		return nil
	}
	data, _, _ := cutData(v[0], v[1:])
	return data
}

// Text returns a string or a symbol, and "" for other types.
func (v Value) Text() string {
	if t := v.Type(); t != TypeString && t != TypeSymbol {
		return ""
	}
	return string(v.Bytes())
}

// Uint returns the value of an unsigned integer.
func (v Value) Uint() (n uint64) {
	for _, b := range v.Bytes() {
		n = n<<8 | uint64(b)
	}
	return n
}

// Int returns the value of a signed integer or a timestamp.
func (v Value) Int() int64 {
	shift := 64 - 8*min(8, len(v.Bytes()))
	return int64(v.Uint()) << shift >> shift
}

// Bool returns the value of a boolean.
func (v Value) Bool() bool { return v.Type() == TypeBool && (v[0] == codeTrue || v.Uint() != 0) }

// Float returns the value of a float or a double.
func (v Value) Float() float64 {
	if v.Type() == TypeFloat {
		return float64(math.Float32frombits(uint32(v.Uint())))
	}
	return math.Float64frombits(v.Uint())
}

// Described returns the descriptor and the value that it describes. The descriptor is Unknown for other types.
func (v Value) Described() (Descriptor, Value) {
	if v.Type() != TypeDescribed {
		return Unknown, nil
	}
	d, inner := cutValue(v[1:])
	if d.Type() == TypeUlong {
		return Descriptor(d.Uint()), inner
	}
	return descriptorNames[d.Text()], inner
}

// items returns the encoded items of a list or a map.
func (v Value) items() []byte {
	if t := v.Type(); t != TypeList && t != TypeMap {
		return nil
	}
	_, items, _ := cutNumber(v[0], v.Bytes())
	return items
}

// IsEmpty reports whether a list or a map has no items.
func (v Value) IsEmpty() bool { return len(v.items()) == 0 }

// Pairs returns the keys and values of a map, and nothing for other types.
func (v Value) Pairs() iter.Seq2[Value, Value] {
	return func(yield func(Value, Value) bool) {
		if v.Type() != TypeMap {
			return
		}
		var key, value Value
		for b := v.items(); len(b) > 0; {
			key, b = cutValue(b)
			if value, b = cutValue(b); !yield(key, value) {
				return
			}
		}
	}
}

// Symbols returns a symbol, or the elements of an array of symbols.
func (v Value) Symbols() (list []string) {
	if v.Type() == TypeSymbol {
		return []string{v.Text()}
	}
	if v.Type() != TypeArray {
		return nil
	}
	_, b, _ := cutNumber(v[0], v.Bytes())
	code, b := b[0], b[1:]
	for types[code] == TypeSymbol && len(b) > 0 {
		var symbol []byte
		symbol, b, _ = cutData(code, b)
		list = append(list, string(symbol))
	}
	return list
}

// Lookup returns a map's value for a string or symbol key, or nil.
func (v Value) Lookup(name string) Value {
	if v.Type() != TypeMap {
		return nil
	}
	for key, value := range v.Pairs() {
		if key.Text() == name {
			return value
		}
	}
	return nil
}
