package monitor

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// channel is what DISPLAY CHSTATUS shows of one instance, with the channel's definition.
type channel struct {
	def *objdef.Def // nil if it has been deleted

	name, connName, jobName, partner, cipher string

	channelType, status, substate, protocol string // as MQSC words

	messages, bytesSent, bytesReceived, buffersSent, buffersReceived int64

	started, lastMessage time.Time // in whole seconds

	items map[string]string // all of its row; nil for a server-connection channel
}

func (c *channel) text(keyword string) string { return c.items[keyword] }

// clientChannel reads the counters of a server-connection channel. There may be too many of these to build their rows.
func clientChannel(from admin.ClientChannel) channel {
	c := channel{name: from.Name, channelType: "SVRCONN", status: from.Status(),
		messages: absent, bytesSent: absent, bytesReceived: absent, buffersSent: absent, buffersReceived: absent}
	if from.ChannelInstance != nil {
		c.connName, c.jobName, c.cipher = from.ConnName, from.JobName(), from.Cipher
		c.substate, c.protocol = from.Substate(), from.SecurityProtocol()
		c.messages, c.bytesSent, c.bytesReceived = from.Calls, from.BytesOut, from.BytesIn
		c.buffersSent, c.buffersReceived = from.BuffersOut, from.BuffersIn
		c.started, c.lastMessage = from.Started.Truncate(time.Second), from.LastCall.Truncate(time.Second)
	}
	return c
}

// displayedChannel reads a row of DISPLAY CHSTATUS.
func displayedChannel(items map[string]string) channel {
	timestamp := func(date, clock string) time.Time { // the zero time if the fields are blank
		t, _ := time.ParseInLocation("2006-01-02 15:04:05", items[date]+" "+strings.ReplaceAll(items[clock], ".", ":"), time.Local)
		return t
	}
	return channel{name: items["CHANNEL"], connName: items["CONNAME"], jobName: items["JOBNAME"], partner: items["RQMNAME"], cipher: items["SSLCIPH"],
		channelType: items["CHLTYPE"], status: items["STATUS"], substate: items["SUBSTATE"], protocol: items["SECPROT"],
		messages: parseNumber(items["MSGS"]), bytesSent: parseNumber(items["BYTSSENT"]), bytesReceived: parseNumber(items["BYTSRCVD"]),
		buffersSent: parseNumber(items["BUFSSENT"]), buffersReceived: parseNumber(items["BUFSRCVD"]),
		started: timestamp("CHSTADA", "CHSTATI"), lastMessage: timestamp("LSTMSGDA", "LSTMSGTI"), items: items}
}

// constant returns the MQ constant for a value of DISPLAY CHSTATUS.
func constant(keyword, word string) (name string, number int64) {
	schema, _ := attr.SchemaOf("CHSTATUS")
	if a, ok := schema.Lookup(keyword); ok {
		for _, e := range a.Enum {
			if e.Word == word && e.HasNum {
				return e.Const, int64(e.Num)
			}
		}
	}
	return word, absent
}

func enum(keyword, word string) int64 {
	_, n := constant(keyword, word)
	return n
}

func (c *channel) statusNumber() int64 {
	if c.status == "INACTIVE" {
		return mqi.MQCHS_INACTIVE
	}
	return enum("STATUS", c.status)
}

func (c *channel) attribute(keyword string) string {
	if c.def == nil {
		return ""
	}
	return strings.TrimSpace(c.def.Get(keyword))
}

