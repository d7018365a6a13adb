// Package duration reads the lengths of time in the options of qmgrd and runmqsc.
package duration

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Parse returns a length of time as a number of units. It accepts that number, or a time with its own unit, such as 500ms, 5s or 7d.
func Parse[T int | uint | float64](text string, unit time.Duration) (T, error) {
	units, err := unitsOf(text, unit)
	switch {
	case err != nil, math.IsNaN(units):
		return 0, fmt.Errorf("use a time such as 500ms, 5s, 2m or 7d; a number alone counts units of %v", unit)
	case units < 0:
		return 0, errors.New("the time must not be negative")
	case units > math.MaxInt32:
		return 0, errors.New("the time is too long")
	case float64(T(units)) != units:
		return 0, fmt.Errorf("use a multiple of %v", unit)
	}
	return T(units), nil
}

func unitsOf(text string, unit time.Duration) (float64, error) {
	if number, err := strconv.ParseFloat(text, 64); err == nil {
		return number, nil
	}
	if days, inDays := strings.CutSuffix(text, "d"); inDays {
		number, err := strconv.ParseFloat(days, 64)
		return number * float64(24*time.Hour/unit), err
	}
	length, err := time.ParseDuration(text)
	return float64(length) / float64(unit), err
}
