package branches_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

type rig struct {
	*qmgrtest.Rig
	t     *testing.T
	conns map[string]*qmgr.Conn
}

func withRig(t *testing.T, steps func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		steps(&rig{qmgrtest.NewRig(t, func(o *qmgr.Options) { o.Clock = clock.Real() }), t, map[string]*qmgr.Conn{}})
	})
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) as(application string) *qmgr.Conn {
	if r.conns[application] == nil {
		c, err := r.Manager.Connect(r.t.Context(), auth.System("ann"), qmgr.ConnectOptions{ApplName: application})
		r.check(err)
		r.conns[application] = c
	}
	return r.conns[application]
}

func descriptor(topic string) *mqi.OD {
	od := mqi.DefaultOD()
	od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, topic
	return &od
}

// publish retains a publication that is not empty.
func (r *rig) publish(application, topic string, size int, edits ...func(*mqi.MD, *mqi.PMO)) {
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	if size > 0 {
		pmo.Options |= mqi.MQPMO_RETAIN
	}
	for _, edit := range edits {
		edit(&md, &pmo)
	}
	r.check(r.as(application).Put1(r.t.Context(), descriptor(topic), &md, &pmo, make([]byte, size)))
}

func (r *rig) subscribe(application, topic, durableName string) qmgr.Handle {
	sd := mqi.DefaultSD()
	sd.ObjectString, sd.SubName, sd.Options = topic, durableName, mqi.MQSO_CREATE|mqi.MQSO_MANAGED
	if durableName != "" {
		sd.Options |= mqi.MQSO_DURABLE
	}
	_, h, err := r.as(application).Subscribe(r.t.Context(), &sd, 0)
	r.check(err)
	return h
}

func (r *rig) disconnect(application string) {
	r.check(r.as(application).Disconnect(r.t.Context()))
	delete(r.conns, application)
}

func (r *rig) view(topic string) *branches.View {
	synctest.Wait()
	request := branches.Request{BranchID: pubsub.BranchID{Topic: topic, Root: topic == ""}, Limit: 20, Commands: true}
	v, err := branches.Of(r.t.Context(), r.Manager, request)
	r.check(err)
	return v
}

// match returns the view of a selection in the whole tree.
func (r *rig) match(request branches.Request) *branches.View {
	synctest.Wait()
	request.Root, request.Limit, request.Commands = true, 5, true
	v, err := branches.Of(r.t.Context(), r.Manager, request)
	r.check(err)
	return v
}

// want ignores the width of columns.
func (r *rig) want(text string, parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(regexp.MustCompile(" +").ReplaceAllString(text, " "), part) {
			r.t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func (r *rig) applyRemedy(topic string) {
	for _, command := range r.view(topic).Remedies[0].Commands {
		r.OK(command)
	}
}

func (r *rig) findings() string {
	return fmt.Sprint((&diagnosis.Examiner{Manager: r.Manager}).Examine(context.Background(), nil, true))
}

func TestRetainedBranchIsClearedAndKeepsItsSubscription(t *testing.T) {
	withRig(t, func(r *rig) {
		r.OK("DEFINE SUB(AUDIT) TOPICSTR('orders/#') DESTCLAS(MANAGED)")
		for i := range 300 {
			r.publish("batch", fmt.Sprintf("orders/%d/state", i), 200)
		}
		time.Sleep(10 * time.Hour)
		r.want(r.view("orders").Text(0), "orders/+/state (300) 600 0 300 59 KiB 0 0 retained batch\n",
			"300 retained publications, 1 durable subscription, 0 unused",
			"Removes 300 retained publications (59 KiB) from 'orders/+/state' of batch on QM1")
		r.want(r.view("").Text(0), "orders/+/state 601 0 300 59 KiB 1 0 retained batch\n")
		r.want(r.findings(), "batch has added 600 topics to orders/+/state, the last 10h0m0s ago; the branch is kept mainly by retained")
		r.applyRemedy("orders")
		r.want(r.view("orders").Text(0), "1 durable subscription, 300 unused", "300 unused topics from 'orders/#' on QM1 and 0 from the rest")
		r.applyRemedy("orders")
		time.Sleep(20 * time.Second)
		r.want(r.view("orders").Text(0), "1 topic: 1 durable subscription", "discards 300 waiting messages")
	})
}

func TestAClearSparesOtherApplicationsAndOtherForms(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("tracker", "fleet/config/tax", 1)
		r.publish("depot", "fleet/spare/status", 1)
		for i := range 300 {
			r.publish("tracker", fmt.Sprintf("fleet/%d/status", i), 2)
		}
		r.publish("depot", "fleet/7/status", 1)
		r.want(r.view("fleet").Text(0), "fleet/config/tax 2 2 1 1 B 0 0 retained tracker", "Removes 299 retained publications (598 B)",
			"Remedy: CLEAR TOPICSTR('fleet/+/status') CLRTYPE(RETAINED) APPLNAME('tracker')", "This leaves 3 retained publications")
		r.applyRemedy("fleet")
		if v := r.view("fleet"); v.Total.Retained != 3 || r.view("fleet/7").Total.Retained != 1 {
			t.Error(v.Text(0))
		}
	})
}

