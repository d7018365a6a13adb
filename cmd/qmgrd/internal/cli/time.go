package cli

import (
	"fmt"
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
		return t, nil
	}
	return time.Time{}, fmt.Errorf("--%s %s: use an age such as 1h or 7d, or a time such as '2026-01-31 14:00:00'", flag, text)
}
