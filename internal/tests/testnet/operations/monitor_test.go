package operations_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const assets = "../../../../packaging/monitoring/"

// rig is a queue manager in memory with a fake clock.
type rig struct {
	testing.TB
	manager *qmgr.Manager
	conn    *qmgr.Conn
	clock   *clock.Fake
}

func newRig(t testing.TB) *rig {
	r := &rig{TB: t, clock: clock.NewFake(time.Now())}
	metadata, err := monitor.Metadata("QM1")
	must(t, err)
	r.manager = qmgrtest.Start(t, qmgr.Options{Clock: r.clock, User: "mqm", Retained: metadata, Components: []qmgr.Component{&monitor.Publisher{}}})
	r.conn, err = r.manager.Connect(t.Context(), auth.System("mqm"), qmgr.ConnectOptions{})
	must(t, err)
	return r
}

func (r *rig) mqsc(text string) {
	r.Helper()
	qmgrtest.MustRun(r, r.manager, "mqm", text)
}

// put sends a message and leaves the handle open.
func (r *rig) put(queue, topic string) {
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	if od.ObjectName = queue; topic != "" {
		od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, topic
	}
	h, err := r.conn.Open(r.Context(), &od, mqi.MQOO_OUTPUT)
	must(r, err)
	must(r, r.conn.Put(r.Context(), h, &md, &pmo, []byte("x")))
}

func (r *rig) subscribe(topic string) qmgr.Handle {
	sd := mqi.DefaultSD()
	sd.ObjectString, sd.Options = topic, mqi.MQSO_CREATE|mqi.MQSO_MANAGED
	queue, _, err := r.conn.Subscribe(r.Context(), &sd, 0)
	must(r, err)
	return queue
}

// get returns the next PCF message, or nil.
func (r *rig) get(queue qmgr.Handle) *mqi.CFMsg {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	gmo.Options |= mqi.MQGMO_CONVERT
	data, _, err := r.conn.Get(r.Context(), queue, &md, &gmo, 1<<20)
	if _, rc := mqi.Reason(err); rc == mqi.MQRC_NO_MSG_AVAILABLE {
		return nil
	}
	must(r, err)
	message, _, err := mqi.ParseCF(data, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	must(r, err)
	return &message
}

// wantSamples checks that the text parses, has no duplicate series, and has a line for each pattern.
func wantSamples(t *testing.T, text string, patterns ...string) {
	t.Helper()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	_, err := parser.TextToMetricFamilies(strings.NewReader(text))
	must(t, err)
	seen := map[string]bool{}
	for line := range strings.Lines(text) {
		series := line[:strings.LastIndex(line, " ")]
		if seen[series] {
			t.Errorf("duplicate %s", series)
		}
		seen[series] = true
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)^" + pattern + "$").MatchString(text) {
			t.Errorf("no sample matches %s", pattern)
		}
	}
}

func TestQueueTopicAndSubscriptionMetrics(t *testing.T) {
	r := newRig(t)
	r.mqsc(`DEFINE QLOCAL(Q) MONQ(OFF) DESCR('a "b" \')`)
	r.mqsc("DEFINE SUB(S) TOPICSTR('price') DEST(Q)")
	for _, topic := range []string{"price", "price", "two\nlines"} {
		r.put("", topic)
	}
	r.clock.Advance(7 * time.Second)
	var out strings.Builder
	must(t, monitor.WriteMetrics(t.Context(), &out, r.manager, monitor.Options{}))
	wantSamples(t, out.String(),
		regexp.QuoteMeta(`ibmmq_queue_depth{cluster="",description="a \"b\" \\",platform="UNIX",qmgr="QM1",queue="Q",usage="NORMAL"} 2`),
		`ibmmq_queue_oldest_message_age.*"Q".* 7`, `ibmmq_queue_mqput_mqput1_count.*"Q".* 2`,
		`ibmmq_topic_messages_published.*"price".* 2`, `ibmmq_topic_messages_received.*"price".* 2`,
		`ibmmq_topic_publisher_count.*"two\\nlines".* 1`, `ibmmq_subscription_messsages_received.*"S".*"ADMIN"} 2`,
		`qmgrd_metrics_truncated.* 0`)
}

