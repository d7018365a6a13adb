package qmdir

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestCountSurvivesHangAndPanic(t *testing.T) {
	_, err := countWithin(time.Millisecond, func() (int, error) { <-t.Context().Done(); return 1, nil })
	if !strings.Contains(fmt.Sprint(err), "took more than") {
		t.Errorf("after a hang: %v", err)
	}
	_, err = countWithin(time.Hour, func() (int, error) { panic("bad page") })
	if !strings.Contains(fmt.Sprint(err), "bad page") {
		t.Errorf("after a panic: %v", err)
	}
}
