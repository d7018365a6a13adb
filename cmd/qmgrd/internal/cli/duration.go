package cli

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// DurationVar defines a flag for a length of time that value holds as a number of units. The flag accepts that number, or a time with
// its own unit, such as 500ms, 5s or 7d. The default is what value holds now.
func DurationVar[T int | uint | float64](flags *pflag.FlagSet, value *T, name string, unit time.Duration, usage string) {
	flags.Var(duration[T]{value, unit}, name, usage)
}

type duration[T int | uint | float64] struct {
	value *T
	unit  time.Duration
}

func (d duration[T]) Type() string   { return "time" }
func (d duration[T]) String() string { return fmt.Sprint(*d.value) }

func (d duration[T]) Set(text string) error {
	units, err := d.parse(text)
	switch {
	case err != nil, math.IsNaN(units):
		return fmt.Errorf("use a time such as 500ms, 5s, 2m or 7d; a number alone counts units of %v", d.unit)
	case units < 0:
		return errors.New("the time must not be negative")
	case units > math.MaxInt32:
		return errors.New("the time is too long")
	case float64(T(units)) != units:
		return fmt.Errorf("use a multiple of %v", d.unit)
	}
	*d.value = T(units)
	return nil
}

// parse returns the number of units.
func (d duration[T]) parse(text string) (float64, error) {
	if number, err := strconv.ParseFloat(text, 64); err == nil {
		return number, nil
	}
	if days, inDays := strings.CutSuffix(text, "d"); inDays {
		number, err := strconv.ParseFloat(days, 64)
		return number * float64(24*time.Hour/d.unit), err
	}
	length, err := time.ParseDuration(text)
	return float64(length) / float64(d.unit), err
}