func TestLongerTopicStringsDoNotHideALeak(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("settings", "ship/config/eu/north", 1)
		for i := range 30 {
			r.publish("tracker", fmt.Sprint("ship/", i), 0)
			r.publish("tracker", fmt.Sprintf("ship/%d/status", i), 1)
			r.publish("tracker", fmt.Sprintf("cars/%d/status", i), 1)
			r.publish("tracker", fmt.Sprintf("cars/%d/events/start", i), 0)
			r.publish("tracker", fmt.Sprintf("cars/%d/fuel", i), 1)
			r.publish("tracker", fmt.Sprintf("cars/%d/speed", i), 1)
		}
		r.want(r.view("").Text(0), "ship/+/+ 60 60 30 30 B 0 0 retained tracker", "ship/config/eu/north 4 4 1")
		r.want(r.view("cars").Text(0), "Removes 90 retained publications (90 B) from 'cars/+/+' of tracker")
	})
}

func TestABranchOfAFewRowsOffersItsFirstAndSaysHowToSelectAll(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 3 {
			r.publish("tracker", fmt.Sprintf("ship/%d/status", i), 1)
		}
		r.want(r.view("ship").Text(0), "Remedy: CLEAR TOPICSTR('ship/0/status')", "This leaves 2 retained", "--match 'ship/+/status'")
		r.want(r.view("ship/1/status").Text(0), "Remedy: CLEAR TOPICSTR('ship/1/status') CLRTYPE(RETAINED)\n")
		r.publish("port", "ship/3/status", 1)
		r.want(r.match(branches.Request{Match: "ship/+/status"}).Text(0), "Removes 4 retained", "from tracker, port:",
			"Matches 'ship/3/status'")
	})
}

func TestGrowthIsCountedWholeAndTheLargestComesFirst(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 100 {
			r.publish("photo-cache", fmt.Sprint("photos/", i), 50_000)
		}
		for i := range 6000 {
			r.publish("fleet-app", fmt.Sprintf("fleet/truck%d/trip%d", i%300, i), 0)
		}
		r.want(r.view("fleet").Text(0), "fleet/+/+ (300) 6,300 6,300 0 0 B 0 6,000 treelife fleet-app\n")
		time.Sleep(20 * time.Minute)
		r.want(r.view("").Text(0), "BY\nphotos/+ 101 0 100 4.8 MiB 0 0 retained photo-cache\nfleet/+/+ 6,301 0 0 0 B 0 6,000 treelife fleet-app\n")
		r.want(r.findings(), "fleet Growing fleet-app has added 6301 topics")
	})
}

func TestTopReportsOnlyGrowthThatMatters(t *testing.T) {
	withRig(t, func(r *rig) {
		publish := func(application, prefix string, count, size int) {
			for i := range count {
				r.publish(application, fmt.Sprint(prefix, i), size)
			}
		}
		lacks := func(text string) {
			t.Helper()
			if got := r.findings(); strings.Contains(got, text) {
				t.Errorf("%q in %s", text, got)
			}
		}
		publish("settings", "config/", 100, 1)
		r.want(r.findings(), "settings has added 101 topics")
		time.Sleep(11 * time.Minute)
		lacks("settings")

		publish("prices", "shop/price/", 300, 1)
		publish("stock", "stock/", 100, 1)
		publish("leak", "shop/session/", 11_000, 0)
		r.want(r.findings(), "leak has added 11001 topics to shop/+/+", "prices has added 302 topics to shop, the last 0s ago; run")
		lacks("stock")
	})
}

func TestFoldingHidesNoOutlierAndNoApplication(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 120 {
			r.publish("one", fmt.Sprint("t/a", i), 0)
			r.publish("one", fmt.Sprint("t/big/deep/", i), 0)
			r.publish("two", fmt.Sprint("t/b", i%30), 0)
		}
		r.publish("one", "t/big/other", 0)
		r.publish("three", "t/alone", 0)
		r.want(r.view("t").Text(0), "t/big/+/+ 123", "t/+ (120) 120", "t/+ (30) 30", "t/alone 1", "Most of 't/big' is in 't/big/deep'")
		r.publish("one", "t/a1", 1)
		r.publish("two", "t/b1", 1)
		r.want(r.view("t").Text(0), "This leaves 2 retained publications")
	})
}

