package messaging

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// messageFlags are those of put, get and browse.
type messageFlags struct {
	persistent bool
	priority   int
	expiry     int
	correlID   string
	replyTo    string
	count      int
	none       bool // --count 0; without the flag, count is 0 too, and means all
	wait       float64
	json       bool
	file       bool
	decode     bool
	raw        bool
	format     string
	properties []string

	message    *string // replaces standard input
	showsTopic bool    // before the body of each publication

	switchBefore map[int]string // the flag without a value that directly precedes an argument, by the argument's index
}

// check validates the flags before the command connects, and sets none.
func (f *messageFlags) check(c *cobra.Command) error {
	changed := func(name string) bool { return c.Flags().Lookup(name) != nil && c.Flags().Changed(name) }
	f.none = changed("count") && f.count == 0
	id, err := hex.DecodeString(f.correlID)
	switch {
	case f.count < 0:
		return errors.New("--count must not be negative")
	case changed("priority") && (f.priority < 0 || f.priority > 9):
		return fmt.Errorf("--priority %d: use 0 to 9", f.priority)
	case changed("expiry") && f.expiry == 0:
		return fmt.Errorf("--expiry %d: use a positive number of tenths of a second", f.expiry)
	case err != nil || len(id) > 24:
		return fmt.Errorf("--correlid %s: use up to 48 hexadecimal digits, two per byte", f.correlID)
	case changed("format") && !strings.EqualFold(f.format, mqi.MQFMT_STRING) && !strings.EqualFold(f.format, "none"):
		return fmt.Errorf("--format %s: use MQSTR for text, or none for bytes", f.format)
	}
	_, err = proptext.ParseAssignments(f.properties)
	return err
}

// takeMessage takes the optional argument MESSAGE. It refuses one that was probably meant as something else, unless -- precedes it.
func (f *messageFlags) takeMessage(c *cobra.Command, rest []string) error {
	if len(rest) == 0 {
		return nil
	}
	switch text := rest[0]; {
	case f.file:
		return errors.New("--file reads standard input, so it cannot be combined with MESSAGE; to send a file, use --file <FILE")
	case f.count != 0 || f.none:
		return errors.New("--count cannot be combined with MESSAGE, which is sent once")
	case text == "-" && c.ArgsLenAtDash() < 0:
		return errors.New("omit MESSAGE to read standard input, or write -- before it to send a hyphen")
	}
	for i, word := range c.Flags().Args() {
		if i == c.ArgsLenAtDash() {
			break
		}
		if name := f.switchBefore[i]; name != "" && slices.Contains([]string{"true", "false", "yes", "no"}, strings.ToLower(word)) {
			return fmt.Errorf("write --%s=true or --%[1]s=false, or -- before %s to send that word", name, word)
		}
	}
	f.message = &rest[0]
	return nil
}

// watchSwitches notes which arguments follow a flag that takes no value, as in --retain false. Call it after adding the flags.
func (f *messageFlags) watchSwitches(c *cobra.Command) {
	f.switchBefore = map[int]string{}
	c.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Value.Type() == "bool" {
			flag.Value = watchedSwitch{flag.Value, func() { f.switchBefore[c.Flags().NArg()] = flag.Name }}
		}
	})
}

type watchedSwitch struct {
	pflag.Value
	parsed func()
}

func (s watchedSwitch) Set(text string) error {
	s.parsed()
	return s.Value.Set(text)
}

// contentFlags adds the flags that put and publish share.
func (f *messageFlags) contentFlags(c *cobra.Command) {
	c.Flags().BoolVar(&f.file, "file", false, "send the whole input as one message, instead of one for each line")
	c.Flags().StringVar(&f.format, "format", "", "`MQSTR` for text (a JMS TextMessage), or none for bytes (default: MQSTR, but none with --file)")
	c.Flags().StringArrayVar(&f.properties, "property", nil, "set a property, as `NAME[:TYPE]=VALUE`; may be repeated. "+
		"TYPE is string (default), boolean, byte, short, int, long, float or double")
	_ = c.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"MQSTR", "none"}, cobra.ShellCompDirectiveNoFileComp))
}

func (f *messageFlags) expiryFlag(c *cobra.Command) {
	cli.DurationVar(c.Flags(), &f.expiry, "expiry", 100*time.Millisecond,
		"expire after this `time`, such as 60s; a number alone is in tenths of a second (default: unlimited)")
}

// waitFlag adds --wait. Its default is what f holds.
func (f *messageFlags) waitFlag(c *cobra.Command, usage string) {
	cli.DurationVar(c.Flags(), &f.wait, "wait", time.Second, usage)
}

func (f *messageFlags) rawFlag(c *cobra.Command) {
	c.Flags().BoolVar(&f.raw, "raw", false, "print bodies without converting their text; a body may begin with an MQRFH2")
}

// converts reports whether bodies are printed for reading: without properties, and on a terminal in UTF-8.
func (f *messageFlags) converts() bool { return !f.file && !f.raw }

// separatesProperties reports whether the properties are taken out of the data.
func (f *messageFlags) separatesProperties(r *remoteFlags) bool {
	return !f.decode && (f.converts() || f.json && r.on())
}

// sendsText reports whether put and publish use the format MQSTR.
func (f *messageFlags) sendsText() bool {
	return strings.EqualFold(f.format, mqi.MQFMT_STRING) || f.format == "" && !f.file
}

// describe returns what the flags of put and publish say of each message.
func (f *messageFlags) describe(c *cobra.Command) api.Descriptor {
	d := api.Descriptor{Expiry: f.expiry, CorrelID: f.correlID, ReplyTo: f.replyTo, Binary: !f.sendsText(), Properties: f.properties}
	if c.Flags().Changed("persistent") {
		d.Persistent = &f.persistent
	}
	if c.Flags().Changed("priority") {
		d.Priority = &f.priority
	}
	return d
}
