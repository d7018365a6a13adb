package channel

import (
	"slices"
	"strings"
	"testing"
	"time"
)

var addressCases = map[string][]address{
	"host":               {{"host", 0, 0}},
	" a (1) , b(2),":     {{"a", 1, 1}, {"b", 2, 2}},
	"::1(1414),[::1](5)": {{"::1", 1414, 1414}, {"::1", 5, 5}},
	"(2000,3000)":        {{"", 2000, 3000}},
	"host:1414":          nil, "host(70000)": nil, "host(1": nil, "two words": nil, "(9,1)": nil,
}

func TestAddressLists(t *testing.T) {
	for text, want := range addressCases {
		if got, err := parseAddresses(text); !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}

func FuzzAddressLists(f *testing.F) {
	for text := range addressCases {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := parseAddresses(text)
		for _, a := range list {
			if a.low > a.high || a.high > 65535 || strings.ContainsAny(a.host, "(), ") {
				t.Errorf("%q gave %v", text, a)
			}
		}
	})
}

func TestRetrySchedule(t *testing.T) {
	d := definition{attrs: AttributeMap{"SHORTRTY": "3", "SHORTTMR": "60", "LONGRTY": "1", "LONGTMR": "3600"}}
	for i, want := range []time.Duration{0, time.Minute, time.Minute, time.Hour, 0} {
		if got, ok := d.retryWait(i + 1); got != want || ok != (i < 4) {
			t.Errorf("after failure %d: %v, %t; want %v", i+1, got, ok, want)
		}
	}
}

func TestSilenceLimit(t *testing.T) {
	for heartbeat, want := range map[time.Duration]time.Duration{0: 0, 1: 2, 59: 118, 300: 360} {
		if got := silenceLimit(heartbeat * time.Second); got != want*time.Second {
			t.Errorf("HBINT(%d): %v, want %d s", heartbeat, got, want)
		}
	}
}
