package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// In these parts a flow with default settings drains a queue. The peers do the least work of the same kind.

const (
	withMove   = "qmgrd-move"
	withOneKey = "qmgrd-one-key"
	withCopy   = "qmgrd-copy"
)

// documents is the number of large messages in a sample. An item is one of their order lines.
const documents = 20

const (
	copyXML  = "SET OutputRoot = InputRoot; SET OutputRoot.XMLNSC.order.status = 'seen';"
	copyJSON = "SET OutputRoot = InputRoot; SET OutputRoot.JSON.Data.status = 'seen';"
)

// flowWork is a COMPUTE node with its input.
type flowWork struct {
	row, domain, statements string
	body                    string
	persistent              bool
	inputs, outputs, items  int
	wanted                  string // a text in the first output
}

func repeated(n int, separator string, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, separator)
}

func xmlLine(i int) string {
	return fmt.Sprintf("<line><sku>S%d</sku><name>Käse %d</name><qty>%d</qty><price>%d.25</price></line>", i, i, i%7+1, i%90)
}

func xmlOrder(lines int) string { return "<order>" + repeated(lines, "", xmlLine) + "</order>" }

func jsonOrder(lines int) string {
	return `{"line":[` + repeated(lines, ",", func(i int) string {
		return fmt.Sprintf(`{"sku":"S%d","name":"Käse %d","qty":%d,"price":%d.25}`, i, i, i%7+1, i%90)
	}) + "]}"
}

// xmlDeliveries has deliveries of four lines. Each refers to a customer, of whom there is one for every five deliveries.
func xmlDeliveries(lines int) string {
	customers := lines / 20
	return "<order>" + repeated(customers, "", func(i int) string {
		return fmt.Sprintf("<customer><id>C%d</id><name>Name %d</name></customer>", i, i)
	}) + repeated(lines/4, "", func(i int) string {
		return fmt.Sprintf("<delivery><to>C%d</to>%s</delivery>", i*7%customers, repeated(4, "", xmlLine))
	}) + "</order>"
}

// documentWork returns work on large XML messages.
func (t *trial) documentWork(row, statements, body, wanted string) flowWork {
	return flowWork{row: row, domain: "XMLNSC", statements: statements, body: body, wanted: wanted,
		inputs: documents, outputs: documents, items: documents * t.items}
}

// defineFlow starts a queue manager with a stopped flow F from queue IN to queue OUT.
func (t *trial) defineFlow(domain, statements string) (*qmgrdConn, error) {
	c, err := t.startQmgrd(qmgrdName)
	if err != nil {
		return nil, err
	}
	source := "CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN " + statements + " RETURN TRUE; END; END MODULE;"
	file := filepath.Join(t.dir, "m.esql")
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		return nil, err
	}
	t.markIdle()
	err = c.peer.mqsc("ALTER QMGR MAXUMSGS(999999999)", "DEFINE QLOCAL(OUT) LIKE(IN)",
		"DEFINE ESQL(M) SRCFILE('"+file+"')", "DEFINE FLOW(F)",
		"DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN) DOMAIN("+domain+")", "DEFINE FNODE(C) FLOW(F) NTYPE(COMPUTE) MODULE('M')",
		"DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)", "DEFINE FWIRE(F) FROM(I) TO(C)", "DEFINE FWIRE(F) FROM(C) TO(O)")
	return c, err
}

// runFlow times a flow, or MOVE QLOCAL if that is the peer.
func (t *trial) runFlow(w flowWork) error {
	c, err := t.defineFlow(w.domain, w.statements)
	if err != nil {
		return err
	}
	putter, err := c.peer.Connect()
	if err != nil {
		return err
	}
	err = putter.(*qmgrdConn).putAll("IN", w.inputs, []byte(w.body), w.persistent)
	putter.Close() // MOVE QLOCAL refuses queues that are open
	if err != nil {
		return err
	}
	command := "START FLOW(F)"
	if t.peer == withMove {
		command, w.wanted = "MOVE QLOCAL(IN) TOQLOCAL(OUT)", w.body
	}
	work := func() error {
		if err := c.peer.mqsc(command); err != nil {
			return err
		}
		return cmp.Or(c.depth("OUT").await(w.outputs), c.peer.mqsc("STOP FLOW(F) IGNSTATE(YES)")) // that waits for the last commit
	}
	return t.timed(w.row, w.items, work, func() error {
		return cmp.Or(exactly(w.outputs, c.depth("OUT")), c.checkOutput(w.wanted))
	})
}

func (c *qmgrdConn) checkOutput(wanted string) error {
	q, err := c.c.Open(bg, "OUT", mq.BrowseMode)
	if err != nil {
		return err
	}
	for m, err := range q.Browse(bg, mq.GetOptions{}) {
		if err == nil && !bytes.Contains(m.Body, []byte(wanted)) {
			err = fmt.Errorf("the output %.200q lacks %q", m.Body, wanted)
		}
		return err
	}
	return fmt.Errorf("there is no output with %q", wanted)
}

