package monitor

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// channel is one row of DISPLAY CHSTATUS, with some attributes of the channel's definition.
type channel struct{ items map[string]attr.Item }

func (c *channel) text(keyword string) string { return strings.TrimSpace(c.items[keyword].Val) }

// constant returns the MQ constant of an enumerated value.
func (c *channel) constant(keyword string) (name string, number int64) {
	if item := c.items[keyword]; item.Attr != nil {
		for _, e := range item.Attr.Enum {
			if e.Word == item.Val && e.HasNum {
				return e.Const, int64(e.Num)
			}
		}
	}
	return c.text(keyword), absent
}

// timestamp is the zero time if the fields are blank.
func (c *channel) timestamp(dateKeyword, timeKeyword string) time.Time {
	t, _ := time.ParseInLocation("2006-01-02 15:04:05", c.text(dateKeyword)+" "+strings.ReplaceAll(c.text(timeKeyword), ".", ":"), time.Local)
	return t
}

func (c *channel) squashedStatus() int64 {
	switch _, status := c.constant("STATUS"); status {
	case mqi.MQCHS_RUNNING:
		return 2
	case mqi.MQCHS_INACTIVE, mqi.MQCHS_DISCONNECTED, mqi.MQCHS_STOPPED, mqi.MQCHS_PAUSED:
		return 0
	}
	return 1
}

func enum(keyword string) func(*channel) int64 {
	return func(c *channel) int64 {
		_, n := c.constant(keyword)
		return n
	}
}

// number reads a numeric field, or the short-term value of a pair.
func number(keyword string) func(*channel) int64 {
	return func(c *channel) int64 {
		first, _, _ := strings.Cut(c.text(keyword), attr.ListSep)
		return parseNumber(first)
	}
}

func longTerm(keyword string) func(*channel) int64 {
	return func(c *channel) int64 {
		_, second, _ := strings.Cut(c.text(keyword), attr.ListSep)
		return parseNumber(second)
	}
}

func parseNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	return onlyIf(err == nil, n)
}

func (s *scrape) channels() ([]channel, error) {
	cmd, err := mqsc.ParseCommand("DISPLAY CHSTATUS(*) ALL")
	if err != nil {
		return nil, err
	}
	reply := executor.For(s.manager).Execute(s.ctx, cmd, auth.System(s.manager.Name()))
	var all []channel
	if reply.Rows == nil { // no channel has a status
		return s.withInactive(all), nil
	}
	for row := range reply.Rows {
		c := channel{make(map[string]attr.Item, len(row.Items))}
		for _, item := range row.Items {
			c.items[item.Key] = item
		}
		if o := s.manager.Lookup(qmgr.ClassChannel, c.text("CHANNEL")); o != nil {
			if def := o.Def(); def != nil {
				for _, keyword := range []string{"DESCR", "MAXINST", "MAXINSTC"} {
					c.items[keyword] = attr.Item{Val: def.Get(keyword)}
				}
			}
		}
		all = append(all, c)
	}
	return s.withInactive(all), nil
}

// withInactive adds the message channels that are defined but have no status, so that a rule can alert on them.
func (s *scrape) withInactive(all []channel) []channel {
	schema, _ := attr.SchemaOf("CHSTATUS")
	typeAttr, _ := schema.Lookup("CHLTYPE")
	listed := map[string]bool{}
	for _, c := range all {
		listed[c.text("CHANNEL")] = true
	}
	for _, def := range s.manager.Definitions("*", qmgr.ClassChannel) {
		channelType := objdef.ChlType(def.Kind)
		if listed[def.Name] || strings.HasPrefix(def.Name, "SYSTEM.") || !slices.Contains(messageChannelTypes, channelType) {
			continue
		}
		all = append(all, channel{map[string]attr.Item{
			"CHANNEL": {Val: def.Name}, "DESCR": {Val: def.Get("DESCR")}, "CONNAME": {Val: def.Get("CONNAME")},
			"CHLTYPE": {Val: channelType, Attr: typeAttr}, "STATUS": {Val: "INACTIVE", Attr: inactiveStatus},
		}})
	}
	return all
}

