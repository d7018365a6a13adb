package agent

import (
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The records of distribution lists.

const (
	objectRecordSize   = mqi.MQ_Q_NAME_LENGTH + mqi.MQ_Q_MGR_NAME_LENGTH
	responseRecordSize = 8
)

func decodeObjectRecords(b []byte) (records []mqi.OR) {
	for ; len(b) >= objectRecordSize; b = b[objectRecordSize:] {
		records = append(records, mqi.OR{ObjectName: text(b[:mqi.MQ_Q_NAME_LENGTH]), ObjectQMgrName: text(b[mqi.MQ_Q_NAME_LENGTH:objectRecordSize])})
	}
	return records
}

// emptyResponses asks the queue manager for response records, if the program has room for them.
func emptyResponses(r *request, a argument, count int32) []mqi.RR {
	if count < 0 || a.present && len(a.data)/responseRecordSize != int(count) {
		r.refuse(mqi.MQRC_RECS_PRESENT_ERROR)
	} else if a.present {
		return make([]mqi.RR, count)
	}
	return nil
}

func writeResponses(a argument, records []mqi.RR) {
	var b []byte
	for _, rr := range records {
		b = appendInts(b, int32(rr.CC), int32(rr.RC))
	}
	a.write(b)
}

// putRecordFields lists the fields that MQPMRF_* flags select, in the order of a record.
func putRecordFields(p *mqi.PMR, flags int32) (fields []any) {
	for i, field := range []any{p.MsgID[:], p.CorrelID[:], p.GroupID[:], &p.Feedback, p.AccountingToken[:]} {
		if flags&(mqi.MQPMRF_MSG_ID<<i) != 0 {
			fields = append(fields, field)
		}
	}
	return fields
}

func decodePutRecords(b []byte, flags int32) (records []mqi.PMR) {
	for len(b) > 0 {
		var p mqi.PMR
		fields := putRecordFields(&p, flags)
		if len(fields) == 0 {
			break
		}
		for _, field := range fields {
			n, err := binary.Decode(b, native, field)
			if err != nil {
				return records
			}
			b = b[n:]
		}
		records = append(records, p)
	}
	return records
}

func writePutRecords(a argument, records []mqi.PMR, flags int32) {
	var b []byte
	for i := range records {
		for _, field := range putRecordFields(&records[i], flags) {
			b, _ = binary.Append(b, native, field) // every field has a fixed size
		}
	}
	a.write(b)
}
