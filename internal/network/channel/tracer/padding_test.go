package tracer

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

func TestTraceIsPaddedOnlyAsFarAsItsPathNeeds(t *testing.T) {
	const fails, header = -1, 428
	for name, c := range map[string]struct {
		igq                        bool
		to                         string
		level, maxMsgL, size, want int
	}{
		"short":         {true, "B", 3, 4 << 20, 63<<10 - header, 100},
		"low level":     {true, "B", 3, 4 << 20, 100 << 20, 63<<10 - header + 1},
		"high level":    {true, "B", 5, 4 << 20, 100_000, 100},
		"MAXMSGL":       {true, "B", 5, 200_000, 100 << 20, 200_000 - header + 1},
		"above MaxSize": {true, "B", 5, 4 << 20, 5 << 20, fails},
		"long trace":    {true, "B", 5, 500, 10, fails},
		"disabled":      {false, "B", 3, 4 << 20, 100 << 20, 100},
		"no member":     {true, "C", 3, 4 << 20, 100 << 20, 100},
	} {
		state := xmitq.Group{IGQ: c.igq, Member: func(name string) bool { return name == "B" },
			Queue: &xmitq.SharedQueue{Shared: true, XmitUsage: true, MaxMsgL: c.maxMsgL, Structure: xmitq.Structure{Level: c.level}}}
		data, ok := pad(make([]byte, 100), c.size, shortestForChannel(state, c.to), new(maxPadding))
		if ok != (c.want != fails) || ok && len(data) != c.want {
			t.Errorf("%s: %d bytes, %v", name, len(data), ok)
		}
	}
}

func TestCopiesShareTheLimitOfPadding(t *testing.T) {
	left, total := maxPadding, 0
	for range maxCopies {
		data, _ := pad(nil, route.MaxMessage, route.MaxSize, &left)
		total += len(data)
	}
	if total != maxPadding {
		t.Errorf("%d bytes", total)
	}
}
