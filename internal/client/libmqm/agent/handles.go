package agent

import (
	"cmp"
	"maps"
	"sync"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// maxMessageHandles bounds the memory of a program that never deletes its message handles.
const maxMessageHandles = 1 << 20

// messageHandle holds the properties of one message.
type messageHandle struct {
	hconn    int32 // or MQHC_UNASSOCIATED_HCONN
	validate bool
	props    *mqi.Props
	fields   map[string]mqi.PropValue // the Root.MQMD properties that the program has set
	md       *abi.MQMD                // of the message that was got or put with this handle
	setLast  map[string]bool          // the fields that the program has set since md; for the others, MQINQMP reads md
}

// messageHandles are those of the whole program. Their calls need no queue manager, and do not wait for a connection.
type messageHandles struct {
	mu   sync.Mutex
	all  map[int64]*messageHandle
	last int64
}

var propertyCalls = map[verb]func(*messageHandle, *request) error{
	verbSetMP: (*messageHandle).set,
	verbInqMP: (*messageHandle).inquire,
	verbDltMP: (*messageHandle).delete,
	verbMHBuf: (*messageHandle).toBuffer,
	verbBufMH: (*messageHandle).fromBuffer,
}

func (m *messageHandles) run(r *request) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.verb == verbCrtMH {
		return m.create(r)
	}
	hmsg := r.next()
	h, _ := m.find(r.hconn, hmsg.number())
	if h == nil {
		return failure(mqi.MQRC_HMSG_ERROR)
	}
	if r.verb != verbDltMH {
		return propertyCalls[r.verb](h, r)
	}
	var dmho abi.MQDMHO
	if r.structure(&dmho); dmho.Options != 0 {
		return failure(mqi.MQRC_OPTIONS_ERROR)
	}
	delete(m.all, hmsg.number())
	writeHandle(hmsg, mqi.MQHM_UNUSABLE_HMSG)
	return nil
}

func writeHandle(a argument, hmsg int64) { a.write(native.AppendUint64(nil, uint64(hmsg))) }

func (m *messageHandles) create(r *request) error {
	var cmho abi.MQCMHO
	switch r.structure(&cmho); {
	case cmho.Options&^(mqi.MQCMHO_NO_VALIDATION|mqi.MQCMHO_VALIDATE) != 0, several(cmho.Options):
		return failure(mqi.MQRC_OPTIONS_ERROR)
	case len(m.all) == maxMessageHandles:
		return failure(mqi.MQRC_HANDLE_NOT_AVAILABLE)
	}
	m.last++
	m.all[m.last] = &messageHandle{hconn: r.hconn, validate: cmho.Options != mqi.MQCMHO_NO_VALIDATION, props: &mqi.Props{},
		fields: map[string]mqi.PropValue{}, setLast: map[string]bool{}}
	writeHandle(r.next(), m.last)
	return nil
}

// find returns nil and no error for the values that mean no handle. The caller holds mu.
func (m *messageHandles) find(hconn int32, hmsg int64) (*messageHandle, error) {
	switch h := m.all[hmsg]; {
	case hmsg == mqi.MQHM_NONE, hmsg == mqi.MQHM_UNUSABLE_HMSG:
		return nil, nil
	case h != nil && (h.hconn == hconn || h.hconn == mqi.MQHC_UNASSOCIATED_HCONN):
		return h, nil
	}
	return nil, failure(mqi.MQRC_HMSG_ERROR)
}

func (m *messageHandles) deleteAll(hconn int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.all, func(_ int64, h *messageHandle) bool { return h.hconn == hconn })
}

// forGet returns the handle that is to get a message's properties, or nil.
func (m *messageHandles) forGet(hconn int32, gmo *abi.MQGMO) (*messageHandle, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, err := m.find(hconn, gmo.MsgHandle)
	if rc := (mqi.PropControl{Options: gmo.Options, Handle: h != nil}).Check(); rc != 0 {
		return nil, failure(rc)
	}
	return h, err
}

// describeGet takes the input fields of a get without an MQMD from its message handle. Without either, any message matches.
func (m *messageHandles) describeGet(hconn int32, g *getting) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, err := m.find(hconn, g.gmo.MsgHandle)
	if h == nil {
		return err
	}
	h.applyTo(&g.md)
	return nil
}

// notePut gives the NewMsgHandle of a successful put the descriptor of its message.
func (m *messageHandles) notePut(hconn int32, p *putting, reply *wire.PutReply) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, _ := m.find(hconn, p.pmo.NewMsgHandle)
	if h == nil {
		return
	}
	clear(h.setLast)
	h.md = new(fullMD())
	setMD(h.md, &p.MD)
	setFormat(h.md, &p.unwrapped)
	if reply != nil {
		setPutOutput(h.md, &reply.MD)
	}
}

// fill replaces a handle's content. The message has been got, so its error is a warning.
func (m *messageHandles) fill(h *messageHandle, md abi.MQMD, encoded string) error {
	props, err := mqi.DecodeProps([]byte(encoded))
	m.mu.Lock()
	defer m.mu.Unlock()
	h.props, h.md = mqi.NewProps(props), &md
	clear(h.fields)
	if err != nil {
		return warning(mqi.MQRC_MSG_HANDLE_COPY_FAILURE)
	}
	return nil
}

// compose sets the descriptor and the data that a put sends, from the program's and from its message handles.
func (m *messageHandles) compose(hconn int32, s charsets, p *putting) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	original, err1 := m.find(hconn, p.pmo.OriginalMsgHandle)
	fresh, err2 := m.find(hconn, p.pmo.NewMsgHandle)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	md := &p.md
	if !p.mdOut.present || p.pmo.Options&mqi.MQPMO_MD_FOR_OUTPUT_ONLY != 0 {
		if md = new(fullMD()); original != nil && original.md != nil {
			*md = derivedMD(*original.md, p.pmo.Action)
		}
	}
	if original == nil && fresh == nil {
		if p.MD = decodeMD(md, s); !p.mdOut.present {
			return failure(mqi.MQRC_MD_ERROR)
		}
		return nil
	}
	md = new(*md)
	props, rc := mqi.PropsToPut(p.pmo.Action, original.applyTo(md), fresh.applyTo(md))
	if rc != 0 {
		return failure(rc)
	}
	if p.MD = decodeMD(md, s); mqi.NeedsMDE(&p.MD) {
		p.MD.Version = mqi.MQMD_VERSION_2
	}
	p.unwrapped = p.MD
	return addProperties(&p.Put, props)
}

// applyTo sets the handle's descriptor fields in md, and returns its other properties. h may be nil.
func (h *messageHandle) applyTo(md *abi.MQMD) *mqi.Props {
	if h == nil {
		return nil
	}
	for name, v := range h.fields {
		_ = setField(md, name, v) // MQSETMP has checked it
	}
	return h.props
}

// addProperties puts properties into an MQRFH2, which is how they travel.
func addProperties(p *wire.Put, props []mqi.Property) (err error) {
	switch {
	case len(props) == 0:
		return nil
	case p.MD.MsgFlags&(mqi.MQMF_SEGMENT|mqi.MQMF_LAST_SEGMENT) != 0:
		return failure(mqi.MQRC_SEGMENTATION_NOT_ALLOWED)
	case p.MD.Version < mqi.MQMD_VERSION_2 && p.MD.Format == mqi.MQFMT_MD_EXTENSION: // the MQRFH2 would hide it
		return failure(mqi.MQRC_WRONG_MD_VERSION)
	}
	p.Data, err = mqi.JoinProps(&p.MD, p.Data, props)
	return err
}
