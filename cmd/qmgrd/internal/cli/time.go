package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/timezone"
)

// TimeForms lists, for the help of a flag, what ParseTime accepts.
const TimeForms = "90m, 1h, 7d, 2026-01-31 or '2026-01-31 14:00:00'"

// ParseTime reads the value of a flag as an age or a local time. A blank one is the zero time.
func ParseTime(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return time.Now().AddDate(0, 0, -int(days)), nil
	}
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return time.Now().Add(-age), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	for _, layout := range []string{time.DateTime, time.DateOnly} {
		t, err := time.ParseInLocation(layout, text, time.Local)
		if err != nil {
			continue
		}
		if err := timezone.Check(); err != nil {
			return time.Time{}, fmt.Errorf("--%s %s: %w; correct it, or give an age or a time with an offset, such as 2026-01-31T14:00:00+09:00",
				flag, text, err)
		}
		if layout == time.DateOnly { // a day begins at the first of two midnights
			return occurrences(t)[0], nil
		}
		if err := checkOccursOnce(t, text); err != nil {
			return time.Time{}, fmt.Errorf("--%s %s: %w", flag, text, err)
		}
		return t, nil
	}
	return time.Time{}, fmt.Errorf("--%s %s: use an age such as 1h or 7d, or a time such as '2026-01-31 14:00:00'", flag, text)
}

// occurrences returns, in order, the moments at which the clocks of t's zone show the same as at t. There are two when they go back.
func occurrences(t time.Time) []time.Time {
	moments := []time.Time{t}
	_, own := t.Zone()
	for _, day := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, other := t.Add(day).Zone()
		twin := t.Add(time.Duration(own-other) * time.Second)
		if _, offset := twin.Zone(); other != own && offset == other {
			moments = append(moments, twin)
		}
	}
	slices.SortFunc(moments, time.Time.Compare)
	return moments
}

// checkOccursOnce refuses a local time that a change of the clocks repeats or skips. t was parsed from text.
func checkOccursOnce(t time.Time, text string) error {
	if moments := occurrences(t); len(moments) > 1 {
		return fmt.Errorf("that time occurs twice, because the clocks go back; use %s or %s",
			moments[0].Format(time.RFC3339), moments[1].Format(time.RFC3339))
	}
	if asked, err := time.Parse(time.DateTime, text); err == nil && asked.Format(time.DateTime) != t.Format(time.DateTime) {
		return errors.New("that time does not occur, because the clocks go forward; use an earlier or a later one")
	}
	return nil
}

// Timestamp formats a time in its zone, with milliseconds. It adds the offset if the clocks show that time twice.
func Timestamp(t time.Time) string {
	if len(occurrences(t)) > 1 {
		return t.Format(time.DateTime + ".000Z07:00")
	}
	return t.Format(time.DateTime + ".000")
}
