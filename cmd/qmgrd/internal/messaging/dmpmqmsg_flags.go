package messaging

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// contextOptions are the open and put options for the values of -C. Passing context has the result of setting it.
var contextOptions = map[string][2]int32{
	"A": {mqi.MQOO_SET_ALL_CONTEXT, mqi.MQPMO_SET_ALL_CONTEXT},
	"a": {mqi.MQOO_SET_ALL_CONTEXT, mqi.MQPMO_SET_ALL_CONTEXT},
	"I": {mqi.MQOO_SET_IDENTITY_CONTEXT, mqi.MQPMO_SET_IDENTITY_CONTEXT},
	"i": {mqi.MQOO_SET_IDENTITY_CONTEXT, mqi.MQPMO_SET_IDENTITY_CONTEXT},
	"d": {0, mqi.MQPMO_DEFAULT_CONTEXT},
	"n": {0, mqi.MQPMO_NO_CONTEXT},
}

var styleSyntax = lazy.Regexp(`^(?:[aAHiNs]|w([1-9]\d{0,3}))*$`)

// parseEndpoints works out where messages come from and where they go.
func (d *messageDump) parseEndpoints() error {
	inputs, outputs := slices.Concat(d.All["-i"], d.All["-I"]), d.All["-o"]
	d.inputQueue, d.transfer.Remove = cmp.Or(inputs...), d.Has("-I")
	d.managers = slices.Compact(d.All["-m"])
	if len(d.managers) == 0 {
		d.managers = []string{""}
	}
	files := slices.Concat(d.All["-f"], d.All["-F"])
	if d.inputQueue == "" && len(files) > 0 {
		d.inputFile, files = files[0], files[1:]
	}
	d.outputFile = cmp.Or(files...)
	// -I alone empties the queue. An empty file name is more likely an unset variable, and a display option a wish to see the messages.
	discards := d.transfer.Remove && len(files) == 0 && !slices.ContainsFunc([]string{"-d", "-a", "-h", "-C"}, d.Has)
	switch {
	case len(d.Args) > 0:
		return fmt.Errorf("unexpected argument %q", d.Args[0])
	case len(inputs) > 1 || d.inputQueue+d.inputFile == "" || slices.Contains(inputs, ""):
		return errors.New("name one input: -i QUEUE, -I QUEUE or -f FILE")
	case len(files) > 1 || len(outputs) == 0 && d.outputFile == "" && !discards && (d.transfer.Remove || !d.wantsSummary()):
		return errors.New("name the output: -o QUEUE, or one file")
	case len(d.managers) > 2 || len(d.managers) == 2 && (d.inputQueue == "" || len(outputs) == 0):
		return errors.New("give -m once, or once for the input queue and once for the output queues")
	case len(d.managers) == 1 && slices.Contains(outputs, d.inputQueue):
		return errors.New("the input queue cannot also be an output queue")
	case strings.Contains(strings.ReplaceAll(d.outputFile, qload.NumberInsert, ""), "%"):
		return errors.New("of the inserts in file names, only %n is supported")
	case isSeries(d.outputFile) && (d.readsSeries() || d.inputFile != "" && d.Has("-F") || strings.Contains(d.Flags["-a"], "a")):
		return errors.New("numbered output files could replace or extend other files here; use -f, and one input without %n")
	case d.readsSeries() && d.outputFile != "" && (d.Has("-F") || d.Has("-a")):
		return errors.New("the output file could be one of the numbered input files; use -f with a new name")
	}
	return nil
}

func (d *messageDump) wantsSummary() bool {
	return strings.Contains(strings.Join(d.All["-d"], ""), "s")
}

func (d *messageDump) parseOptions() error {
	context, ok := contextOptions[cmp.Or(d.Flags["-C"], "A")]
	batch, batchErr := strconv.ParseInt(cmp.Or(d.Flags["-t"], "200"), 10, 32)
	wait, waitErr := strconv.ParseUint(cmp.Or(d.Flags["-w"], "0"), 10, 31)
	style := styleSyntax().FindStringSubmatch(strings.Join(d.All["-d"], ""))
	switch {
	case !ok:
		return errors.New("-C takes A, I, a, i, d or n")
	case batchErr != nil || batch < -1 || waitErr != nil:
		return errors.New("-t and -w take a number from 0, and -t also -1")
	case style == nil:
		return errors.New("-d supports a, A, H, i, N, s and wWIDTH")
	case strings.Trim(d.Flags["-a"], "ab") != "":
		return errors.New("-a takes a (append) or b (binary)")
	}
	t := &d.transfer
	d.outputMode, t.PutFlags = mq.Output|mq.OpenMode(context[0]), context[1]
	t.Batch, t.Wait, t.StripHeaders = int(batch), time.Duration(wait)*time.Second, d.Has("-h")
	if d.wantsSummary() {
		t.Summary = &qload.Summary{}
	}
	has := func(letter rune) bool { return strings.ContainsRune(style[0], letter) }
	d.style = qload.Style{Column: has('a'), Strings: has('A'), NoHeader: has('H'), Index: has('i'), NoDescriptor: has('N')}
	d.style.Width, _ = strconv.Atoi(style[1]) // 0 without w
	for _, flag := range qload.FilterFlags {
		for _, value := range d.All[flag] {
			if err := t.Filter.Add(flag, value, time.Now()); err != nil {
				return fmt.Errorf("%s %s: %w", flag, value, err)
			}
		}
	}
	return nil
}
