package amqp

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// Whatever is accepted from one client must reach another as a valid message with the same body.
func FuzzConversion(f *testing.F) {
	f.Add([]byte(codec.Describe(codec.DescValue, codec.Binary([]byte("bytes")))))
	f.Add([]byte(slices.Concat(codec.Composite(codec.DescHeader, codec.Bool(true), codec.Ubyte(200), codec.Uint(1)),
		codec.Composite(codec.DescProperties, codec.Ulong(1), nil, nil, nil, codec.String("Q"), codec.String("id")),
		codec.Describe(codec.DescApplicationProperties, codec.Map(codec.String("a"), codec.Double(1))),
		codec.Describe(codec.DescValue, codec.String("text")))))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := convertIncoming(0, data, time.Unix(0, 0))
		if err != nil {
			return
		}
		sent, _ := codec.ParseMessage(data)
		for _, m.md.PutApplType = range []int32{mqi.MQAT_UNIX, mqi.MQAT_AMQP} {
			start, rest := convertOutgoing(&m.md, m.properties, m.body, "QM")
			got, err := codec.ParseMessage(append(start, rest...))
			_, gotBody := got.SingleBody.Described()
			_, sentBody := sent.SingleBody.Described()
			if err != nil || !bytes.Equal(gotBody.Bytes(), sentBody.Bytes()) || sent.SingleBody == nil && !bytes.Equal(got.Body, sent.Body) {
				t.Fatalf("the body %x became %x: %v", sent.Body, got.Body, err)
			}
		}
	})
}
