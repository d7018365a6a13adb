package spans

import (
	"container/list"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

const parent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"

func TestBadSettingsAreNamedWithoutTheirValues(t *testing.T) {
	for setting := range strings.FieldsSeq(`EXPORTER_OTLP_ENDPOINT=hush:4318 EXPORTER_OTLP_ENDPOINT=http://me:1/hush@localhost
		EXPORTER_OTLP_TRACES_ENDPOINT=http://localhost?hush EXPORTER_OTLP_ENDPOINT=http://me:%hush@localhost EXPORTER_OTLP_PROTOCOL=hush
		EXPORTER_OTLP_HEADERS=hush EXPORTER_OTLP_HEADERS=a=hush%0A EXPORTER_OTLP_CERTIFICATE=hush EXPORTER_OTLP_CLIENT_KEY=hush
		EXPORTER_OTLP_TIMEOUT=hush EXPORTER_OTLP_COMPRESSION=hush BSP_MAX_QUEUE_SIZE=99999999999 BSP_SCHEDULE_DELAY=0
		TRACES_SAMPLER=hush TRACES_SAMPLER_ARG=2 TRACES_EXPORTER=none SDK_DISABLED=true SDK_DISABLED=hush
		TRACES_SAMPLER_ARG=0.1 TRACES_SAMPLER=parentbased_always_off EXPORTER_OTLP_ENDPOINT=http://localhost:99999
		EXPORTER_OTLP_ENDPOINT=http://localhost/hush/v1/traces`) {
		name, value, _ := strings.Cut("OTEL_"+setting, "=")
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			s, err := readSettings("https://localhost")
			if err == nil {
				err = fmt.Errorf("%s", s.warnings)
			}
			if !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "hush") {
				t.Error(err)
			}
		})
	}
}

func TestIsolationKeepsSpansIn(t *testing.T) {
	for _, o := range []Options{{LoopbackOnly: true}, {Forbidden: errors.New("not called in a rehearsal")}} {
		o.Endpoint = "http://collector.invalid"
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), "not called") {
			t.Error(err)
		}
	}
}

func TestAnErrorDoesNotQuoteAHeader(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20hush")
	s, err := readSettings("http://localhost")
	if err != nil {
		t.Fatal(err)
	}
	if text := s.redact(errors.New("token hush has expired")); text != "token *** has expired" {
		t.Error(text)
	}
}

func TestOnlyTheSampledFlagCounts(t *testing.T) {
	for flags, want := range map[string]bool{"00": false, "02": false, "x1": false, "1": false, "011": false, "03": true, "ff": true} {
		if _, ok := sampled(trace.Context{Parent: parent[:flagsAt] + flags}); ok != want {
			t.Errorf("flags %s: %v", flags, ok)
		}
	}
}

func TestTheOldestAggregationIsDropped(t *testing.T) {
	x := &Exporter{opt: Options{Clock: clock.Real()}, queue: make(chan *span, 2),
		aggregations: aggregations{byID: map[mqi.ID]*list.Element{}, byReply: map[replyKey][]*leg{}}}
	rig := qmgrtest.NewRig(t)
	rig.OK("ALTER QMGR OTELTRAC(ON)")
	x.Attach(rig.Manager)
	ids := make([]mqi.ID, maxLegs+1)
	origin := aggr.Origin{Context: trace.Context{Parent: parent}}
	for i := range ids {
		ids[i] = aggr.NewID()
		x.Opened("A", &aggr.Control{ID: ids[i], Requests: []aggr.Request{{ReplyID: ids[i]}}, Origin: origin})
	}
	x.Ended(&aggr.Outcome{ID: ids[0]})
	x.Ended(&aggr.Outcome{ID: ids[1]})
	if x.dropped.Load() != 2 || len(x.queue) != 1 || len(x.aggregations.byReply) != maxLegs-1 {
		t.Fatal(x.dropped.Load(), len(x.queue), len(x.aggregations.byReply))
	}
	if request := (<-x.queue).children[0]; !request.end.Equal(request.start) {
		t.Error("a reply that was not seen has a duration")
	}
}

func delayedMessage(t testing.TB) (mqi.MD, []byte) {
	md := mqi.DefaultMD()
	md.CodedCharSetID = mqi.DefaultCCSID
	data, err := mqi.JoinProps(&md, nil, []mqi.Property{{Name: "usr.traceparent", PD: mqi.DefaultPD(), Value: mqi.PropString(parent)}})
	if err != nil {
		t.Fatal(err)
	}
	header := delaymsg.Header{Queue: "Q", Format: md.Format}
	md.Format = delaymsg.Format
	return md, append(header.Append(nil), data...)
}

func TestADelayedMessageKeepsItsContext(t *testing.T) {
	md, body := delayedMessage(t)
	if c, ok := contextOf(delaymsg.Queue, md, nil, body); !ok || c.Parent != parent {
		t.Error(c, ok)
	}
}

func TestAPlainMessageCostsNoAllocation(t *testing.T) {
	body := []byte(parent)
	if n := testing.AllocsPerRun(10, func() { contextOf("Q", mqi.DefaultMD(), nil, body) }); n != 0 {
		t.Error(n)
	}
}

func FuzzContextOf(f *testing.F) {
	md, body := delayedMessage(f)
	for _, format := range []string{md.Format, mqi.MQFMT_XMIT_Q_HEADER, mqi.MQFMT_DEAD_LETTER_HEADER, mqi.MQFMT_RF_HEADER_2, ""} {
		f.Add(format, []byte("trace"), body)
	}
	f.Fuzz(func(t *testing.T, format string, props, body []byte) {
		md.Format = format
		if c, ok := contextOf(qmgr.PublicationQueue, md, props, body); ok && strings.Count(c.Parent, "-") < 3 {
			t.Error(c)
		}
	})
}

func FuzzSettings(f *testing.F) {
	f.Add("http://me:password@localhost:4318/path", "a=b%20c,d=")
	f.Fuzz(func(t *testing.T, endpoint, headers string) {
		s := &settings{headers: map[string]string{}}
		if s.setEndpoint("", endpoint) == nil && s.setHeaders("", headers) == nil && strings.Contains(s.collector(), "@") {
			t.Error(s.collector())
		}
	})
}