func TestRemediesTouchOnlyWhatKeepsTheBranch(t *testing.T) {
	withRig(t, func(r *rig) {
		r.OK("DEFINE SUB(FEED) TOPICSTR('d/feed') DEST(SYSTEM.DEFAULT.LOCAL.QUEUE)")
		r.subscribe("present", "d/open", "open")
		queue := mqi.DefaultOD()
		queue.ObjectName = "SYSTEM.DEFAULT.LOCAL.QUEUE"
		destination, err := r.as("gone").Open(t.Context(), &queue, mqi.MQOO_OUTPUT)
		r.check(err)
		sd := mqi.DefaultSD()
		sd.ObjectString, sd.SubName, sd.Options = "d/provided", "provided", mqi.MQSO_CREATE|mqi.MQSO_DURABLE
		_, _, err = r.as("gone").Subscribe(t.Context(), &sd, destination)
		r.check(err)
		r.subscribe("gone", "d/#", "above")
		r.subscribe("gone", "d/1", "it's")
		r.subscribe("gone", "d/2", "a\u202eb")
		r.disconnect("gone")
		remedy := r.match(branches.Request{Match: "d/#"}).Remedies[0]
		r.want(remedy.Effect, "Removes 2 durable subscriptions", "They are those of gone.", "It spares 4 of the row")
		for _, command := range remedy.Commands {
			r.OK(command)
		}
		r.want(r.view("d").Summary, "4 durable subscriptions, 2 unused")

		r.subscribe("listener", "n/1", "")
		r.subscribe("listener", "n/2", "")
		r.publish("earlier", "p/1", 0)
		_, err = r.as("holder").Open(t.Context(), descriptor("p/1"), mqi.MQOO_OUTPUT)
		r.check(err)
		for branch, application := range map[string]string{"n": "listener", "p": "holder"} {
			r.want(r.view(branch).Text(0), "by ending 1 connection of "+application+", with")
			r.applyRemedy(branch)
			r.want(r.view(branch).Summary, "mainly by TREELIFE")
		}

		for _, topic := range []string{"w/+", "w/#", "w/a\nDELETE QLOCAL(Q)", "w/\x1b[2J"} {
			r.publish("\x1b", topic+"/x", 1)
			if v := r.view(topic); len(v.Remedies[0].Commands) > 0 || strings.Contains(v.Text(0), "\x1b") || strings.Contains(v.Text(0), "\nDEL") {
				t.Errorf("%q: %q", topic, v.Text(0))
			}
		}
	})
}

func TestViewFitsANarrowTerminal(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("an-application-with-a-name", "warehouse-north-east/aisle-number-seventeen/temperature", 10)
		text := r.view("").Text(80)
		r.want(text, "warehouse-north-east/aisle-number-seventeen/temperature\n", "kept by retained, added by an-application-with-a-name\n")
		for line := range strings.SplitSeq(text, "\n") {
			if len(line) > 80 && !strings.HasPrefix(line, "Remedy: ") {
				t.Errorf("%q is too wide", line)
			}
		}
	})
}

func TestManyClientsLeakAsOne(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("settings", "meters/config", 1)
		for i := range 700 {
			r.publish(fmt.Sprint("meter-", i), fmt.Sprintf("meters/%d/kwh", i), 1)
			r.publish(fmt.Sprint("lamp-", i), fmt.Sprint(i, "/state"), 1)
			r.disconnect(fmt.Sprint("meter-", i))
			r.disconnect(fmt.Sprint("lamp-", i))
		}
		time.Sleep(time.Hour)
		r.want(r.findings(), "meters Growing 701 clients, such as meter-0, have added 1402 topics to meters/+/kwh",
			"(root) Growing 700 clients, such as lamp-0, have added 1400 topics to +/state (such as ")
		v := r.view("meters")
		r.want(v.Text(0), "meters/+/kwh (700) 1,400", "meters/config 1", "Remedy: CLEAR TOPICSTR('meters/+/kwh') CLRTYPE(RETAINED)\n",
			"The topics are from 700 clients, such as meter-0,")
		if len(v.Rows) != 2 || strings.Contains(v.Text(0), "spare") {
			t.Error(v.Text(0))
		}
		r.want(r.view("").Text(0), "+/state (700) 1,400", "--match '+/state' --kept-by retained --remedy")

		for i := range 1000 {
			r.publish("leak", fmt.Sprintf("meters/big/%d", i), 1)
		}
		r.want(r.findings(), "leak has added 1001 topics", "701 clients, such as meter-0, have added 1402 topics")
		r.want(r.view("meters").Text(0), "meters/big/+ 1,001", "meters/+/kwh (700)")
	})
}

