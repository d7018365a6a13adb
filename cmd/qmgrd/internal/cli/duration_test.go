package cli

import (
	"strings"
	"testing"
	"time"
)

func TestDurationTakesAUnitOrKeepsItsOwn(t *testing.T) {
	var tenths int
	expiry := durationFlag[int]{&tenths, 100 * time.Millisecond}
	for text, want := range map[string]int{"60": 60, "60s": 600, "1.5s": 15, "300ms": 3, "1h30m": 54000, "7d": 6048000, "0": 0} {
		if err := expiry.Set(text); err != nil || tenths != want {
			t.Errorf("%s: %d, %v", text, tenths, err)
		}
	}
	for text, want := range map[string]string{"50ms": "multiple of 100ms", "1.5": "multiple", "-1s": "negative", "soon": "such as",
		"": "such as", "NaN": "such as", "Inf": "too long", "9999d": "too long"} {
		if err := expiry.Set(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	var seconds float64
	if err := (durationFlag[float64]{&seconds, time.Second}).Set("250ms"); err != nil || seconds != 0.25 {
		t.Errorf("%v, %v", seconds, err)
	}
}
