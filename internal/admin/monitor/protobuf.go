package monitor

import (
	"bufio"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field numbers and enumerations of io.prometheus.client, from metrics.proto. Each tag takes one byte.
const (
	familyName, familyHelp, familyType, familyMetric = 1, 2, 3, 4
	metricLabel, metricGauge, metricCounter          = 1, 2, 3
	labelName, labelValue                            = 1, 2
	numberValue                                      = 1 // of Gauge and Counter
	typeCounter, typeGauge                           = 0, 1

	numberSize = 1 + 8 // a Gauge or Counter: a tag and a double
)

// protobufEncoder writes length-delimited MetricFamily messages without building them in memory.
type protobufEncoder struct{ out *bufio.Writer }

func (protobufEncoder) appendLabels(dst []byte, pairs []string) []byte {
	for i := 0; i < len(pairs); i += 2 {
		name, value := pairs[i], validText(pairs[i+1])
		dst = beginField(dst, metricLabel, fieldSize(len(name))+fieldSize(len(value)))
		dst = appendString(appendString(dst, labelName, name), labelValue, value)
	}
	return dst
}

func (e protobufEncoder) writeFamily(f family, labels []string, values []int64) {
	size := 0
	for i, value := range values {
		if value != absent {
			size += fieldSize(sampleSize(labels[i]))
		}
	}
	if size == 0 {
		return // a family must have a sample
	}
	e.writeHeading(f, size)
	for i, value := range values {
		if value != absent {
			e.writeSample(f.kind, labels[i], float64(value))
		}
	}
}

func (e protobufEncoder) writeFraction(f family, labels string, value float64) {
	e.writeHeading(f, fieldSize(sampleSize(labels)))
	e.writeSample(f.kind, labels, value)
}

// writeHeading begins a family whose samples take size bytes.
func (e protobufEncoder) writeHeading(f family, size int) {
	typ := byte(typeGauge)
	if f.kind == counter {
		typ = typeCounter
	}
	heading := appendString(appendString(nil, familyName, f.name), familyHelp, f.help)
	heading = append(protowire.AppendTag(heading, familyType, protowire.VarintType), typ)
	_, _ = e.out.Write(append(protowire.AppendVarint(nil, uint64(len(heading)+size)), heading...)) // Flush reports an error
}

func (e protobufEncoder) writeSample(kind, labels string, value float64) {
	field := protowire.Number(metricGauge)
	if kind == counter {
		field = metricCounter
	}
	b := append(beginField(e.out.AvailableBuffer(), familyMetric, sampleSize(labels)), labels...)
	b = protowire.AppendTag(beginField(b, field, numberSize), numberValue, protowire.Fixed64Type)
	_, _ = e.out.Write(protowire.AppendFixed64(b, math.Float64bits(value))) // Flush reports an error
}

func sampleSize(labels string) int { return len(labels) + fieldSize(numberSize) }

// fieldSize is the size of a string or a nested message, with its tag and length.
func fieldSize(content int) int { return 1 + protowire.SizeBytes(content) }

func beginField(dst []byte, field protowire.Number, content int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.BytesType), uint64(content))
}

func appendString(dst []byte, field protowire.Number, s string) []byte {
	return append(beginField(dst, field, len(s)), s...)
}
