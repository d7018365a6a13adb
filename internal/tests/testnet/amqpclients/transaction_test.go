package amqpclients_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/amqptxn"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
	"github.com/qmgrd/qmgrd/mq"
)

const defineOut = `DEFINE QLOCAL(OUT) MAXDEPTH(999999) REPLACE
SET AUTHREC PROFILE(OUT) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)`

// transacted is a client with links from Q and to OUT.
type transacted struct {
	*amqptxn.Client
	t        testing.TB
	from, to uint32
}

func (s *server) transacted() *transacted {
	s.t.Helper()
	c, err := amqptxn.Dial(s.addr)
	must(s.t, err)
	s.t.Cleanup(c.Drop)
	return &transacted{c, s.t, c.Receiver("Q"), c.Sender("OUT")}
}

func (c *transacted) move(n int) string {
	c.t.Helper()
	txn, err := c.Move(c.from, c.to, n)
	must(c.t, err)
	return txn
}

func (c *transacted) next() amqptxn.Message {
	c.t.Helper()
	m, err := c.Receive(c.from, 1)
	must(c.t, err)
	return m
}

func TestTransactionsOfOneConnectionAreIndependent(t *testing.T) {
	s := newServer(t)
	s.MQSC(defineOut)
	s.Put("Q", "1", "2", "3", "4", "5")
	c := s.transacted()
	first, second, third := c.move(2), c.move(2), c.move(1)
	must(t, c.Commit(second))
	equal(t, "after one commit", s.Drain("OUT"), []string{"3", "4"})
	must(t, c.Rollback(third))
	equal(t, "backout count", s.Get("Q").BackoutCount, int32(1))
	must(t, c.Detach(c.from)) // what the transaction has accepted stays in it
	must(t, c.Commit(first))
	equal(t, "after the last commit", []any{s.Drain("OUT"), s.Depth("Q"), s.Depth("OUT")}, []any{[]string{"1", "2"}, 0, 0})
	wantError(t, c.Commit(first), codec.UnknownTransaction)
	_, err := c.Control(codec.Composite(codec.DescDeclare, codec.Binary([]byte("global"))))
	wantError(t, err, "distributed")
	_, err = c.Control(codec.String("commit"))
	wantError(t, err, codec.DecodeError)
	for range 256 {
		c.move(0)
	}
	_, err = c.Begin()
	wantError(t, err, codec.ResourceLimitExceeded)
}

func TestATransactionEndsWithItsLinkOrConnection(t *testing.T) {
	s := newServer(t)
	s.MQSC(defineOut)
	for _, end := range []func(*transacted){
		func(c *transacted) { must(t, c.Detach(amqptxn.Coordinator)) },
		func(c *transacted) { c.Drop() },
		func(*transacted) { s.MQSC("STOP CHANNEL(AMQP) CLIENTID('*')") },
	} {
		s.Put("Q", "m")
		c := s.transacted()
		c.move(1)
		c.move(0) // its reply shows that the move has been read
		end(c)
		equal(t, "backout count", s.Get("Q").BackoutCount, int32(1))
		s.WaitDepth("OUT", 0)
	}
}

func TestATransactionWithAFailedPartCannotCommit(t *testing.T) {
	s := newServer(t)
	s.MQSC(defineOut + "\nALTER QLOCAL(OUT) MAXDEPTH(1)")
	s.Put("Q", "1", "2")
	c := s.transacted()
	wantError(t, c.Commit(c.move(2)), codec.TransactionRollback, "MQRC_Q_FULL")
	s.MQSC("ALTER QLOCAL(OUT) MAXDEPTH(9)\nALTER QMGR MAXUMSGS(2)")
	wantError(t, c.Commit(c.move(2)), codec.TransactionRollback, "MQRC_SYNCPOINT_LIMIT_REACHED")
	s.MQSC("ALTER QMGR MAXUMSGS(100)")

	txn, m := c.move(0), c.next()
	must(t, c.Detach(c.from)) // returns the message
	c.Settle(txn, m, codec.DescAccepted)
	c.Send(txn, c.to, m.Body)
	wantError(t, c.Commit(txn), codec.TransactionRollback, "a link ended")
	equal(t, "messages", []any{s.Drain("Q"), s.Depth("OUT")}, []any{[]string{"1", "2"}, 0})
}

