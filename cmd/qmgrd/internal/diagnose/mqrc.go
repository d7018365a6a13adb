package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Mqrc is the MQ program mqrc.
var Mqrc = &cli.Program{
	Name:       "mqrc",
	Usage:      "mqrc [-r | -m] NUMBER | 0xNUMBER | MQRC_NAME | AMQnnnn",
	Positional: true,
	Run:        mqrc,
	Help: `Name a reason code, or explain an AMQ message.

At a terminal it adds the remedy, and qmgrd help CODE finds more in the manual.
It exits with 1 if the code or message is unknown. -r and -m are accepted, but the form
of the argument decides what it is.

Examples:
  mqrc 2035
  mqrc AMQ9202`,
}

// mqrc says what a reason code or a message is: a number (decimal, or hexadecimal with 0x), a name (MQRC_… or MQRCCF_…), or the
// identifier of an AMQ message with or without its last letter. A number that is the code of several families has a line for each.
func mqrc(e *cli.Env, p *cli.Parsed) error {
	// The kind of code shows in its form, so the flags that name it change nothing.
	args := slices.DeleteFunc(p.Args, func(a string) bool { return slices.Contains([]string{"-a", "-b", "-m", "-r"}, a) })
	if len(args) != 1 {
		return cli.UsageError(errors.New("specify one reason code or message ID"))
	}
	what := strings.ToUpper(args[0])
	if strings.HasPrefix(what, "AMQ") {
		return amq(e, what)
	}
	number, ok := mqi.ReasonNumber(what)
	if !ok {
		digits, base := what, 10
		if hex, ok := strings.CutPrefix(what, "0X"); ok {
			digits, base = hex, 16
		}
		n, err := strconv.ParseInt(digits, base, 32)
		if err != nil {
			return cli.WithCode(1, fmt.Errorf("%s is not a number, a reason code name or an AMQ message ID", args[0]))
		}
		number = int32(n)
	}
	names := mqi.ReasonNames(number)
	if len(names) == 0 {
		return cli.WithCode(1, fmt.Errorf("unknown reason code %d", number))
	}
	fmt.Fprintln(e.Stdout)
	for _, name := range names {
		fmt.Fprintf(e.Stdout, "%10d  0x%08x  %s\n", number, uint32(number), name)
	}
	printFacts(e, strconv.Itoa(int(number)))
	return nil
}

// amq prints the message whose identifier it is, with its inserts as %1, %2, and the error log's explanation if it has one.
func amq(e *cli.Env, id string) error {
	found := false
	for _, known := range attr.MessageIDs() {
		if known == id || strings.TrimRight(known, "IWEST") == id {
			text, _ := attr.MessageTemplate(known)
			fmt.Fprintf(e.Stdout, "\n%s: %s\n", known, text)
			found = true
			break
		}
	}
	if n, ok := obs.Explain(id); ok {
		fmt.Fprintf(e.Stdout, "\n%s: %s\nACTION: %s\n", id, n.Explanation, n.Action)
	} else if !found {
		return cli.WithCode(1, fmt.Errorf("unknown message %s", id))
	} else {
		printFacts(e, id)
	}
	return nil
}

// printFacts adds, at a terminal, what the manual says about a code.
func printFacts(e *cli.Env, word string) {
	if !e.PrintsToTerminal() {
		return
	}
	if code := cli.Manual().Code(word); code != nil && len(code.Facts) > 0 {
		code.Title = ""
		fmt.Fprint(e.Stdout, code.Text(e.Columns()))
	}
}
