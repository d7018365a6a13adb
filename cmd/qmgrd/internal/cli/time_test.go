package cli

import (
	"strings"
	"testing"
	"time"
)

func TestLocalTimeThatOccursTwiceOrNeverIsRefused(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"2026-10-25 02:30:00": "occurs twice, because the clocks go back; use 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00",
		"2026-03-29 02:30:00": "does not occur",
		"2026-10-25 01:59:59": "",
		"2026-10-25 03:00:00": "",
		"2026-03-29 03:00:00": "",
	} {
		at, _ := time.ParseInLocation(time.DateTime, text, berlin)
		if err := checkOccursOnce(at, text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	for hour, want := range []string{"02:45:00.000+02:00", "02:45:00.000+01:00", "03:45:00.000"} {
		if got := Timestamp(time.Date(2026, 10, 25, hour, 45, 0, 0, time.UTC).In(berlin)); got != "2026-10-25 "+want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
