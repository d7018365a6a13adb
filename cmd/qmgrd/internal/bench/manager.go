package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/client/local"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

const applName = "qmgrd bench"

// manager is the queue manager at one end of a run.
type manager struct {
	name    string
	options mq.Options
	given   string      // the name or context by which a command reaches it
	control *connection // for inquiries and the run's objects; nil for a context
	admin   *api.Client // nil with --connect
	socket  string      // blank unless it is local

	stderr        io.Writer
	down, wasDown atomic.Bool
}

// named says where an error occurred.
func (m *manager) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("on %s: %w", m.name, err)
}

// noteOutage records the result of an attempt to reconnect, and tells the user of the first failure of an outage.
func (m *manager) noteOutage(err error) {
	m.wasDown.Store(true)
	known := m.down.Swap(err != nil)
	if err != nil && !known {
		fmt.Fprintf(m.stderr, "note: the connection to %s is broken; reconnecting until --wait has passed\n", m.name)
	}
}

// answers reports whether a queue manager is running. A request to a context finds that out for itself.
func (m *manager) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	return m.control == nil || m.control.Backout(ctx) == nil
}

// reach finds a local queue manager or a context. client is used instead if it has an address.
func (s *session) reach(ctx context.Context, qm string, client mq.Options) (m *manager, err error) {
	m = &manager{given: qm, options: client, stderr: s.e.Stderr}
	if client.Addr == "" {
		if m.admin, err = cli.Reach(s.data, qm); err != nil {
			return nil, err
		}
		if contexts.Selects(qm) {
			m.name = m.admin.QM
			return m, nil
		}
		m.socket = paths.Socket(paths.Locate(s.data, qm), qm)
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, _, err := local.Dial(ctx, m.socket, os.Getpid())
			return conn, err
		}
		conn, err := paths.DialSocket(ctx, m.socket) // for the usual error if the queue manager does not run
		if err != nil {
			return nil, cli.Unreachable(qm, err)
		}
		conn.Close()
		m.options = mq.Options{Addr: local.Addr, Channel: local.Channel, QueueManager: qm, Dial: dial}
	}
	if m.control, err = m.connect(ctx, func() {}); err != nil {
		return nil, err
	}
	s.controls = append(s.controls, m.control)
	m.name = m.control.QueueManager()
	return m, nil
}

// queueInfo has the attributes of a queue, with the names and values of MQSC.
type queueInfo struct {
	Type, Target, TargType, RName, RQMName, XmitQ string
	Trigger, StreamQ, QSGDisp                     string
	Cluster, ClusNL                               string
	IPProcs, CurDepth, MaxDepth, MaxMsgL          int

	name string // after resolving an alias
}

// describe returns the attributes of a queue, or of its target if it is an alias.
func (m *manager) describe(ctx context.Context, name string) (queueInfo, error) {
	read := m.inquire
	if m.control == nil {
		read = m.display
	}
	info, err := read(ctx, name)
	if err == nil && info.Type == "QALIAS" {
		if info.TargType == "TOPIC" {
			return info, errors.New("it is an alias of a topic")
		}
		name = info.Target
		info, err = read(ctx, name)
	}
	info.name = name
	return info, err
}

func (m *manager) display(ctx context.Context, name string) (queueInfo, error) {
	rows, err := api.Display[queueInfo](ctx, m.admin, mqsc.JSONCommand{Qualifier: "queue", Name: name, ResponseParameters: []string{"all"}})
	if err != nil {
		return queueInfo{}, err
	}
	if len(rows) != 1 {
		return queueInfo{}, &mq.Error{Op: "DISPLAY QUEUE", Object: name, Code: mq.Failed, Reason: mq.UnknownObject}
	}
	return rows[0], nil
}

var queueTypes = map[int]string{mqi.MQQT_LOCAL: "QLOCAL", mqi.MQQT_ALIAS: "QALIAS", mqi.MQQT_REMOTE: "QREMOTE",
	mqi.MQQT_CLUSTER: "QCLUSTER"}

func (m *manager) inquire(ctx context.Context, name string) (queueInfo, error) {
	q, err := m.control.OpenWith(ctx, name, mq.InquireMode, mq.OpenOptions{DynamicName: dynamicName})
	if err != nil {
		return queueInfo{}, err
	}
	if q.Name() != name {
		return queueInfo{}, errors.Join(fmt.Errorf("%s is a model queue", name), q.Delete(ctx, true))
	}
	a, err := q.Inquire(ctx, mq.QType, mq.BaseObject, mqi.MQIA_BASE_TYPE, mqi.MQCA_REMOTE_Q_NAME, mqi.MQCA_REMOTE_Q_MGR_NAME,
		mq.TriggerControl, mqi.MQCA_STREAM_QUEUE_NAME, mq.OpenInputCount, mq.CurrentDepth, mq.MaxDepth, mq.MaxMsgLength,
		mqi.MQCA_CLUSTER_NAME, mqi.MQCA_CLUSTER_NAMELIST, mqi.MQIA_QSG_DISP, mqi.MQCA_XMIT_Q_NAME)
	if errors.Is(err, mq.Reason(mqi.MQRC_SELECTOR_NOT_FOR_TYPE)) {
		err = nil
	}
	info := queueInfo{Type: queueTypes[a.Int(mq.QType)], Target: a.Text(mq.BaseObject), RName: a.Text(mqi.MQCA_REMOTE_Q_NAME),
		RQMName: a.Text(mqi.MQCA_REMOTE_Q_MGR_NAME), StreamQ: a.Text(mqi.MQCA_STREAM_QUEUE_NAME), IPProcs: a.Int(mq.OpenInputCount),
		CurDepth: a.Int(mq.CurrentDepth), MaxDepth: a.Int(mq.MaxDepth), MaxMsgL: a.Int(mq.MaxMsgLength),
		Cluster: a.Text(mqi.MQCA_CLUSTER_NAME), ClusNL: a.Text(mqi.MQCA_CLUSTER_NAMELIST), XmitQ: a.Text(mqi.MQCA_XMIT_Q_NAME)}
	if a.Int(mqi.MQIA_QSG_DISP) == mqi.MQQSGD_SHARED {
		info.QSGDisp = "shared"
	}
	if a.Int(mq.TriggerControl) == mqi.MQTC_ON {
		info.Trigger = "yes"
	}
	if a.Int(mqi.MQIA_BASE_TYPE) == mqi.MQOT_TOPIC {
		info.TargType = "TOPIC"
	}
	return info, errors.Join(err, q.Close(ctx))
}