func (c *channel) squashedStatus() int64 {
	switch c.statusNumber() {
	case mqi.MQCHS_RUNNING:
		return 2
	case mqi.MQCHS_INACTIVE, mqi.MQCHS_DISCONNECTED, mqi.MQCHS_STOPPED, mqi.MQCHS_PAUSED:
		return 0
	}
	return 1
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
	if text == "" { // ParseInt would allocate an error
		return absent
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return onlyIf(err == nil, n)
}

// clientBytes is the memory that an instance of a server-connection channel takes during a scrape.
const clientBytes = 2 << 10

// clients leaves out the newest instances of a channel if memory is too short for all. It adds those to instances.
func (s *scrape) clients(instances map[string]int64) []admin.ClientChannel {
	rows, previous := s.manager.Alarm.Rows(clientBytes), ""
	return slices.DeleteFunc(admin.ClientChannels(s.manager, s.manager.List("*", qmgr.ClassChannel)), func(c admin.ClientChannel) bool {
		omit := rows <= 0 && c.Name == previous
		rows, previous = rows-1, c.Name
		if omit {
			instances[c.Name]++
			s.truncated = true
		}
		return omit
	})
}

func (s *scrape) channels(clients []admin.ClientChannel) ([]channel, error) {
	defined := s.manager.Definitions("*", qmgr.ClassChannel)
	all := make([]channel, len(clients), len(clients)+len(defined)) // so that the other channels rarely cause a copy
	for i, c := range clients {
		all[i] = clientChannel(c)
	}
	cmd, err := mqsc.ParseCommand("DISPLAY CHSTATUS(*) WHERE(CHLTYPE NE SVRCONN) ALL")
	if err != nil {
		return nil, err
	}
	if reply := executor.For(s.manager).Execute(s.ctx, cmd, auth.System(s.manager.Name())); reply.Rows != nil {
		for row := range reply.Rows {
			items := make(map[string]string, len(row.Items))
			for _, item := range row.Items {
				items[item.Key] = strings.TrimSpace(item.Val)
			}
			all = append(all, displayedChannel(items))
		}
	}
	definitions := map[string]*objdef.Def{}
	for i := range all {
		c := &all[i]
		def, known := definitions[c.name]
		if !known {
			if o := s.manager.Lookup(qmgr.ClassChannel, c.name); o != nil {
				def = o.Def()
			}
			definitions[c.name] = def
		}
		c.def = def
	}
	// Message channels without a status are listed too, so that a rule can alert on them.
	for _, def := range defined {
		channelType := objdef.ChlType(def.Kind)
		if definitions[def.Name] == nil && !strings.HasPrefix(def.Name, "SYSTEM.") && slices.Contains(messageChannelTypes, channelType) {
			c := displayedChannel(map[string]string{"CHANNEL": def.Name, "CONNAME": strings.TrimSpace(def.Get("CONNAME")), "CHLTYPE": channelType, "STATUS": "INACTIVE"})
			c.def = def
			all = append(all, c)
		}
	}
	return all, nil
}

var messageChannelTypes = []string{"SDR", "SVR", "RCVR", "RQSTR", "CLUSSDR", "CLUSRCVR"}

func (s *scrape) appendChannelLabels(pairs []string, c *channel) []string {
	label := func(text string) string { return cmp.Or(text, "-") }
	channelType, _ := constant("CHLTYPE", c.channelType)
	return append(pairs, "channel", label(c.name), "connname", label(c.connName), "description", label(c.attribute("DESCR")),
		"jobname", label(c.jobName), "platform", platform, "qmgr", s.manager.Name(), "rqmname", label(c.partner),
		"sslciph", label(c.cipher), "type", strings.TrimPrefix(channelType, "MQCHT_"))
}

func (s *scrape) writeChannels(clients []admin.ClientChannel, instances map[string]int64) error {
	all, err := s.channels(clients)
	if err != nil {
		return err
	}
	for i := range all {
		instances[all[i].name] += oneIf(all[i].squashedStatus() != 0)
	}
	var pairs []string
	labels := func(c *channel) []string {
		pairs = s.appendChannelLabels(pairs[:0], c)
		return pairs
	}
	writeFamilies(s, all, labels, []metric[channel]{
		{"ibmmq_channel_status", gauge, "MQCHS value: 3 running, 5 retrying, 6 stopped.", (*channel).statusNumber},
		{"ibmmq_channel_status_squash", gauge, "0 stopped, 1 in transition, 2 running.", (*channel).squashedStatus},
		{"ibmmq_channel_substate", gauge, "MQCHSSTATE value.", func(c *channel) int64 { return enum("SUBSTATE", c.substate) }},
		{"ibmmq_channel_type", gauge, "MQCHT value.", func(c *channel) int64 { return enum("CHLTYPE", c.channelType) }},
		{"ibmmq_channel_security_protocol", gauge, "MQSECPROT value.", func(c *channel) int64 { return enum("SECPROT", c.protocol) }},
		{"ibmmq_channel_messages", counter, "Messages transferred, or MQI calls of a client.", func(c *channel) int64 { return c.messages }},
		{"ibmmq_channel_batches", counter, "Completed batches.", number("BATCHES")},
		{"ibmmq_channel_bytes_sent", counter, "Bytes sent.", func(c *channel) int64 { return c.bytesSent }},
		{"ibmmq_channel_bytes_rcvd", counter, "Bytes received.", func(c *channel) int64 { return c.bytesReceived }},
		{"ibmmq_channel_buffers_sent", counter, "Buffers sent.", func(c *channel) int64 { return c.buffersSent }},
		{"ibmmq_channel_buffers_rcvd", counter, "Buffers received.", func(c *channel) int64 { return c.buffersReceived }},
		{"ibmmq_channel_batchsz_short", gauge, "Short-term average batch size.", number("XBATCHSZ")},
		{"ibmmq_channel_batchsz_long", gauge, "Long-term average batch size.", longTerm("XBATCHSZ")},
		{"ibmmq_channel_nettime_short", gauge, "Short-term round-trip time in microseconds.", number("NETTIME")},
		{"ibmmq_channel_nettime_long", gauge, "Long-term round-trip time in microseconds.", longTerm("NETTIME")},
		{"ibmmq_channel_xmitq_time_short", gauge, "Short-term time on the transmission queue in microseconds.", number("XQTIME")},
		{"ibmmq_channel_xmitq_time_long", gauge, "Long-term time on the transmission queue in microseconds.", longTerm("XQTIME")},
		{"ibmmq_channel_attribute_max_inst", gauge, "MAXINST of the channel.", func(c *channel) int64 { return parseNumber(c.attribute("MAXINST")) }},
		{"ibmmq_channel_attribute_max_instc", gauge, "MAXINSTC of the channel.", func(c *channel) int64 { return parseNumber(c.attribute("MAXINSTC")) }},
		{"ibmmq_channel_cur_inst", gauge, "Active instances of the channel.", func(c *channel) int64 { return instances[c.name] }},
		{"ibmmq_channel_time_since_msg", gauge, "Seconds since the last message or MQI call.",
			func(c *channel) int64 { return s.secondsSince(c.lastMessage) }},
		{"ibmmq_channel_start_epoch", gauge, "Start time in Unix milliseconds.", func(c *channel) int64 {
			return onlyIf(!c.started.IsZero(), c.started.UnixMilli())
		}},
		{"qmgrd_channel_in_doubt", gauge, "1 while a batch is in doubt.",
			func(c *channel) int64 { return onlyIf(c.text("INDOUBT") != "", oneIf(c.text("INDOUBT") == "YES")) }},
	})
	return nil
}
