package agent

import (
	"bytes"
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// maxString is the length of the longest MQCHARV in bytes: 10,240 characters of UTF-8.
const maxString = 4 * 10240

// thread identifies a thread of the program. It is never 0.
type thread int32

// request is one call. Its handler takes the arguments in the order in which the library added them.
type request struct {
	verb     verb
	hconn    int32
	thread   thread
	channel  *channel
	ctx      context.Context // can end a reconnection, but never a call that the queue manager has received
	charsets charsets
	nested   bool // made by a callback

	arguments    [maxArguments]argument
	count, taken int
	invalid      error // the first fault in the arguments taken so far
	writes       []write
}

// argument is an area of the program's memory. The zero value is an absent one.
type argument struct {
	request *request
	index   int32
	present bool
	room    int
	data    []byte
}

func (r *request) refuse(rc mqi.RC) {
	if r.invalid == nil {
		r.invalid = failure(rc)
	}
}

func (r *request) next() argument {
	if r.taken == r.count {
		return argument{}
	}
	r.taken++
	return r.arguments[r.taken-1]
}

func (r *request) int() int32 { return int32(r.next().number()) }

// structure overlays s, which has its initial values, with as much as the program's version has.
func (r *request) structure(s abi.Struct) argument {
	a := r.next()
	copy(s.Bytes(), a.data)
	return a
}

// decode converts the characters of an MQCHARV, and refuses the call with rc if it cannot.
func (r *request) decode(a argument, ccsid int32, rc mqi.RC) string {
	if len(a.data) == 0 {
		return ""
	}
	s, ok := decodeText(a.data, r.charsets.resolve(ccsid), mqi.MQENC_NATIVE)
	if s, _, _ = strings.Cut(s, "\x00"); !ok || len(s) > maxString {
		r.refuse(rc)
	}
	return s
}

func (a argument) number() int64 {
	switch len(a.data) {
	case 4:
		return int64(intAt(a.data, 0))
	case 8:
		return int64(native.Uint64(a.data))
	}
	return 0
}

func (a argument) ints() []int32 {
	out := make([]int32, len(a.data)/4)
	for i := range out {
		out[i] = intAt(a.data, i)
	}
	return out
}

// write returns as much of b as the argument has room for. Memory that would not change is left alone, as it may be read-only.
func (a argument) write(b []byte) {
	if b = b[:min(len(b), a.room)]; !bytes.HasPrefix(a.data, b) {
		a.request.writes = append(a.request.writes, write{a.index, b})
	}
}

func (a argument) writeInts(n ...int32) { a.write(appendInts(nil, n...)) }

// writeString fills the buffer of an MQCHARV, if it has one. VSLength gets the full length, and a short buffer the end of the string.
func (a argument) writeString(v *abi.MQCHARV, s string) {
	if a.room == 0 {
		return
	}
	b, ok := encodeText(s, a.request.charsets.resolve(v.VSCCSID), mqi.MQENC_NATIVE)
	if v.VSLength = int32(len(b)); !ok {
		v.VSCCSID = utf8CCSID
	}
	a.write(append(b[max(0, len(b)-a.room):], 0))
}
