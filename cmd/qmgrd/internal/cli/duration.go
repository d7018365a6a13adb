package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/internal/duration"
)

// DurationVar defines a flag for a length of time that value holds as a number of units. The flag accepts that number, or a time with
// its own unit, such as 500ms, 5s or 7d. The default is what value holds now.
func DurationVar[T int | uint | float64](flags *pflag.FlagSet, value *T, name string, unit time.Duration, usage string) {
	flags.Var(durationFlag[T]{value, unit}, name, usage)
}

type durationFlag[T int | uint | float64] struct {
	value *T
	unit  time.Duration
}

func (d durationFlag[T]) Type() string   { return "time" }
func (d durationFlag[T]) String() string { return fmt.Sprint(*d.value) }

func (d durationFlag[T]) Set(text string) error {
	units, err := duration.Parse[T](text, d.unit)
	if err == nil {
		*d.value = units
	}
	return err
}