func (t *trial) flowBacklog(persistent bool) error {
	row := "flow, nonpersistent backlog"
	if persistent {
		row = "flow, persistent backlog"
	}
	return t.runFlow(flowWork{row: row, domain: "XMLNSC", statements: copyXML, body: xmlOrder(2), persistent: persistent,
		inputs: t.items, outputs: t.items, items: t.items, wanted: "<status>seen"})
}

// flowIdle times single persistent messages, from their put until their output has been got.
func (t *trial) flowIdle() error {
	c, err := t.defineFlow("XMLNSC", copyXML)
	if err != nil {
		return err
	}
	q, err := c.c.Open(bg, "OUT", mq.InputShared)
	if err = cmp.Or(err, c.peer.mqsc("START FLOW(F)")); err != nil {
		return err
	}
	times, body := make([]time.Duration, t.items), []byte(xmlOrder(2))
	for i := range times {
		time.Sleep(idlePause)
		began := time.Now()
		if err := c.Put("IN", body, true); err != nil {
			return err
		}
		_, err := q.Get(bg, mq.GetOptions{Wait: stallLimit, Syncpoint: true})
		times[i] = time.Since(began)
		if err := cmp.Or(err, c.c.Commit(bg)); err != nil {
			return err
		}
	}
	t.record("flow, idle", metricP50, "ms", percentile(times, 50).Seconds()*1000)
	t.record("flow, idle", metricP99, "ms", percentile(times, 99).Seconds()*1000)
	return exactly(0, c.depth("OUT"))
}

func (t *trial) flowLookup() error {
	key, keys := "{l.sku}", t.items
	if t.peer == withOneKey {
		key, keys = "only", 1
	}
	statements := "FOR l AS InputRoot.XMLNSC.order.line[] DO SET Environment.seen." + key + " = l.qty; END FOR;" +
		"SET OutputRoot.XMLNSC.n = CARDINALITY(Environment.seen.*[]);"
	return t.runFlow(t.documentWork("flow, lookup table", statements, xmlOrder(t.items), fmt.Sprintf("<n>%d</n>", keys)))
}

func (t *trial) flowXML() error {
	w := t.documentWork("flow, copy of XML", copyXML, xmlOrder(t.items), "<status>seen")
	if t.peer == "xmllint" {
		return t.filter(w, "</order>", "xmllint", "-")
	}
	return t.runFlow(w)
}

func (t *trial) flowJSON() error {
	w := t.documentWork("flow, copy of JSON", copyJSON, jsonOrder(t.items), `"status":"seen"`)
	w.domain = "JSON"
	if t.peer == "jq" {
		return t.filter(w, w.wanted, "jq", "-c", `.status = "seen"`)
	}
	return t.runFlow(w)
}

// filter times a program that runs once for each input.
func (t *trial) filter(w flowWork, wanted string, argv ...string) error {
	return t.timed(w.row, w.items, func() error {
		for range w.inputs {
			cmd := exec.Command(argv[0], argv[1:]...)
			cmd.Stdin = strings.NewReader(w.body)
			out, err := cmd.Output()
			if err != nil || !bytes.Contains(out, []byte(wanted)) {
				return fmt.Errorf("%s printed %.200q: %v", argv[0], out, err)
			}
			t.endedCPU += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			t.endedRSS = float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024
		}
		return nil
	}, nil)
}

// besideCopy times some work, or a copy of its input if that is the peer.
func (t *trial) besideCopy(w flowWork) error {
	if t.peer == withCopy {
		w.statements, w.wanted = copyXML, "<status>seen"
	}
	return t.runFlow(w)
}

func (t *trial) flowString() error {
	return t.besideCopy(t.documentWork("flow, a long string", `DECLARE s CHARACTER '';
		FOR l AS InputRoot.XMLNSC.order.line[] DO
			SET s = s || l.sku || ';' || l.name || ';' || l.qty || ';' || CAST(CAST(l.price AS DECIMAL) * 2 AS CHARACTER) || '|';
		END FOR;
		SET OutputRoot.BLOB.BLOB = CAST(s AS BLOB CCSID 1208);`, xmlOrder(t.items), "|S1;Käse 1;2;2.50|"))
}

func (t *trial) flowSelect() error {
	return t.besideCopy(t.documentWork("flow, nested SELECTs", `SET OutputRoot.XMLNSC.all.delivery[] = SELECT
		THE (SELECT ITEM c.name FROM InputRoot.XMLNSC.order.customer[] AS c WHERE c.id = d.to) AS name,
		(SELECT l.sku, l.price FROM d.line[] AS l WHERE CAST(l.qty AS INTEGER) > 1) AS line[]
		FROM InputRoot.XMLNSC.order.delivery[] AS d;`, xmlDeliveries(t.items), "<name>Name 0</name><line><sku>S1</sku>"))
}

func (t *trial) flowSplit() error {
	w := t.documentWork("flow, split with PROPAGATE", `FOR l AS InputRoot.XMLNSC.order.line[] DO
			SET OutputRoot.MQMD = InputRoot.MQMD; SET OutputRoot.XMLNSC.line = l; PROPAGATE;
		END FOR; RETURN FALSE;`, xmlOrder(t.items), xmlLine(0))
	w.outputs = w.items
	if t.peer == withMove {
		w.body, w.inputs = xmlLine(0), w.items
	}
	return t.runFlow(w)
}