func TestDashboardAndAlertsUseMetricsThatExist(t *testing.T) {
	a, b := testnet.Start(t, "A", testnet.Options{}), testnet.Start(t, "B", testnet.Options{})
	testnet.Channel(a, b, "")
	b.MQSC("DEFINE QLOCAL(Q)")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B)\nDEFINE SUB(S) TOPICSTR('t') DESTCLAS(MANAGED)")
	a.MQSC(`DEFINE QLOCAL(IN)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(R)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`)
	a.MQSC("DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s)\nSTART LISTENER(L)", strings.TrimPrefix(testnet.FreeAddr(t), "127.0.0.1:"))
	authtest.NewCA(t).Install(a.Dir(), "A")
	a.MQSC("REFRESH SECURITY TYPE(SSL)")
	a.Put("R", "one")
	a.WaitFor("DISPLAY CHSTATUS(A.B) ALL", "BATCHES(1)")
	a.Connect()
	a.Connect()
	resp, err := a.HTTP().Get("http://qm/metrics")
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	want := []string{`ibmmq_channel_messages{channel="A.B".*rqmname="B".*type="SENDER"} 1`, `ibmmq_channel_status{.*"SVRCONN"} 3`,
		`ibmmq_channel_time_since_msg{channel="A.B".* \d{1,3}`, `ibmmq_queue_mqget_count.*queue="B".* 1`}
	for _, name := range []string{"alerts.yml", "dashboard.json"} {
		data, err := os.ReadFile(assets + name)
		must(t, err)
		for _, metric := range regexp.MustCompile(`(ibmmq|qmgrd)_\w+`).FindAllString(string(data), -1) {
			if !regexp.MustCompile(`^qmgrd_(qsg|igq|nativeha|recovery|standby)_`).MatchString(metric) { // packages group, nativeha, daemon and cmd/qmgrd check these
				want = append(want, metric+"{.*")
			}
		}
	}
	wantSamples(t, string(text), want...)
}

func TestAlertRulesPassPromtool(t *testing.T) {
	testtier.Long(t)
	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("REQUIRE_PROMTOOL") != "1" {
		t.Skip("promtool is not installed")
	}
	for verb, file := range map[string]string{"check": "alerts.yml", "test": "alerts_test.yml"} {
		if out, err := exec.Command("promtool", verb, "rules", assets+file).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}
}

// describe finds the group with the given text in the metadata of a topic, as an exporter does.
func (r *rig) describe(topic string, parameter int32, text string) (message, group *mqi.CFMsg) {
	if message = r.get(r.subscribe(topic)); message != nil {
		for _, p := range message.Params {
			group = &mqi.CFMsg{Params: p.Params}
			if found := group.Find(parameter); found != nil && found.Text() == text {
				return message, group
			}
		}
	}
	r.Fatalf("%s does not describe %s", topic, text)
	return nil, nil
}

func TestResourcePublicationsAreFoundThroughTheMetadata(t *testing.T) {
	r := newRig(t)
	r.mqsc("DEFINE QLOCAL('A/B')")
	everything := r.subscribe("#")
	topicOf := func(m *mqi.CFMsg) string { return m.Find(mqi.MQCA_TOPIC_STRING).Text() }
	_, class := r.describe("$SYS/MQ/INFO/QMGR/QM1/Monitor/METADATA/CLASSES", mqi.MQCAMO_MONITOR_CLASS, "STATQ")
	_, typ := r.describe(topicOf(class), mqi.MQCAMO_MONITOR_TYPE, "PUT")
	elements, element := r.describe(topicOf(typ), mqi.MQCAMO_MONITOR_DESC, "MQPUT/MQPUT1 count")
	if last := elements.Params[len(elements.Params)-1]; last.ID != mqi.MQCA_TOPIC_STRING {
		t.Error("the topic does not follow the elements")
	}
	data := r.subscribe(fmt.Sprintf(topicOf(elements), "A&B"))
	var total int64
	for _, want := range []int64{3, 6} {
		for range 3 {
			r.put("A/B", "")
		}
		testnet.Eventually(t, "the interval counts to add up", func() bool {
			r.clock.Advance(10 * time.Second)
			for m := r.get(data); m != nil; m = r.get(data) {
				total += m.Find(int32(element.Find(mqi.MQIAMO_MONITOR_ELEMENT).Int())).Int()
			}
			return total >= want
		})
	}
	if total != 6 {
		t.Errorf("%d puts were reported, want 6", total)
	}
	if r.get(everything) != nil {
		t.Error("a subscription to # received a system publication")
	}
}

func BenchmarkScrape50000Queues(b *testing.B) {
	r := newRig(b)
	for i := range 50_000 {
		r.mqsc(fmt.Sprintf("DEFINE QLOCAL(APP.QUEUE.%d)", i))
	}
	for b.Loop() {
		must(b, monitor.WriteMetrics(b.Context(), io.Discard, r.manager, monitor.Options{}))
	}
}
