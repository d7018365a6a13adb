package agent

import (
	"bytes"
	"reflect"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// decodeMD converts the program's message descriptor.
func decodeMD(c *abi.MQMD, s charsets) mqi.MD {
	return mqi.MD{Version: c.Version, Report: c.Report, MsgType: c.MsgType, Expiry: c.Expiry, Feedback: c.Feedback,
		Encoding: c.Encoding, CodedCharSetID: s.resolve(c.CodedCharSetId), Format: text(c.Format[:]), Priority: c.Priority,
		Persistence: c.Persistence, MsgID: c.MsgId, CorrelID: c.CorrelId, BackoutCount: c.BackoutCount,
		ReplyToQ: text(c.ReplyToQ[:]), ReplyToQMgr: text(c.ReplyToQMgr[:]), UserIdentifier: text(c.UserIdentifier[:]),
		AccountingToken: c.AccountingToken, ApplIdentityData: text(c.ApplIdentityData[:]), PutApplType: c.PutApplType,
		PutApplName: text(c.PutApplName[:]), PutDate: text(c.PutDate[:]), PutTime: text(c.PutTime[:]),
		ApplOriginData: text(c.ApplOriginData[:]), GroupID: c.GroupId, MsgSeqNumber: c.MsgSeqNumber, Offset: c.Offset,
		MsgFlags: c.MsgFlags, OriginalLength: c.OriginalLength}
}

// setPutOutput copies only the output fields of a put. The reply also has the queue's defaults for Persistence and Priority,
// which a program that reuses its descriptor would then impose on the next queue.
func setPutOutput(c *abi.MQMD, md *mqi.MD) {
	c.MsgId, c.CorrelId, c.AccountingToken, c.PutApplType = md.MsgID, md.CorrelID, md.AccountingToken, md.PutApplType
	c.GroupId, c.MsgSeqNumber, c.Offset = md.GroupID, md.MsgSeqNumber, md.Offset
	setText(c.UserIdentifier[:], md.UserIdentifier)
	setText(c.ApplIdentityData[:], md.ApplIdentityData)
	setText(c.PutApplName[:], md.PutApplName)
	setText(c.PutDate[:], md.PutDate)
	setText(c.PutTime[:], md.PutTime)
	setText(c.ApplOriginData[:], md.ApplOriginData)
}

// setFormat copies the fields that describe the start of the data.
func setFormat(c *abi.MQMD, md *mqi.MD) {
	c.Encoding, c.CodedCharSetId = md.Encoding, md.CodedCharSetID
	setText(c.Format[:], md.Format)
}

// setMD copies every field but the version.
func setMD(c *abi.MQMD, md *mqi.MD) {
	setPutOutput(c, md)
	setFormat(c, md)
	c.Report, c.MsgType, c.Expiry, c.Feedback = md.Report, md.MsgType, md.Expiry, md.Feedback
	c.Priority, c.Persistence, c.BackoutCount = md.Priority, md.Persistence, md.BackoutCount
	c.MsgFlags, c.OriginalLength = md.MsgFlags, md.OriginalLength
	setText(c.ReplyToQ[:], md.ReplyToQ)
	setText(c.ReplyToQMgr[:], md.ReplyToQMgr)
}

// fullMD is the descriptor of a call that passes none.
func fullMD() abi.MQMD {
	md := abi.DefaultMQMD()
	md.Version = mqi.MQMD_VERSION_2
	return md
}

// derivedMD is the descriptor of a message that is made from one that the program got.
func derivedMD(md abi.MQMD, action int32) abi.MQMD {
	if action == mqi.MQACTP_NEW || action == mqi.MQACTP_FORWARD {
		return md
	}
	out := fullMD()
	out.Encoding, out.CodedCharSetId, out.Format = md.Encoding, md.CodedCharSetId, md.Format
	out.MsgType, out.Priority, out.Persistence, out.CorrelId = mqi.MQMT_REPLY, md.Priority, md.Persistence, md.MsgId
	if action == mqi.MQACTP_REPORT {
		out.MsgType = mqi.MQMT_REPORT
	}
	if md.Report&mqi.MQRO_PASS_MSG_ID != 0 {
		out.MsgId = md.MsgId
	}
	if md.Report&mqi.MQRO_PASS_CORREL_ID != 0 {
		out.CorrelId = md.CorrelId
	}
	if md.Report&mqi.MQRO_PASS_DISCARD_AND_EXPIRY != 0 {
		out.Report, out.Expiry = md.Report&mqi.MQRO_DISCARD_MSG, md.Expiry
	}
	return out
}

// fieldPrefix begins the names of the properties that are fields of the descriptor.
const fieldPrefix = "Root.MQMD."

// mdField returns the field that a property names, and its MQTYPE. That is 0 if there is no such field.
func mdField(md *abi.MQMD, property string) (reflect.Value, int32) {
	name := strings.TrimPrefix(property, fieldPrefix)
	field := reflect.ValueOf(md).Elem().FieldByName(name)
	switch {
	case !field.CanSet(), name == "StrucId", name == "Version":
		return field, 0
	case field.CanInt():
		return field, mqi.MQTYPE_INT32
	case strings.HasSuffix(name, "Id"), name == "AccountingToken":
		return field, mqi.MQTYPE_BYTE_STRING
	}
	return field, mqi.MQTYPE_STRING
}

func getField(md *abi.MQMD, property string) (mqi.PropValue, bool) {
	switch field, typ := mdField(md, property); typ {
	case mqi.MQTYPE_INT32:
		return mqi.PropInt(typ, field.Int()), true
	case mqi.MQTYPE_BYTE_STRING:
		return mqi.PropBytes(bytes.Clone(field.Bytes())), true
	case mqi.MQTYPE_STRING:
		return mqi.PropString(string(field.Bytes())), true
	}
	return mqi.PropValue{}, false
}

func setField(md *abi.MQMD, property string, v mqi.PropValue) error {
	switch field, typ := mdField(md, property); {
	case typ == 0:
		return failure(mqi.MQRC_PROPERTY_NAME_ERROR)
	case typ == mqi.MQTYPE_INT32 && (v.Type == typ || v.Type == mqi.MQTYPE_INT64) && !field.OverflowInt(v.Int):
		field.SetInt(v.Int) // the integers of most bindings have 64 bits
	case typ != v.Type:
		return failure(mqi.MQRC_PROPERTY_TYPE_ERROR)
	case len(v.Text)+len(v.Bytes) > field.Len():
		return failure(mqi.MQRC_PROPERTY_VALUE_TOO_BIG)
	case typ == mqi.MQTYPE_STRING:
		setText(field.Bytes(), v.Text)
	default:
		field.SetZero()
		copy(field.Bytes(), v.Bytes)
	}
	return nil
}
