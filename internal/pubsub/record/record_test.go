package record

import "testing"

func TestReceive(t *testing.T) {
	value := func(origin string, stamp int64, earlier ...Mark) Record {
		return Record{Version: Version{Mark: Mark{origin, stamp}, Earlier: earlier}, Put: Put{Nanos: stamp}, Body: true, Serial: 4}
	}
	expired := func(origin string, stamp int64) Record {
		r := value(origin, stamp)
		r.Body = false
		return r
	}
	cleared, informed := expired("B", 5), value("B", 1)
	cleared.Cleared, informed.Informed = true, true
	for _, r := range []struct {
		why              string
		held, arriving   Record
		replay, replaces bool
		deliveredUpTo    uint64
	}{
		{"the same mark", value("A", 2), value("A", 2), true, false, AllSubscriptions},
		{"the same mark restores the body, for new subscriptions", expired("A", 2), value("A", 2), true, true, 4},
		{"a later clear", value("A", 2), cleared, true, true, 0},
		{"an earlier clear", value("A", 6), cleared, true, false, 0},
		{"a cleared value does not return", cleared, value("A", 2), true, false, 0},
		{"nor one whose successor has expired", expired("A", 2), value("A", 1), true, false, 0},
		{"an expired successor removes the value", value("A", 1), expired("A", 2), true, true, 0},
		{"a successor with a slow clock", value("A", 2), value("B", 1, Mark{"A", 2}), true, true, 0},
		{"only the arrival has a body", expired("A", 2), value("B", 1), true, true, 0},
		{"only the held one has", value("A", 1), expired("B", 2), true, false, 0},
		{"but it has lost its origin", value("", 1), expired("B", 2), true, true, 0},
		{"two replays have crossed", value("A", 2), value("B", 1), true, false, 0},
		{"two publications have crossed", value("A", 2), informed, false, false, 0},
		{"its origin could not know the held one", value("A", 2), value("B", 1), false, true, 0},
	} {
		out := Receive(&r.held, Arrival{Record: r.arriving, Replay: r.replay})
		if (out.Next != nil) != r.replaces || out.Forward != (r.replaces || !r.replay) || out.DeliveredUpTo != r.deliveredUpTo {
			t.Errorf("%s: got %+v", r.why, out)
		}
	}
}
