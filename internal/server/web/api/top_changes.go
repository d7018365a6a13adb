package api

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"
)

// Encoding thousands of queues every second would be most of the cost of qmgrd top. The queues therefore fall into buckets
// by name, each with a checksum. A client that sends back the checksums of its last reply gets only the buckets that differ.

const (
	topBuckets = 512
	sumBytes   = 8
)

func bucketOf(name string) int { return int(crc32.ChecksumIEEE([]byte(name)) % topBuckets) }

// sum is a hash of all fields. The sums of a bucket are added, so their order does not matter.
func (q *TopQueue) sum() uint64 {
	h := uint64(len(q.Name))
	mix := func(n uint64) {
		h = (h ^ n) * 0x9E3779B97F4A7C15
		h ^= h >> 32
	}
	for _, text := range [...]string{q.Name, q.Owner} {
		for i := range len(text) {
			mix(uint64(text[i]))
		}
	}
	for _, n := range [...]uint64{uint64(q.Depth), uint64(q.Max), uint64(q.In), uint64(q.Out), q.Puts, q.Gets} {
		mix(n)
	}
	return h
}

// sameBuckets reports for each bucket whether two values of Top.Sums agree. An invalid value agrees nowhere.
func sameBuckets(a, b string) (same [topBuckets]bool) {
	x, _ := base64.RawURLEncoding.DecodeString(a)
	y, _ := base64.RawURLEncoding.DecodeString(b)
	for i := 0; i < topBuckets && len(x) == topBuckets*sumBytes && len(y) == len(x); i++ {
		same[i] = slices.Equal(x[i*sumBytes:][:sumBytes], y[i*sumBytes:][:sumBytes])
	}
	return same
}

// OmitKnown sets Sums, and removes the queues that a client with the given Sums has already.
func (t *Top) OmitKnown(known string) {
	var sums [topBuckets]uint64
	for i := range t.Queues {
		sums[bucketOf(t.Queues[i].Name)] += t.Queues[i].sum()
	}
	encoded := make([]byte, 0, topBuckets*sumBytes)
	for _, sum := range sums {
		encoded = binary.BigEndian.AppendUint64(encoded, sum)
	}
	t.Sums = base64.RawURLEncoding.EncodeToString(encoded)
	same := sameBuckets(known, t.Sums)
	t.Queues = slices.DeleteFunc(t.Queues, func(q TopQueue) bool { return same[bucketOf(q.Name)] })
}

// Complete adds the queues that the reply omits because the request carried last.Sums.
func (t *Top) Complete(last *Top) {
	same, changed := sameBuckets(last.Sums, t.Sums), t.Queues
	t.Queues = make([]TopQueue, 0, len(last.Queues)+len(changed))
	for _, q := range last.Queues {
		if !same[bucketOf(q.Name)] {
			continue
		}
		for len(changed) > 0 && changed[0].Name < q.Name {
			t.Queues, changed = append(t.Queues, changed[0]), changed[1:]
		}
		t.Queues = append(t.Queues, q)
	}
	t.Queues = append(t.Queues, changed...)
}

// ByQueueName is the order of Top.Queues.
func ByQueueName(a, b TopQueue) int { return strings.Compare(a.Name, b.Name) }
