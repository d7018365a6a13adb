package agent

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// valueSizes are the lengths in C of the property types that have a fixed one.
var valueSizes = map[int32]int{mqi.MQTYPE_NULL: 0, mqi.MQTYPE_BOOLEAN: 4, mqi.MQTYPE_INT8: 1, mqi.MQTYPE_INT16: 2,
	mqi.MQTYPE_INT32: 4, mqi.MQTYPE_INT64: 8, mqi.MQTYPE_FLOAT32: 4, mqi.MQTYPE_FLOAT64: 8}

// reorder converts a number in place between little-endian order and an encoding. It reports whether it knows the encoding.
func reorder(b []byte, typ, encoding int32) bool {
	mask := int32(mqi.MQENC_INTEGER_MASK)
	if typ == mqi.MQTYPE_FLOAT32 || typ == mqi.MQTYPE_FLOAT64 {
		mask = mqi.MQENC_FLOAT_MASK
	}
	if encoding&mask == mqi.MQENC_NORMAL&mask {
		slices.Reverse(b)
		return true
	}
	return encoding&mask == mqi.MQENC_REVERSED&mask
}

func decodeValue(typ int32, b []byte, ccsid, encoding int32) (v mqi.PropValue, err error) {
	var number [8]byte
	copy(number[:], b)
	size, fixed := valueSizes[typ]
	switch {
	case typ == mqi.MQTYPE_BYTE_STRING:
		return mqi.PropBytes(bytes.Clone(b)), nil
	case typ == mqi.MQTYPE_STRING:
		s, ok := decodeText(b, ccsid, encoding)
		if !ok {
			return v, failure(mqi.MQRC_SOURCE_CCSID_ERROR)
		}
		return mqi.PropString(s), nil
	case !fixed:
		return v, failure(mqi.MQRC_PROPERTY_TYPE_ERROR)
	case len(b) != size:
		return v, failure(mqi.MQRC_BUFFER_LENGTH_ERROR)
	case !reorder(number[:size], typ, encoding):
		return v, failure(mqi.MQRC_ENCODING_NOT_SUPPORTED)
	}
	switch bits := binary.LittleEndian.Uint64(number[:]); typ {
	case mqi.MQTYPE_NULL:
		return mqi.PropNull(), nil
	case mqi.MQTYPE_BOOLEAN:
		return mqi.PropBool(bits != 0), nil
	case mqi.MQTYPE_FLOAT32:
		return mqi.PropFloat(typ, float64(math.Float32frombits(uint32(bits)))), nil
	case mqi.MQTYPE_FLOAT64:
		return mqi.PropFloat(typ, math.Float64frombits(bits)), nil
	default:
		unused := 64 - 8*size
		return mqi.PropInt(typ, int64(bits)<<unused>>unused), nil
	}
}

func encodeValue(v mqi.PropValue, ccsid, encoding int32) ([]byte, bool) {
	bits := uint64(v.Int)
	switch v.Type {
	case mqi.MQTYPE_BYTE_STRING:
		return v.Bytes, true
	case mqi.MQTYPE_STRING:
		return encodeText(v.Text, ccsid, encoding)
	case mqi.MQTYPE_FLOAT32:
		bits = uint64(math.Float32bits(float32(v.Float)))
	case mqi.MQTYPE_FLOAT64:
		bits = math.Float64bits(v.Float)
	}
	b := binary.LittleEndian.AppendUint64(nil, bits)[:valueSizes[v.Type]]
	return b, reorder(b, v.Type, encoding)
}
