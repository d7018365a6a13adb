package message

import (
	"bytes"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The result must not depend on whether a path has entered the MQMD and Properties.
func TestUnchangedDescriptorIsWrittenAsItArrived(t *testing.T) {
	md := mqi.DefaultMD()
	md.Version, md.Format, md.CodedCharSetID, md.Priority, md.Persistence = mqi.MQMD_VERSION_2, mqi.MQFMT_STRING, 819, 3, mqi.MQPER_PERSISTENT
	md.MsgID, md.CorrelID, md.ReplyToQ, md.PutDate, md.PutTime = mqi.ID{1}, mqi.ID{2}, "REPLY", "20260131", "14000099"
	for _, entered := range [][]string{nil, {"MQMD"}, {"Properties"}, {"MQMD", "Properties"}} {
		input, err := ParseInput(Message{MD: md, Data: []byte("caf\xe9")}, "IN", true)
		if err != nil {
			t.Fatal(err)
		}
		root := input.Clone()
		for _, part := range entered {
			if Find(root, part).First() == nil {
				t.Fatalf("%s has no elements", part)
			}
		}
		Reconcile(root, input)
		m, err := Serialize(root, esql.ParseOptions{Memory: new(esql.Memory)})
		if err != nil || m.MD != md || !bytes.Equal(m.Data, []byte("caf\xe9")) {
			t.Errorf("after entering %v: %+v, %v", entered, m, err)
		}
		if Text(root, "MQMD", "SourceQueue") != "IN" || !Value(root, "Properties", "Transactional").IsTrue() {
			t.Errorf("after entering %v, the fields of the input node are missing", entered)
		}
	}
}