func TestAFewApplicationsKeepTheirRowsAndMakeNoCrowd(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 40 * 5 {
			r.publish(fmt.Sprint("app", i%40), fmt.Sprintf("t/%d/%d", i%40, i), 1)
		}
		if v := r.view("t"); len(v.Rows) != 21 || strings.Contains(r.findings(), "Growing") {
			t.Error(v.Text(0), r.findings())
		}
	})
}

func TestClientsWithOneTopicEachShareARow(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 30 {
			r.publish(fmt.Sprint("tank-", i), fmt.Sprint("tanks/", i), 1)
			r.publish(fmt.Sprint("pump-", i), fmt.Sprintf("pumps/%d/speed", i), 1)
		}
		for _, branch := range []string{"tanks", "pumps"} {
			if v := r.view(branch); len(v.Rows) != 1 || v.Rows[0].Branches != 30 {
				t.Error(v.Text(0))
			}
		}
	})
}

func TestALeakOnTheFirstLevelHasARemedy(t *testing.T) {
	withRig(t, func(r *rig) {
		apply := func(match, effect string) {
			t.Helper()
			remedy := r.match(branches.Request{Match: match}).Remedies[0]
			r.want(remedy.Effect, effect)
			for _, command := range remedy.Commands {
				r.OK(command)
			}
		}
		r.publish("shop", "fx/yen", 1)
		for i := range 300 {
			r.publish("shop", fmt.Sprintf("cart.%d.total", i), 1)
		}
		v := r.view("")
		r.want(v.Text(0), "\n+ (301) 302", "'+' stands for 301 branches such as 'cart.", "Give --match a pattern")
		if v.Rows[0].Selection != nil {
			t.Errorf("the row + selects %+v", v.Rows[0].Selection)
		}
		r.want(r.findings(), "topics to the first level (such as cart.", "; run qmgrd topics")
		r.subscribe("audit", "cart.audit", "audit")
		r.disconnect("audit")
		r.publish("shop", "cart.settings", 1)
		apply("cart.*.total", "Removes 300 retained publications (300 B) from 'cart.*.total' on QM1")
		apply("cart.*.total", "Removes 300 unused topics")
		apply("basket*", "No topic matches 'basket*'")

		for i := range 30 {
			r.publish("shop", fmt.Sprint(i, "/state"), 1)
			r.subscribe("shop", fmt.Sprint("reply.", i), fmt.Sprint("R", i))
		}
		r.disconnect("shop")
		apply("+/state", "Removes 30 retained publications")
		apply("reply.*", "Removes 30 durable subscriptions")
		if r.view("fx").Total.Retained != 1 || r.view("cart.audit").Total.Durable != 1 || r.view("").Total.Retained != 2 {
			t.Error(r.view("").Text(0))
		}
	})
}

func TestABadSelectionIsRefused(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("shop", "a*/b", 1)
		root, branch := pubsub.BranchID{Root: true}, pubsub.BranchID{Topic: "a*"}
		for request, want := range map[branches.Request]string{
			{BranchID: root, Match: ".total"}:    "use '*.total'",
			{BranchID: root, Match: "a%b*"}:      "'%' is followed by",
			{BranchID: root, KeptBy: "treelife"}: "use retained, durable",
			{BranchID: branch, Match: "#"}:       "outside the branch",
			{BranchID: branch, Match: "a*/b?"}:   "outside the branch",
			{BranchID: branch, Match: "a*b/+"}:   "outside the branch",
		} {
			request.Limit = 1
			_, err := branches.Of(t.Context(), r.Manager, request)
			r.want(fmt.Sprint(err), want)
		}
		if reply := r.Command("CLEAR TOPICSTR('#') CLRTYPE(RETAINED) APPLNAME(' ')"); reply.CC == 0 || r.view("").Total.Retained != 1 {
			t.Errorf("a blank APPLNAME: %s", qmgrtest.ReplyText(reply))
		}
	})
}

func TestTheExampleOfALeakIsNotAFixedName(t *testing.T) {
	withRig(t, func(r *rig) {
		r.publish("shop", "config", 1)
		for i := range 25 {
			r.publish("shop", fmt.Sprintf("cart.%d.total", i), 1)
		}
		r.want(strings.Join(r.view("").Advice, " "), "such as 'cart.")
	})
}
