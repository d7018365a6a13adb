package messaging

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// filterFlags select the messages of get, browse and messages.
var filterFlags = []struct {
	name, usage string
	apply       func(f *api.Filter, value string) error
}{
	{"msgid", "only messages with this message identifier, `hex`",
		func(f *api.Filter, v string) error { return matchID(f, &f.MsgID, "msgid", "MsgId", v) }},
	{"correlid", "only messages with this correlation identifier, `hex`",
		func(f *api.Filter, v string) error { return matchID(f, &f.CorrelID, "correlid", "CorrelId", v) }},
	{"selector", "only messages whose properties match this JMS `selector`", matchSelector},
	{"text", "only messages that have this `text`, in any case, in their first 256 KiB",
		func(f *api.Filter, v string) error { f.Text = v; return nil }},
	{"older-than", "only messages that were put before this `time`: " + cli.TimeForms,
		func(f *api.Filter, v string) error { return matchPutTime(f, "older-than", "<", v) }},
	{"newer-than", "only messages that were put at or after this `time`",
		func(f *api.Filter, v string) error { return matchPutTime(f, "newer-than", ">=", v) }},
	{"reason", "only dead letters with this `reason`, such as 2053 or MQRC_Q_FULL", matchReason},
	{"destination", "only dead letters and messages in transit for this `QUEUE[@QMGR]` or @QMGR; QUEUE may end in *", matchDestination},
}

func addFilterFlags(c *cobra.Command) {
	for _, flag := range filterFlags {
		c.Flags().String(flag.name, "", flag.usage)
	}
}

// filterOf refuses an empty value, because an unset variable in a script would otherwise select more messages.
func filterOf(c *cobra.Command) (f api.Filter, err error) {
	for _, flag := range filterFlags {
		given := c.Flags().Lookup(flag.name)
		if !given.Changed {
			continue
		}
		if strings.TrimSpace(given.Value.String()) == "" {
			return f, fmt.Errorf("--%s is empty; give it a value, or omit it", flag.name)
		}
		if err := flag.apply(&f, given.Value.String()); err != nil {
			return f, err
		}
	}
	return f, nil
}

// addCondition narrows the filter's selector.
func addCondition(f *api.Filter, condition string) {
	if f.Selector != "" {
		condition = "(" + f.Selector + ") AND (" + condition + ")"
	}
	f.Selector = condition
}

// matchID uses the selector for an identifier of zeros, which in MQGET matches any message.
func matchID(f *api.Filter, member *string, flag, field, value string) error {
	var id mqi.ID
	given, err := hex.DecodeString(strings.TrimPrefix(value, "ID:"))
	if err != nil || len(given) == 0 || len(given) > len(id) {
		return fmt.Errorf("--%s %s: use up to 48 hexadecimal digits, two per byte", flag, value)
	}
	if copy(id[:], given); id.IsZero() {
		addCondition(f, fmt.Sprintf(`Root.MQMD.%s = "0x%x"`, field, id[:]))
	} else {
		*member = hex.EncodeToString(given)
	}
	return nil
}

func matchSelector(f *api.Filter, value string) error {
	if _, err := selector.Parse(value); err != nil { // alone, because parentheses around it could repair it
		return fmt.Errorf("--selector: %w", err)
	}
	addCondition(f, value)
	return nil
}

func matchPutTime(f *api.Filter, flag, operator, value string) error {
	t, err := cli.ParseTime(flag, value)
	if err == nil {
		addCondition(f, fmt.Sprintf("JMSTimestamp %s %d", operator, t.UnixMilli()))
	}
	return err
}

var reasonName = lazy.Regexp(`^MQ(RC|RCCF|FB)_`)

func matchReason(f *api.Filter, value string) error {
	number := strings.ToUpper(value)
	if reasonName().MatchString(number) {
		number, _ = mqi.ConstantText(number) // an unknown name is no number
	}
	reason, err := strconv.ParseInt(number, 10, 32)
	if err != nil || reason <= 0 {
		return fmt.Errorf("--reason %s: use a reason or feedback code, such as 2053 or MQRC_Q_FULL", value)
	}
	f.Reason = int32(reason)
	return nil
}

var destinationForm = lazy.Regexp(`^([\w./%]{0,48}\*?)(@[\w./%]{1,48})?$`)

func matchDestination(f *api.Filter, value string) error {
	if !destinationForm().MatchString(value) {
		return fmt.Errorf("--destination %s: use QUEUE, QUEUE@QMGR or @QMGR, where QUEUE may end in *", value)
	}
	f.Destination = value
	return nil
}