func TestOtherOutcomesWaitForTheCommit(t *testing.T) {
	s := newServer(t)
	s.MQSC(defineOut + "\nALTER QLOCAL(Q) BOQNAME(OUT)")
	s.Put("Q", "rejected", "released")
	c := s.transacted()
	txn := c.move(0)
	c.Settle(txn, c.next(), codec.DescRejected)
	c.Settle(txn, c.next(), codec.DescReleased)
	c.move(0)
	equal(t, "before the commit", []int{len(s.Drain("Q")), s.Depth("OUT")}, []int{0, 0})
	must(t, c.Commit(txn))
	equal(t, "after it", []any{s.Get("Q").BackoutCount, s.Drain("OUT")}, []any{int32(0), []string{"rejected"}})
}

func (s *server) syncs() (n int) {
	response, err := s.HTTP().Get("http://qmgrd/metrics")
	must(s.t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must(s.t, err)
	_, line, _ := strings.Cut(string(page), "\nqmgrd_store_syncs_total")
	_, err = fmt.Sscan(line[max(0, strings.Index(line, " ")):], &n)
	must(s.t, err)
	return n
}

func TestATransactionTakesOneSync(t *testing.T) {
	s := newServer(t)
	s.MQSC(defineOut)
	const transactions = 20
	s.PutMessage("Q", numbered(0, 2*transactions)...)
	c, before := s.transacted(), s.syncs()
	for range transactions {
		must(t, c.Commit(c.move(2)))
	}
	if n := s.syncs() - before; n < transactions || n >= 2*transactions { // the store's own work can add some
		t.Errorf("%d syncs for %d transactions", n, transactions)
	}
}

// declare attaches a coordinator as handle 1, and declares transactions with the ids 1 to n.
func (r *raw) declare(n int) {
	r.frame((&codec.Attach{Name: "c", Handle: 1, Target: codec.Composite(codec.DescCoordinator)}).Encode(), nil)
	expect[*codec.Attach](r)
	expect[*codec.Flow](r)
	for i := range n {
		r.frame((&codec.Transfer{Handle: 1, DeliveryID: uint32(i)}).Encode(), codec.Describe(codec.DescValue, codec.Composite(codec.DescDeclare)))
		expect[*codec.Disposition](r)
	}
}

func TestASendIsAcceptedBeforeTheDischarge(t *testing.T) {
	r := dialRaw(newServer(t), 1)
	r.attachSender("Q")
	r.declare(1)
	r.frame((&codec.Transfer{DeliveryID: 1, State: codec.InTransaction("1", nil)}).Encode(), codec.Describe(codec.DescValue, codec.String("m")))
	equal(t, "state", expect[*codec.Disposition](r).State, codec.InTransaction("1", codec.Composite(codec.DescAccepted)))
}

func TestTransactionsHoldLittleForTheirOutcomes(t *testing.T) {
	s := newServer(t)
	const n = 1100
	messages := numbered(0, n)
	for _, m := range messages {
		m.Persistence = mq.NonPersistent
	}
	s.PutMessage("Q", messages...)
	s.MQSC("ALTER QMGR MAXUMSGS(50)")
	r := dialRaw(s, n)
	r.declare(3)
	r.attachReceiver("Q", "copy", n)
	retire := func(txn string, first, last uint32, outcome codec.Value) {
		r.frame((&codec.Disposition{IsReceiver: true, First: first, Last: last, Settled: first != last,
			State: codec.InTransaction(txn, outcome)}).Encode(), nil)
	}
	r.expectTransfers(1000)
	retire("1", 0, 0, codec.Composite(codec.DescRejected, codec.Errorf("app:error", "of any length").Encode()))
	r.expectTransfers(1)
	r.frame((&codec.Transfer{Handle: 1, DeliveryID: 3}).Encode(),
		codec.Describe(codec.DescValue, codec.Composite(codec.DescDischarge, codec.Binary([]byte("1")))))
	equal(t, "confirmation", expect[*codec.Disposition](r).State, codec.Composite(codec.DescRejected))
	expect[*codec.Disposition](r)

	retire("2", 1, 600, codec.Composite(codec.DescAccepted))
	r.expectTransfers(n - 1001)
	retire("3", 601, n-1, codec.Composite(codec.DescAccepted)) // the limit is for the two together
	wantError(t, r.expectClose(), "MQRC_SYNCPOINT_LIMIT_REACHED")
}

func TestALargeTransactionSurvivesARestart(t *testing.T) {
	testtier.Long(t)
	s := newServer(t)
	s.MQSC(defineOut)
	c := s.transacted()
	body := strings.Repeat("x", 60_000)
	for _, end := range []func(string) error{c.Rollback, c.Commit} {
		txn := c.move(0)
		for range 600 { // more than a unit of work keeps in memory
			c.Send(txn, c.to, body)
		}
		must(t, end(txn))
	}
	s.Restart()
	equal(t, "messages", []any{s.Depth("OUT"), string(s.Get("OUT").Body) == body}, []any{600, true})
}

func TestTransactionsOnAReplicatedQueueManager(t *testing.T) {
	testtier.Long(t)
	r := testnet.StartReplicated(t, "QM")
	s := serverOf(t, r.AwaitInSync())
	r.MQSC(defineOut+"\n"+setup, portOf(s.addr))
	s.Node = r.Active()
	s.PutMessage("Q", numbered(0, 2)...)
	c := s.transacted()
	must(t, c.Commit(c.move(1)))
	c.move(1)
	c.move(0)
	s.Kill()
	s.Node = r.Active()
	equal(t, "after the failover", [][]string{s.Drain("OUT"), s.Drain("Q")}, [][]string{{"0"}, {"1"}})
}

func numbered(from, n int) (list []*mq.Message) {
	for i := range n {
		list = append(list, &mq.Message{Body: []byte(strconv.Itoa(from + i)), Persistence: mq.Persistent})
	}
	return list
}

// moverVariable makes the test binary a mover for the channel at that address.
const moverVariable = "QMGRD_TEST_AMQP_MOVER"

// runMover moves messages from Q to OUT, and connects again after any error. It ends with its parent.
func runMover(addr string) {
	for parent := os.Getppid(); os.Getppid() == parent; time.Sleep(5 * time.Millisecond) {
		c, err := amqptxn.Dial(addr)
		if err != nil {
			continue
		}
		for from, to := c.Receiver("Q"), c.Sender("OUT"); err == nil; {
			var txn string
			if txn, err = c.Move(from, to, 2); err == nil {
				err = c.Commit(txn)
			}
		}
		c.Drop()
	}
	os.Exit(0)
}

func TestATransactedMoverSurvivesKills(t *testing.T) {
	testtier.Long(t)
	s := startServer(t, testnet.Options{Process: true})
	s.MQSC(defineOut)
	start := func() (kill func()) {
		mover := exec.Command(os.Args[0])
		mover.Env = append(os.Environ(), moverVariable+"="+s.addr)
		must(t, mover.Start())
		return func() {
			must(t, mover.Process.Kill())
			_ = mover.Wait() // it reports the signal
		}
	}
	killMover := start()
	defer func() { killMover() }()
	const batch = 100
	rounds, random, total, busy := 2*testnet.Rounds(t, 2, 100), testnet.Rand(t), 0, 0
	for round := range rounds {
		s.MQSC("ALTER QLOCAL(OUT) PUT(DISABLED)") // the mover rolls back until there is a backlog
		s.PutMessage("Q", numbered(total, batch)...)
		total += batch
		goal := s.Depth("OUT") + 1 + random.IntN(batch/4)
		s.MQSC("ALTER QLOCAL(OUT) PUT(ENABLED)")
		testnet.Eventually(t, "progress", func() bool { return s.Depth("OUT") >= goal })
		if s.Depth("Q") > 0 {
			busy++
		}
		if round%2 == 0 {
			s.Kill()
			s.Start()
		} else {
			killMover()
			killMover = start()
		}
	}
	for left := s.Depth("Q"); left > 0; left = s.Depth("Q") { // a slow machine may take any time, as long as the mover goes on
		testnet.Eventually(t, "progress on the backlog", func() bool { return s.Depth("Q") <= max(0, left-batch) })
	}
	s.WaitDepth("Q", 0)
	got := s.Drain("OUT")
	slices.Sort(got)
	equal(t, "all and distinct messages", fmt.Sprint(len(got), len(slices.Compact(got))), fmt.Sprint(total, total))
	t.Logf("%d messages and %d kills, %d of them with messages left to move", total, rounds, busy)
}

// Whatever a client sends to the coordinator or as a delivery state, its connection ends cleanly and leaves no unit of work.
func FuzzTransactionFrames(f *testing.F) {
	id := codec.Binary([]byte("1"))
	for _, v := range []codec.Value{codec.Composite(codec.DescDeclare), codec.Composite(codec.DescDeclare, id),
		codec.Composite(codec.DescDischarge, id, codec.Bool(true)), codec.Composite(codec.DescDischarge, codec.Int(1)),
		codec.InTransaction("1", codec.Composite(codec.DescAccepted)), codec.InTransaction("2", codec.Composite(codec.DescReleased)),
		codec.InTransaction("1", codec.Composite(codec.DescDeclared))} {
		f.Add([]byte(v), []byte(codec.InTransaction("1", nil)))
		f.Add([]byte(codec.Composite(codec.DescDeclare)), []byte(v))
	}
	server := startServer(f, testnet.Options{Embedded: true})
	server.MQSC(defineOut)
	f.Fuzz(func(t *testing.T, control, state []byte) {
		if len(control)+len(state) > 2000 {
			return
		}
		s := *server
		s.t = t
		r := dialRaw(&s, 10)
		defer r.nc.Close()
		r.attachSender("OUT")
		var frames []byte
		add := func(body codec.Value, payload []byte) {
			frames = codec.AppendFrame(frames, codec.Frame{Body: body, Payload: payload})
		}
		add((&codec.Attach{Name: "c", Handle: 1, Target: codec.Composite(codec.DescCoordinator)}).Encode(), nil)
		add((&codec.Transfer{Handle: 1}).Encode(), codec.Describe(codec.DescValue, codec.Composite(codec.DescDeclare)))
		add((&codec.Transfer{DeliveryID: 1, State: state}).Encode(), codec.Describe(codec.DescValue, codec.String("m")))
		add((&codec.Transfer{Handle: 1, DeliveryID: 2}).Encode(), codec.Describe(codec.DescValue, control))
		add((&codec.Disposition{IsReceiver: true, Settled: true, State: state}).Encode(), nil)
		add(codec.Composite(codec.DescClose), nil)
		r.write(frames)
		for {
			frame, err := r.in.Next()
			must(t, err)
			if fields := frame.Body.Fields(); fields.Descriptor == codec.DescClose {
				if report := fields.At(0).Fields(); report.Text(0) == codec.InternalError {
					t.Fatal("the connection failed with an internal error")
				}
				break
			}
		}
		out, err := server.TryMQSC("CLEAR QLOCAL(OUT)") // fails while a handle or a unit of work is left
		if err != nil {
			t.Fatal(out)
		}
	})
}