var (
	messageChannelTypes = []string{"SDR", "SVR", "RCVR", "RQSTR", "CLUSSDR", "CLUSRCVR"}
	inactiveStatus      = &attr.Attr{Enum: []attr.EnumVal{{Word: "INACTIVE", Num: mqi.MQCHS_INACTIVE, HasNum: true}}}
)

func (s *scrape) channelLabels(c *channel) []string {
	label := func(keyword string) string { return cmp.Or(c.text(keyword), "-") }
	channelType, _ := c.constant("CHLTYPE")
	return []string{"channel", label("CHANNEL"), "connname", label("CONNAME"), "description", label("DESCR"),
		"jobname", label("JOBNAME"), "platform", platform, "qmgr", s.manager.Name(), "rqmname", label("RQMNAME"),
		"sslciph", label("SSLCIPH"), "type", strings.TrimPrefix(channelType, "MQCHT_")}
}

func (s *scrape) writeChannels() error {
	all, err := s.channels()
	if err != nil {
		return err
	}
	instances := map[string]int64{}
	for _, c := range all {
		instances[c.text("CHANNEL")] += oneIf(c.squashedStatus() != 0)
	}
	writeFamilies(s, all, s.channelLabels, []metric[channel]{
		{"ibmmq_channel_status", gauge, "MQCHS value: 3 running, 5 retrying, 6 stopped.", enum("STATUS")},
		{"ibmmq_channel_status_squash", gauge, "0 stopped, 1 in transition, 2 running.", (*channel).squashedStatus},
		{"ibmmq_channel_substate", gauge, "MQCHSSTATE value.", enum("SUBSTATE")},
		{"ibmmq_channel_type", gauge, "MQCHT value.", enum("CHLTYPE")},
		{"ibmmq_channel_security_protocol", gauge, "MQSECPROT value.", enum("SECPROT")},
		{"ibmmq_channel_messages", counter, "Messages transferred, or MQI calls of a client.", number("MSGS")},
		{"ibmmq_channel_batches", counter, "Completed batches.", number("BATCHES")},
		{"ibmmq_channel_bytes_sent", counter, "Bytes sent.", number("BYTSSENT")},
		{"ibmmq_channel_bytes_rcvd", counter, "Bytes received.", number("BYTSRCVD")},
		{"ibmmq_channel_buffers_sent", counter, "Buffers sent.", number("BUFSSENT")},
		{"ibmmq_channel_buffers_rcvd", counter, "Buffers received.", number("BUFSRCVD")},
		{"ibmmq_channel_batchsz_short", gauge, "Short-term average batch size.", number("XBATCHSZ")},
		{"ibmmq_channel_batchsz_long", gauge, "Long-term average batch size.", longTerm("XBATCHSZ")},
		{"ibmmq_channel_nettime_short", gauge, "Short-term round-trip time in microseconds.", number("NETTIME")},
		{"ibmmq_channel_nettime_long", gauge, "Long-term round-trip time in microseconds.", longTerm("NETTIME")},
		{"ibmmq_channel_xmitq_time_short", gauge, "Short-term time on the transmission queue in microseconds.", number("XQTIME")},
		{"ibmmq_channel_xmitq_time_long", gauge, "Long-term time on the transmission queue in microseconds.", longTerm("XQTIME")},
		{"ibmmq_channel_attribute_max_inst", gauge, "MAXINST of the channel.", number("MAXINST")},
		{"ibmmq_channel_attribute_max_instc", gauge, "MAXINSTC of the channel.", number("MAXINSTC")},
		{"ibmmq_channel_cur_inst", gauge, "Active instances of the channel.", func(c *channel) int64 { return instances[c.text("CHANNEL")] }},
		{"ibmmq_channel_time_since_msg", gauge, "Seconds since the last message or MQI call.",
			func(c *channel) int64 { return s.secondsSince(c.timestamp("LSTMSGDA", "LSTMSGTI")) }},
		{"ibmmq_channel_start_epoch", gauge, "Start time in Unix milliseconds.", func(c *channel) int64 {
			started := c.timestamp("CHSTADA", "CHSTATI")
			return onlyIf(!started.IsZero(), started.UnixMilli())
		}},
		{"qmgrd_channel_in_doubt", gauge, "1 while a batch is in doubt.",
			func(c *channel) int64 { return onlyIf(c.text("INDOUBT") != "", oneIf(c.text("INDOUBT") == "YES")) }},
	})
	return nil
}
