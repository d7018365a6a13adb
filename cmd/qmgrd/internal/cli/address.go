package cli

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
)

// AddressVar adds a flag that takes host:port or host(port), and stores host:port.
func AddressVar(flags *pflag.FlagSet, value *string, name, usage string) {
	flags.Var((*address)(value), name, usage)
}

type address string

func (a *address) String() string { return string(*a) }
func (a *address) Type() string   { return "string" }

func (a *address) Set(text string) error {
	text = hostport.Normalize(text)
	if strings.ContainsAny(text, "()") {
		return errors.New("use host:port or host(port)")
	}
	*a = address(text)
	return nil
}
